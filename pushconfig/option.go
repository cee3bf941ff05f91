package pushconfig

import (
	"math"
	"reflect"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/sensitive"
)

// An optionView gives the functions in keyTable access to a client's options and to their defaults.
type optionView struct {
	optValues func(opt any) []any // kgo.Client.OptValues
	kind      Kind
	reference *optionView // the options of the reference client, which has kgo's defaults
}

func newOptionView(optValues func(any) []any, kind Kind) *optionView {
	v := &optionView{optValues: optValues, kind: kind}
	v.reference = &optionView{optValues: kgox.ReferenceValues(v.referenceOpts()), kind: kind}
	v.reference.reference = v.reference
	return v
}

// referenceOpts returns the options for the reference client. They repeat only the client's choices that
// change the defaults of other options: its type of group, transactions and the group protocol.
func (v *optionView) referenceOpts() (opts []kgo.Opt) {
	const name = "kcfg-reference"
	runRecovered(func() {
		if optValue[string](v, kgo.ShareGroup) != "" {
			opts = append(opts, kgo.ShareGroup(name))
		}
		if optValue[string](v, kgo.ConsumerGroup) != "" {
			opts = append(opts, kgo.ConsumerGroup(name))
		}
		if optValue[string](v, kgo.TransactionalID) != "" {
			opts = append(opts, kgo.TransactionalID(name))
		}
		if serverAssignor(v) != "" {
			opts = append(opts, kgo.ServerSideBalancer())
		}
	})
	return opts
}

// optValue returns the value of an option, which must have exactly type T. It panics if kgo returns
// anything else, as a newer version may, so every caller runs inside runRecovered.
func optValue[T any](v *optionView, opt any) T { return v.optValues(opt)[0].(T) }

// runRecovered runs f and reports whether f returned without a panic. f may call the application's
// functions, so the panic value could contain secrets and is discarded.
func runRecovered(f func()) (ok bool) {
	defer func() { ok = recover() == nil }()
	f()
	return ok
}

// read returns the key's entry, or the reason why the key is skipped. Both results are empty if the key
// has no value.
func (def *keyDef) read(v *optionView) (e sensitive.Entry, skipReason string) {
	if def.value == nil {
		return e, ""
	}
	ok := runRecovered(func() {
		value := def.value(v)
		if err, ok := value.(error); ok {
			skipReason = err.Error()
		} else if value != nil {
			e = sensitive.Entry{Key: def.key, Value: formatValue(def.typ, value), Type: def.typ, IsDefault: def.isDefault(v, value)}
		}
	})
	if !ok {
		skipReason = "the value cannot be read: a function passed to kgo panicked, or this version of kgo is not supported"
	}
	return e, skipReason
}

func (def *keyDef) isDefault(v *optionView, value any) bool {
	if def.usesDefault != nil {
		return def.usesDefault(v)
	}
	return value == def.value(v.reference)
}

// The helpers below build the functions of a keyDef from kgo options.

// fromOption reads the value of an option without converting it.
func fromOption(opt any) func(*optionView) any {
	return func(v *optionView) any { return v.optValues(opt)[0] }
}

// negatedOption reads the inverse of a boolean option, such as DisableIdempotentWrite.
func negatedOption(opt any) func(*optionView) any {
	return func(v *optionView) any { return !optValue[bool](v, opt) }
}

// optionalString reads a string option. The key is omitted if the string is empty.
func optionalString(opt any) func(*optionView) any {
	return func(v *optionView) any { return nonEmpty(optValue[string](v, opt)) }
}

func nonEmpty(s string) any {
	if s == "" {
		return nil
	}
	return s
}

// atLeastZero reads a numeric option for which kgo treats negative values as 0.
func atLeastZero[T int64 | time.Duration](opt any) func(*optionView) any {
	return func(v *optionView) any { return max(optValue[T](v, opt), 0) }
}

// zeroAsUnlimited reads a limit for which 0 means unlimited in kgo. Kafka uses the largest number instead.
func zeroAsUnlimited[T int64 | time.Duration](opt any) func(*optionView) any {
	return func(v *optionView) any {
		if optValue[T](v, opt) == 0 {
			return int64(math.MaxInt64)
		}
		return atLeastZero[T](opt)(v)
	}
}

// unchanged returns a function that reports whether all of opts have their defaults. Options that are
// functions are compared by code pointer, which is the same in every client that uses kgo's default
// function.
func unchanged(opts ...any) func(*optionView) bool {
	return func(v *optionView) bool {
		for _, opt := range opts {
			configured := v.optValues(opt)[0]
			defaultValue := v.reference.optValues(opt)[0]
			if reflect.ValueOf(configured).Kind() == reflect.Func {
				if !kgox.SameCode(configured, defaultValue) {
					return false
				}
			} else if configured != defaultValue {
				return false
			}
		}
		return true
	}
}
