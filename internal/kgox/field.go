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

// field names a field of type T in kgo.Client.cfg.
type field[T any] string

const (
	dialerField       field[DialFunc]         = "dialFn"
	retryTimeoutField field[RetryTimeoutFunc] = "retryTimeout"
	compressorField   field[kgo.Compressor]   = "compressor"
)

// WrapDialer replaces the dialer of one client with the result of wrap. The dialer that wrap receives
// already sets up TLS if the client has a kgo.DialTLSConfig.
func WrapDialer(cl *kgo.Client, wrap func(DialFunc) DialFunc) {
	dialerField.wrap(cl, wrap)
}

// WrapRetryTimeout replaces the retry timeout function of one client with the result of wrap.
func WrapRetryTimeout(cl *kgo.Client, wrap func(RetryTimeoutFunc) RetryTimeoutFunc) {
	retryTimeoutField.wrap(cl, wrap)
}

// WrapCompressor replaces the compressor of one client with the result of wrap. The compressor that
// wrap receives is nil if the client does not compress.
func WrapCompressor(cl *kgo.Client, wrap func(kgo.Compressor) kgo.Compressor) {
	compressorField.wrap(cl, wrap)
}

func (f field[T]) wrap(cl *kgo.Client, wrap func(T) T) {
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
	return cmp.Or(dialerField.check(cfg.Type), retryTimeoutField.check(cfg.Type), compressorField.check(cfg.Type))
}

func (f field[T]) check(cfg reflect.Type) error {
	if found, ok := cfg.FieldByName(string(f)); !ok || found.Type != reflect.TypeFor[T]() {
		return fmt.Errorf("the private field %s was renamed or has another type", f)
	}
	return nil
}
