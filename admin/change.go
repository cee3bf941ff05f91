package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// Change records who changes overrides and why. The overrides topic keeps this history for 30 days.
//
// Another producer's open transaction in that topic makes a change fail. After [cfgerrors.ErrHidden], the change is
// stored, and clients get it later. After [cfgerrors.ErrStale], nothing was written.
type Change struct {
	// By is the operator's name. The default is the authenticated user, or ANONYMOUS without authentication.
	By     string
	Reason string
	// ValidateOnly runs every check without changing anything.
	ValidateOnly bool
	// Seen enables optimistic locking: set it to Overrides.Seen from your last read. The whole
	// change fails with a *cfgerrors.ConflictError if, since that read, someone changed the header
	// or one of the same keys for the same clients. Zero disables the check.
	Seen int64
}

// Altered is the result of a change to one entity's overrides, such as an [Alteration].
// [ConfigAltered] is the result for the configs that brokers keep.
type Altered struct {
	Entity dynconfig.Entity
	// Overrides lists the new state of each override that the change writes. Unchanged overrides
	// are omitted.
	Overrides []dynconfig.Override
	Err       error // nil on success
}

const setOperation = "set"

// writeChange reads the overrides, calls next to compute the new records, checks them, and writes them in one
// transaction. It starts over if another operator writes first. The RPC transport has no transactions, so
// there it writes one entity at a time. An invalid entity fails alone, except in a setOperation.
//
// operation names the call in errors. out holds the initial results, which may be nil. If the overrides
// cannot be read, next is never called, and each initial result receives the error.
func (a *Client) writeChange(ctx context.Context, c Change, operation string, out []Altered, next func(control.OverridesLog) ([]Altered, error)) ([]Altered, error) {
	allOrNothing := operation == setOperation
	done := 0 // on the RPC transport, the number of entities whose result is final
	err := a.withOperator(ctx, func(operator *control.Operator) error {
		l, err := operator.ReadLog(ctx)
		if err == nil {
			err = operator.CheckNotStale(ctx)
		}
		if err != nil {
			return err
		}
		if out, err = next(l); err != nil {
			return err
		}
		c.By = cmp.Or(c.By, operator.User())
		now := a.Now().UTC() // the same time in all records makes them one history event
		basis := newBasis(l, c.Seen)
		history := newHistoryIndex(l.History, overridesIn(out))
		var toWrite []dynconfig.Override
		for i := range out {
			result := &out[i]
			if result.Err != nil {
				continue
			}
			result.Overrides, result.Err = a.prepareOverrides(ctx, c, basis, now, result.Overrides)
			if _, isConflict := errors.AsType[*cfgerrors.ConflictError](result.Err); isConflict {
				return result.Err
			}
			if allOrNothing && result.Err != nil {
				return fmt.Errorf("nothing was written because of %s: %w", result.Entity, result.Err)
			}
			for j, o := range result.Overrides {
				result.Overrides[j].NoUndo = operation != undoOperation && resemblesUndo(history, o)
			}
			toWrite = append(toWrite, result.Overrides...)
		}
		switch {
		case l.RPC:
			if allOrNothing && !c.ValidateOnly && len(out) > 1 {
				if err := validateOverRPC(ctx, operator, out); err != nil {
					return err
				}
			}
			done, err = alterOverRPC(ctx, operator, c, out)
			return err
		case c.ValidateOnly || len(toWrite) == 0:
			return nil
		}
		return operator.Alter(ctx, l, toWrite)
	})
	if len(out) == 0 && err != nil {
		return nil, errtext.Public(err)
	}
	entities := make([]dynconfig.Entity, len(out))
	errs := make([]error, len(out))
	for i := range out {
		if i >= done {
			out[i].Err = cmp.Or(out[i].Err, err)
		}
		out[i].Err = errtext.Public(out[i].Err)
		entities[i] = out[i].Entity
		errs[i] = out[i].Err
	}
	return out, joinErrors(operation, entities, errs)
}

func overridesIn(results []Altered) (all []dynconfig.Override) {
	for _, result := range results {
		all = append(all, result.Overrides...)
	}
	return all
}

// validateOverRPC returns the first error with which the broker would refuse one of the entities.
func validateOverRPC(ctx context.Context, operator *control.Operator, results []Altered) error {
	for _, result := range results {
		if len(result.Overrides) == 0 {
			continue
		}
		if err := operator.AlterOverRPC(ctx, result.Overrides, true); err != nil {
			return fmt.Errorf("nothing was written because of %s: %w", result.Entity, err)
		}
	}
	return nil
}

// alterOverRPC alters one entity at a time and stores each error in its result. It stops at the first
// transient error, and returns how many entities came before it.
func alterOverRPC(ctx context.Context, operator *control.Operator, c Change, results []Altered) (done int, err error) {
	for i := range results {
		if result := &results[i]; len(result.Overrides) > 0 {
			result.Err = operator.AlterOverRPC(ctx, result.Overrides, c.ValidateOnly)
			if cfgerrors.Retriable(result.Err) {
				return i, result.Err
			}
		}
	}
	return len(results), nil
}

// basis is the state that a change is checked against.
type basis struct {
	cluster string
	overRPC bool
	stored  overrideIndex // includes removed overrides
	unseen  unseenChanges
}

func newBasis(l control.OverridesLog, seen int64) basis {
	return basis{cluster: l.Header.Cluster, overRPC: l.RPC, stored: newOverrideIndex(l.All), unseen: changesSince(l.History, seen)}
}

// prepareOverrides returns the overrides of one entity as they will be written, without those that change
// nothing. It fails on a conflict with a change since c.Seen, on an oversized record, or if the policy
// refuses the change.
func (a *Client) prepareOverrides(ctx context.Context, c Change, b basis, now time.Time, overrides []dynconfig.Override) (out []dynconfig.Override, err error) {
	var ops []kadm.AlterConfig
	for _, o := range overrides {
		previous := b.stored.find(o.Entity, o.Key)
		o.Before = previous.Setting
		o.By = c.By
		o.Reason = cmp.Or(c.Reason, o.Reason)
		o.At = now
		o = withOrigins(o, previous)
		if isNoOp(o, b.overRPC) {
			continue
		}
		if err := b.unseen.checkConflict(o); err != nil {
			return nil, err
		}
		if err := control.CheckRecord(o.Encode(b.cluster)); err != nil {
			return nil, err
		}
		op := kadm.AlterConfig{Name: o.Key, Value: o.Standing}
		if o.Trial != nil {
			op.Value = o.Trial.Value
		}
		if op.Value == nil {
			op.Op = kadm.DeleteConfig
		}
		out = append(out, o)
		ops = append(ops, op)
	}
	if out == nil {
		return nil, nil
	}
	if err := a.checkPolicy(ctx, PolicyRequest{Entity: out[0].Entity, Ops: ops, ValidateOnly: c.ValidateOnly}); err != nil {
		return nil, err
	}
	return out, nil
}
