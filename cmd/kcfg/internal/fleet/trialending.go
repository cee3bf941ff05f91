package fleet

import (
	"reflect"
	"slices"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// EndedTrial is the state of a history row that does nothing but end a running trial.
const EndedTrial = "ended the trial"

// trialEndings recognizes the changes that have ended a trial early. After the trial's planned end, such a change makes no
// difference any more, so the history marks it as undone although nobody has reverted it.
type trialEndings struct {
	isReverted map[revertedPart]bool
	byEvent    map[int64]bool // caches hasAny
}

type revertedPart struct {
	change int64
	target dynconfig.Target
}

func newTrialEndings(events []dynconfig.Event) trialEndings {
	t := trialEndings{make(map[revertedPart]bool), make(map[int64]bool)}
	for i := range events {
		if e := &events[i]; e.IsUndo {
			for j := range e.Overrides {
				t.isReverted[revertedPart{e.Undoes, e.Overrides[j].Target()}] = true
			}
		}
	}
	return t
}

// has reports whether an override of an event only ends a trial, and no undo has brought that trial back.
func (t trialEndings) has(e *dynconfig.Event, o *dynconfig.Override) bool {
	return !e.IsUndo && o.Trial == nil && o.Before.Trial.Running(e.At) && reflect.DeepEqual(o.Standing, o.Before.Standing) &&
		!t.isReverted[revertedPart{e.ID, o.Target()}]
}

func (t trialEndings) hasAny(e *dynconfig.Event) bool {
	found, isKnown := t.byEvent[e.ID]
	if !isKnown {
		found = slices.ContainsFunc(e.Overrides, func(o dynconfig.Override) bool { return t.has(e, &o) })
		t.byEvent[e.ID] = found
	}
	return found
}
