package admin

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// Edit is a change of overrides, as a function from the stored overrides to the new ones. A [Snapshot] can show its
// result before it is written. Methods such as [Client.AlterOverrides] write an Edit in one step.
type Edit struct {
	operation string             // names the edit in errors
	entities  []dynconfig.Entity // those that the edit names, if each has a result of its own
	next      func(l control.OverridesLog, now time.Time, check entityCheck) ([]Altered, error)
}

// entityCheck returns an error if overrides cannot be stored for an entity.
type entityCheck func(dynconfig.Entity) error

const (
	setOperation  = "set"
	undoOperation = "undo"
)

// isAllOrNothing reports whether an invalid entity fails the whole edit. Otherwise, it fails alone.
func (e Edit) isAllOrNothing() bool { return e.operation == setOperation }

// apply returns the records that the edit adds to l at the given time, by entity. It performs no I/O.
func (e Edit) apply(l control.OverridesLog, c Change, now time.Time, check entityCheck) ([]Altered, error) {
	now = now.UTC() // the same time in all records makes them one history event
	out, err := e.next(l, now, check)
	if err != nil {
		return out, err
	}
	c.By = cmp.Or(c.By, l.User)
	basis := newBasis(l, c.Seen)
	history := newHistoryIndex(l.History, overridesIn(out))
	for i := range out {
		result := &out[i]
		if result.Err != nil {
			continue
		}
		result.Overrides, result.Err = prepareOverrides(c, basis, now, result.Overrides)
		if _, isConflict := errors.AsType[*cfgerrors.ConflictError](result.Err); isConflict {
			return out, result.Err
		}
		if e.isAllOrNothing() && result.Err != nil {
			return out, nothingWrittenError(result.Entity, result.Err)
		}
		for j, o := range result.Overrides {
			result.Overrides[j].NoUndo = e.operation != undoOperation && resemblesUndo(history, o)
		}
	}
	return out, nil
}

// results returns the outcome of an edit for the caller. All entities but the first done ones receive err.
func (e Edit) results(out []Altered, done int, err error) ([]Altered, error) {
	if len(out) == 0 && err != nil {
		return nil, errtext.Public(err)
	}
	entities := make([]dynconfig.Entity, len(out))
	errs := make([]error, len(out))
	for i := range out {
		if i >= done {
			out[i].Err = cmp.Or(out[i].Err, err)
		}
		out[i].Overrides = netChanges(out[i].Overrides)
		out[i].Err = errtext.Public(out[i].Err)
		entities[i] = out[i].Entity
		errs[i] = out[i].Err
	}
	return out, joinErrors(e.operation, entities, errs)
}

// netChanges joins the consecutive records of each key, from the setting before the first to the setting of the last.
func netChanges(records []dynconfig.Override) []dynconfig.Override {
	out := records[:0]
	for _, o := range records {
		if n := len(out); n > 0 && out[n-1].Key == o.Key {
			o.Before, out = out[n-1].Before, out[:n-1]
		}
		out = append(out, o)
	}
	return out
}

func nothingWrittenError(e dynconfig.Entity, cause error) error {
	return fmt.Errorf("nothing was written because of %s: %w", e, cause)
}

func overridesIn(results []Altered) (all []dynconfig.Override) {
	for _, result := range results {
		all = append(all, result.Overrides...)
	}
	return all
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
// nothing. It fails on a conflict with a change since c.Seen, or on an oversized record.
func prepareOverrides(c Change, b basis, now time.Time, overrides []dynconfig.Override) (out []dynconfig.Override, err error) {
	for _, o := range overrides {
		previous := b.stored.find(o.Entity, o.Key)
		if n := len(out); n > 0 && out[n-1].Key == o.Key { // an undo can take several steps
			previous = out[n-1]
		}
		o.Before = previous.Setting
		o.By = c.By
		o.Reason = control.FilterReason(cmp.Or(c.Reason, o.Reason))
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
		out = append(out, o)
	}
	return out, nil
}
