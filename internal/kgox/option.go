package kgox

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Option returns the value of a client's option, or the zero value if that value is not a T.
func Option[T any](cl *kgo.Client, opt any) T {
	v, _ := cl.OptValue(opt).(T)
	return v
}

// Wrapper is a hook that has wrapped values of its client, for example with Field.Wrap.
type Wrapper interface {
	// Unwrapped returns what OptValue returned before the value was wrapped, and false if it was not.
	Unwrapped(cl *kgo.Client, opt any) (any, bool)
}

// ConfiguredValues returns the OptValues that a client would have without any Wrapper.
func ConfiguredValues(cl *kgo.Client, opt any) []any {
	for _, hook := range Option[[]kgo.Hook](cl, kgo.WithHooks) {
		if w, ok := hook.(Wrapper); ok {
			if value, ok := w.Unwrapped(cl, opt); ok {
				return []any{value}
			}
		}
	}
	return cl.OptValues(opt)
}

// IsDefaultRetryTimeout reports whether f is the function that kgo uses if the application sets none.
func IsDefaultRetryTimeout(f RetryTimeoutFunc) bool {
	defaults := ReferenceValues(nil)(kgo.RetryTimeoutFn)
	return len(defaults) > 0 && SameCode[any](f, defaults[0])
}

// SameCode reports whether two functions are the same except for the variables that they capture.
func SameCode[F any](f, g F) bool {
	return reflect.ValueOf(f).Pointer() == reflect.ValueOf(g).Pointer()
}

// IsBuiltin reports whether a value has one of kgo's own types, and not a type of the application.
//
// What counts is the type, not who passed the value to kgo. So the result of kgo.DefaultCompressor is built in, and not
// a custom compressor, even if the application passes it to kgo.WithCompressor.
func IsBuiltin(value any) bool {
	t := reflect.TypeOf(value)
	return t.Kind() == reflect.Pointer && t.Elem().PkgPath() == reflect.TypeFor[kgo.Client]().PkgPath()
}
