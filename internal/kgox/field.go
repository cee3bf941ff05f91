package kgox

import (
	"cmp"
	"fmt"
	"reflect"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// kgo has no setters for the dialer, retry timeout and compressor of a client. This file reaches the
// three private fields by reflection. Call its functions only from OnNewClient, before kgo starts any
// goroutine, and only if Check has passed.

// RetryTimeoutFunc is the argument of kgo.RetryTimeoutFn.
type RetryTimeoutFunc = func(key int16) time.Duration

// Field names a field of type T in kgo.Client.cfg.
type Field[T any] string

// These are the fields that Check verifies.
const (
	DialerField       Field[DialFunc]         = "dialFn" // already sets up TLS if the client has a kgo.DialTLSConfig
	RetryTimeoutField Field[RetryTimeoutFunc] = "retryTimeout"
	CompressorField   Field[kgo.Compressor]   = "compressor" // nil if the client does not compress
)

// Wrap replaces the field's value in one client with the result of wrap.
func (f Field[T]) Wrap(cl *kgo.Client, wrap func(T) T) {
	address := reflect.ValueOf(cl).Elem().FieldByName("cfg").FieldByName(string(f)).Addr().UnsafePointer()
	value := (*T)(address)
	*value = wrap(*value)
}

// checkFields verifies that client has the three private fields, with the expected names and types. client is
// the type of kgo.Client, except in tests.
func checkFields(client reflect.Type) error {
	cfg, ok := client.FieldByName("cfg")
	if !ok || cfg.Type.Kind() != reflect.Struct { // if cfg were a pointer, clients might share it
		return fmt.Errorf("%s has no struct field cfg", client)
	}
	return cmp.Or(DialerField.check(cfg.Type), RetryTimeoutField.check(cfg.Type), CompressorField.check(cfg.Type))
}

func (f Field[T]) check(cfg reflect.Type) error {
	if found, ok := cfg.FieldByName(string(f)); !ok || found.Type != reflect.TypeFor[T]() {
		return fmt.Errorf("the private field %s was renamed or has another type", f)
	}
	return nil
}
