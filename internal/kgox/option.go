package kgox

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Option returns an option of a client, or the zero value if kgo returns another type.
func Option[T any](cl *kgo.Client, opt any) T {
	v, _ := cl.OptValue(opt).(T)
	return v
}

// Replacer is a kgo option of kcfg that takes the place of a value that the application configured,
// or of kgo's default.
type Replacer interface {
	// Replaced returns what OptValue would return without this option, and false if that is the same.
	Replaced(cl *kgo.Client, opt any) (any, bool)
}

// ConfiguredValues returns the OptValues that a client would have without any Replacer.
func ConfiguredValues(cl *kgo.Client, opt any) []any {
	for _, o := range cl.Opts() {
		if r, ok := o.(Replacer); ok {
			if value, ok := r.Replaced(cl, opt); ok {
				return []any{value}
			}
		}
	}
	return cl.OptValues(opt)
}

// SameCode reports whether two functions are the same except for the variables that they capture.
func SameCode[F any](f, g F) bool {
	return reflect.ValueOf(f).Pointer() == reflect.ValueOf(g).Pointer()
}

// SameFunc reports whether two functions are one value. Two closures of the same code are not.
func SameFunc[F any](f, g F) bool {
	return reflect.ValueOf(f) == reflect.ValueOf(g) //nolint:govet // nothing else can compare closures
}

// IsBuiltin reports whether a value has one of kgo's own types, and not a type of the application.
func IsBuiltin(value any) bool {
	t := reflect.TypeOf(value)
	return t.Kind() == reflect.Pointer && t.Elem().PkgPath() == reflect.TypeFor[kgo.Client]().PkgPath()
}
