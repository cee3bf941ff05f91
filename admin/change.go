package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// Change records who changes overrides and why. The overrides topic keeps this history for 30 days.
type Change struct {
	// By is the operator's name. The default is the authenticated user.
	By     string
	Reason string
	// ValidateOnly runs every check without changing anything.
	ValidateOnly bool
	// Seen enables optimistic locking: set it to Overrides.Seen from your last read. The whole
	// change fails with a *cfgerrors.ConflictError if, since that read, someone changed the header
	// or one of the same keys for the same clients. Zero disables the check.
	Seen int64
}

// Altered is the result of a change for one entity.
type Altered struct {
	Entity dynconfig.Entity
	// Overrides lists the new state of each override that the change writes. Unchanged overrides
	// are omitted.
	Overrides []dynconfig.Override
	Err       error // nil on success
}

// change makes what next returns for the log as it is, and asks once more if another
// operator writes at the same time.
func (a *Client) change(ctx context.Context, c Change, verb string, out []Altered, next func(control.OverridesLog) ([]Altered, error)) ([]Altered, error) {
	done := 0 // over the RPCs
	err := a.talk(ctx, func(ctl *control.Session) error {
		l, err := ctl.ReadLog(ctx)
		if err != nil {
			return err
		}
		if out, err = next(l); err != nil {
			return err
		}
		c.By = cmp.Or(c.By, ctl.User())
		at := a.Now().UTC() // one for all records, which makes them one event
		var all []dynconfig.Override
		for i := range out {
			if one := &out[i]; one.Err == nil {
				one.Overrides, one.Err = a.check(ctx, c, l, at, one.Overrides)
				if _, outdated := errors.AsType[*cfgerrors.ConflictError](one.Err); outdated {
					return one.Err
				}
				for j, o := range one.Overrides {
					one.Overrides[j].NoUndo = verb != undoVerb && goesBack(l.History, o)
				}
				all = append(all, one.Overrides...)
			}
		}
		switch {
		case l.RPC:
			done, err = alterOverRPC(ctx, ctl, c, out)
			return err
		case c.ValidateOnly || len(all) == 0:
			return nil
		}
		return ctl.Alter(ctx, l, all)
	})
	if len(out) == 0 && err != nil {
		return nil, errtext.Public(err)
	}
	entities, errs := make([]dynconfig.Entity, len(out)), make([]error, len(out))
	for i := range out {
		if i >= done {
			out[i].Err = cmp.Or(out[i].Err, err)
		}
		out[i].Err = errtext.Public(out[i].Err)
		entities[i], errs[i] = out[i].Entity, out[i].Err
	}
	return out, join(verb, entities, errs)
}

// alterOverRPC alters one entity after the other, up to an error that may pass.
func alterOverRPC(ctx context.Context, ctl *control.Session, c Change, all []Altered) (done int, err error) {
	for i := range all {
		if one := &all[i]; len(one.Overrides) > 0 {
			if one.Err = ctl.AlterOverRPC(ctx, one.Overrides, c.ValidateOnly); cfgerrors.Retriable(one.Err) {
				return i, one.Err
			}
		}
	}
	return len(all), nil
}

// check returns those of the overrides that change something, as they are written, or why
// they are refused.
func (a *Client) check(ctx context.Context, c Change, l control.OverridesLog, at time.Time, all []dynconfig.Override) (out []dynconfig.Override, err error) {
	var ops []kadm.AlterConfig
	for _, o := range all {
		was := find(l.All, o.Entity, o.Key)
		o.Before, o.By, o.Reason, o.At = was.Setting, c.By, cmp.Or(c.Reason, o.Reason), at
		o = withOrigins(o, was)
		if isNoOp(o, l.RPC) {
			continue
		}
		for i := range slices.Backward(l.History) {
			if e := &l.History[i]; c.Seen > 0 && e.ID >= c.Seen {
				if err := outdates(e, o); err != nil {
					return nil, err
				}
			}
		}
		if k, v := o.Encode(l.Header.Cluster); len(k)+len(v) > dynconfig.MaxRecord {
			return nil, cfgerrors.Refused(kerr.InvalidConfig.Code, fmt.Sprintf("the record of %s would be larger than %d bytes; use a shorter reason", o.Key, dynconfig.MaxRecord))
		}
		op := kadm.AlterConfig{Name: o.Key, Value: o.Standing}
		if o.Trial != nil {
			op.Value = o.Trial.Value
		}
		if op.Value == nil {
			op.Op = kadm.DeleteConfig
		}
		out, ops = append(out, o), append(ops, op)
	}
	if out == nil {
		return nil, nil
	}
	if err := a.allowed(ctx, PolicyRequest{Entity: out[0].Entity, Ops: ops, ValidateOnly: c.ValidateOnly}); err != nil {
		return nil, err
	}
	return out, nil
}

// outdates returns the conflict if an event changes what an override would do.
func outdates(e *dynconfig.Event, o dynconfig.Override) error {
	if e.Header != nil {
		return conflict(e, o)
	}
	// The values of a pair must fit each other.
	pairs := map[string]string{dynconfig.SessionTimeout: dynconfig.HeartbeatInterval, dynconfig.HeartbeatInterval: dynconfig.SessionTimeout}
	covers := func(x, y dynconfig.Entity) bool { return x == y || x == dynconfig.User(y.User()) }
	for _, other := range e.Overrides {
		if (other.Key == o.Key || other.Key == pairs[o.Key]) && (covers(other.Entity, o.Entity) || covers(o.Entity, other.Entity)) {
			return conflict(e, other)
		}
	}
	return nil
}

// newest returns the last change of an override, nil if the history has none.
func newest(history []dynconfig.Event, o dynconfig.Override) *dynconfig.Event {
	for i := range slices.Backward(history) {
		if slices.ContainsFunc(history[i].Overrides, func(other dynconfig.Override) bool { return other.Entity == o.Entity && other.Key == o.Key }) {
			return &history[i]
		}
	}
	return nil
}

func conflict(e *dynconfig.Event, o dynconfig.Override) error {
	return &cfgerrors.ConflictError{Entity: o.Entity.String(), Key: o.Key, Change: e.ID, By: e.By}
}
