package pushconfig

import (
	"math"
	"reflect"
	"time"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// These make the functions of keys that one option of kgo decides.

// option returns the value as it is.
func option(opt any) func(*view) any {
	return func(v *view) any { return v.opts(opt)[0] }
}

// not returns the opposite of a switch.
func not(opt any) func(*view) any {
	return func(v *view) any { return !get[bool](v, opt) }
}

// id returns a name that has a value only if it was set.
func id(opt any) func(*view) any {
	return func(v *view) any { return nonEmpty(get[string](v, opt)) }
}

func nonEmpty(s string) any {
	if s == "" {
		return nil
	}
	return s
}

// atLeastZero returns a number of which kgo treats every negative one as 0.
func atLeastZero[T int64 | time.Duration](opt any) func(*view) any {
	return func(v *view) any { return max(get[T](v, opt), 0) }
}

// unlimited returns a limit. kgo has 0 for no limit, where Kafka has the largest number.
func unlimited[T int64 | time.Duration](opt any) func(*view) any {
	return func(v *view) any {
		if get[T](v, opt) == 0 {
			return int64(math.MaxInt64)
		}
		return atLeastZero[T](opt)(v)
	}
}

// unchanged reports whether options have their defaults. Functions are compared by their
// code, which is the same for every client that has kgo's own function.
func unchanged(opts ...any) func(*view) bool {
	return func(v *view) bool {
		for _, opt := range opts {
			own, normal := v.opts(opt)[0], v.ref.opts(opt)[0]
			if reflect.ValueOf(own).Kind() == reflect.Func {
				if !kgox.SameCode(own, normal) {
					return false
				}
			} else if own != normal {
				return false
			}
		}
		return true
	}
}
