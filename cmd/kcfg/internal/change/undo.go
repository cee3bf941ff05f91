package change

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// Undo reverts a change.
type Undo struct {
	// ID names the change. If it is negative, the first plan sets it to the operator's last change.
	ID int64
	// Command returns the operator's command line with an ID added.
	Command func(id int64) string
}

func (r *Undo) prepare(ctx context.Context, s *Session, o *Options) (*Change, error) {
	e, err := s.newEditor(ctx, o)
	if err != nil {
		return nil, err
	}
	events, err := e.snapshot.History()
	if err == nil && r.ID < 0 {
		r.ID, err = lastChange(events, e.state.Now, s.OperatorName(e.state.User))
		if err == nil && o.SkipsPrompt() { // after a refused change, the last change is an older one
			last := findEvent(events, r.ID)
			err = fmt.Errorf("nothing was changed: --yes needs the ID of the change to revert. Your last change was made at %s, and begins with %s for %s. "+
				"If you mean that one, run:\n  %s", last.At.UTC().Format(time.RFC3339), output.Quote(last.Overrides[0].Key), plan.EntityText(last.Overrides[0].Entity), r.Command(r.ID))
		}
	}
	if err != nil {
		return nil, err
	}
	edit := admin.UndoEdit(r.ID)
	changed, err := e.preview(ctx, edit)
	if err != nil {
		return nil, err
	}
	for i, o := range changed {
		if o.Trial == nil { // the removal of a trial concerns the same clients as that trial
			changed[i].OutsideCanary = e.state.Stored(o.Target()).OutsideCanary
		}
	}
	c := e.newChange(changed, edit)
	c.IsUndo = true
	c.Reverts = findEvent(events, r.ID)
	return e.check(ctx, c)
}

// findEvent returns the event with an ID that exists.
func findEvent(events []dynconfig.Event, id int64) *dynconfig.Event {
	return &events[slices.IndexFunc(events, func(e dynconfig.Event) bool { return e.ID == id })]
}

// historyRetention is how long the history keeps every change. After that, compaction may remove a change but
// keep the undo that reverted it.
const historyRetention = 30 * 24 * time.Hour

var errNoChangeToUndo = errors.New(`found no change of yours to revert in the last 30 days; pass an ID from "kcfg history"`)

// lastChange returns the newest change by an operator. It skips the operator's undos and
// the changes that they reverted, so that repeated undos go back step by step.
func lastChange(newestFirst []dynconfig.Event, now time.Time, operator string) (int64, error) {
	const useID = `to revert another change, pass its ID from "kcfg history"`
	revertedBy := make(map[int64]string)
	for i, e := range newestFirst {
		if e.IsUndo {
			revertedBy[e.Undoes] = e.By
		}
		reverter, reverted := revertedBy[e.ID]
		if !reverted && e.Undone && !e.IsUndo && e.By == operator {
			reverter, reverted = reverterOfStep(e, newestFirst[:i])
		}
		switch {
		case e.By != operator || now.Sub(e.At) >= historyRetention:
		case e.Restored:
			return 0, errors.New("your last change was a restore, and reverting it would remove every restored override; " + useID)
		case e.Header != nil:
			// Skip a setup, suspend or resume, so that an undo after "kcfg suspend" reverts the change that made
			// the operator suspend.
		case !e.Undone:
			return e.ID, nil
		case e.IsUndo || !reverted && !slices.ContainsFunc(e.Overrides, involvesTrial):
			// Skip an event that is itself an undo. IsUndo is false if compaction has removed the reverted change,
			// so also skip an event that is marked Undone although nobody reverted it and it involves no trial.
		case !reverted:
			return 0, fmt.Errorf("your last change (%d) was a trial that has ended; %s", e.ID, useID)
		case reverter != operator:
			return 0, fmt.Errorf("your last change (%d) was already reverted by %s; %s", e.ID, reverter, useID)
		}
	}
	return 0, errNoChangeToUndo
}

// reverterOfStep returns who has reverted a step of a trial by undoing the trial's confirmation. Such an undo names only
// the confirmation, but has an exact reversal of each step.
func reverterOfStep(step dynconfig.Event, later []dynconfig.Event) (by string, isReverted bool) {
	first := step.Overrides[0]
	reverses := func(o dynconfig.Override) bool {
		return o.Target() == first.Target() && reflect.DeepEqual(o.Before, first.Setting)
	}
	for _, e := range slices.Backward(later) {
		if e.IsUndo && slices.ContainsFunc(e.Overrides, reverses) {
			return e.By, true
		}
	}
	return "", false
}

func involvesTrial(o dynconfig.Override) bool { return o.Trial != nil || o.Before.Trial != nil }
