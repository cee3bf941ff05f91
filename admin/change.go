package admin

import (
	"context"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
)

// Change records who changes overrides and why. The overrides topic keeps this history for 30 days.
//
// Another producer's open transaction in that topic makes a change fail. After [cfgerrors.ErrHidden], the change is
// stored, and clients get it later. After [cfgerrors.ErrStale], nothing was written.
type Change struct {
	// By is the operator's name. The default is the authenticated user, or ANONYMOUS without authentication.
	By string
	// Reason is stored where every application can read it. One that may contain a secret is stored as "(withheld)".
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

// write reads the overrides, applies an edit, and writes the result in one transaction. It starts over if another
// operator writes first. The RPC transport has no transactions, so there it writes one entity at a time.
func (a *Client) write(ctx context.Context, operator *control.Operator, c Change, e Edit) ([]Altered, error) {
	var out []Altered
	for _, entity := range e.entities { // they receive the error if the overrides cannot be read
		out = append(out, Altered{Entity: entity})
	}
	done := 0 // on the RPC transport, the number of entities whose result is final
	err := a.useOperator(ctx, operator, func(operator *control.Operator) error {
		l, err := readCurrentLog(ctx, operator)
		if err != nil {
			return err
		}
		if out, err = e.apply(l, c, a.Now(), a.checkEntity); err != nil {
			return err
		}
		for i := range out {
			result := &out[i]
			if err := a.checkOverridesPolicy(ctx, c, result.Overrides); err != nil {
				result.Overrides, result.Err = nil, err
			}
			if e.isAllOrNothing() && result.Err != nil {
				return nothingWrittenError(result.Entity, result.Err)
			}
		}
		records := overridesIn(out)
		switch {
		case l.RPC:
			if e.isAllOrNothing() && !c.ValidateOnly && len(out) > 1 {
				if err := validateOverRPC(ctx, operator, out); err != nil {
					return err
				}
			}
			done, err = alterOverRPC(ctx, operator, c, out)
			return err
		case c.ValidateOnly || len(records) == 0:
			return nil
		}
		return operator.Alter(ctx, l, records)
	})
	return e.results(out, done, err)
}

// readCurrentLog reads the overrides, and fails if an open transaction hides a change from that read.
func readCurrentLog(ctx context.Context, operator *control.Operator) (control.OverridesLog, error) {
	l, err := operator.ReadLog(ctx)
	if err == nil {
		err = operator.CheckNotStale(ctx)
	}
	return l, err
}

// validateOverRPC returns the first error with which the broker would refuse one of the entities.
func validateOverRPC(ctx context.Context, operator *control.Operator, results []Altered) error {
	for _, result := range results {
		if len(result.Overrides) == 0 {
			continue
		}
		if err := operator.AlterOverRPC(ctx, result.Overrides, true); err != nil {
			return nothingWrittenError(result.Entity, err)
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
