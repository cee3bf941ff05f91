package pushconfig

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/sensitive"
)

// A view is what the table's functions read a client's options from.
type view struct {
	opts func(opt any) []any // kgo.Client.OptValues
	kind Kind
	ref  *view // of a client with the defaults
}

func newView(opts func(any) []any, kind Kind) *view {
	v := &view{opts: opts, kind: kind}
	v.ref = &view{opts: kgox.ReferenceValues(v.mode()), kind: kind}
	v.ref.ref = v.ref
	return v
}

// mode returns the options that change the defaults of others.
func (v *view) mode() (opts []kgo.Opt) {
	const name = "kcfg-reference"
	try(func() {
		if get[string](v, kgo.ShareGroup) != "" {
			opts = append(opts, kgo.ShareGroup(name))
		}
		if get[string](v, kgo.ConsumerGroup) != "" {
			opts = append(opts, kgo.ConsumerGroup(name))
		}
		if get[string](v, kgo.TransactionalID) != "" {
			opts = append(opts, kgo.TransactionalID(name))
		}
		if serverAssignor(v) != "" {
			opts = append(opts, kgo.ServerSideBalancer())
		}
	})
	return opts
}

// get returns an option of exactly type T. It panics if kgo answers in another form, as a
// newer version may; all callers are within try.
func get[T any](v *view, opt any) T { return v.opts(opt)[0].(T) }

// try runs f, which may call functions of the application, and reports whether it did not
// panic. The panic's value may contain anything and is dropped.
func try(f func()) (ok bool) {
	defer func() { ok = recover() == nil }()
	f()
	return ok
}

// read returns the entry of a key, or the reason why it is left out, or neither if it has
// no value.
func (r *row) read(v *view) (e sensitive.Entry, skip string) {
	if r.value == nil {
		return e, ""
	}
	ok := try(func() {
		value := r.value(v)
		if err, ok := value.(error); ok {
			skip = err.Error()
		} else if value != nil {
			e = sensitive.Entry{Key: r.key, Value: text(r.typ, value), Type: r.typ, IsDefault: r.isDefault(v, value)}
		}
	})
	if !ok {
		skip = "the value cannot be read: a function passed to kgo panicked, or this version of kgo is not supported"
	}
	return e, skip
}

func (r *row) isDefault(v *view, value any) bool {
	if r.same != nil {
		return r.same(v)
	}
	return value == r.value(v.ref)
}
