package admin

import (
	"reflect"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/utc"
)

// WithCohorts returns an edit that also stores the given counts with the trials of their targets. Without a count, an
// unchanged trial keeps the one that it has, and a changed trial has none.
//
// A new count alone is not a change: it has no entry in the result or in the history.
func (e Edit) WithCohorts(cohorts map[dynconfig.Target]dynconfig.Cohort) Edit {
	e.cohorts = make(map[dynconfig.Target]dynconfig.Cohort, len(cohorts))
	for target, c := range cohorts {
		c.LastStart, c.TestedAt = utc.Of(c.LastStart), utc.Of(c.TestedAt)
		e.cohorts[target] = c
	}
	return e
}

// recounts returns a copy of the last record of each running trial that gets a count, but is not among the changed
// overrides. Readers take such a copy for the same change.
func (e Edit) recounts(stored, changed []dynconfig.Override, now time.Time) (copies []dynconfig.Override) {
	if len(e.cohorts) == 0 {
		return nil
	}
	isChanged := newOverrideIndex(changed)
	for _, o := range stored {
		if c, ok := e.cohorts[o.Target()]; ok && o.Trial.Running(now) && isChanged[o.Target()] == nil {
			o.Cohort = c
			copies = append(copies, o)
		}
	}
	return copies
}

// withTrialFacts returns o, which replaces previous, with the fields that describe its trial. A trial that the change
// does not touch keeps them.
func withTrialFacts(o, previous dynconfig.Override, cohorts map[dynconfig.Target]dynconfig.Cohort) dynconfig.Override {
	o.Cohort = dynconfig.Cohort{}
	if o.Trial == nil {
		o.OutsideCanary, o.FromFile = false, false
		return o
	}
	if reflect.DeepEqual(o.Trial, previous.Trial) {
		o.OutsideCanary, o.FromFile, o.Cohort = previous.OutsideCanary, previous.FromFile, previous.Cohort
	}
	if c, ok := cohorts[o.Target()]; ok {
		o.Cohort = c
	}
	return o
}

// isRepeat reports whether a change only moved the end of a running trial, as repeating the trial's command does.
func (c keyChange) isRepeat(history []dynconfig.Event) bool {
	if !c.from.Trial.Running(history[c.event].At) || c.to.Trial == nil || c.from.Trial.Until.Equal(c.to.Trial.Until) {
		return false
	}
	moved := c.from
	moved.Trial = &dynconfig.Trial{Value: c.from.Trial.Value, Percent: c.from.Trial.Percent, Until: c.to.Trial.Until}
	return reflect.DeepEqual(moved, c.to)
}

// revertedRepeats returns, for each trial that later changes have carried on since the event with index i, the records
// that exactly reverse those changes. It fails with a conflict unless all of them are repeats. history must still have its
// expired trials, because a later change can outlast the event's trial.
func revertedRepeats(history []dynconfig.Event, i int, now time.Time) (map[dynconfig.Target][]dynconfig.Override, error) {
	active, _ := activeChanges(history)
	index := newHistoryIndex(history, history[i].Overrides)
	reverted := make(map[dynconfig.Target][]dynconfig.Override)
	for _, o := range history[i].Overrides {
		changes, records := active[o.Target()], index[o.Target()]
		first := slices.IndexFunc(changes, func(c keyChange) bool { return c.event > i })
		if first <= 0 || changes[first-1].event != i || reverted[o.Target()] != nil || !carryOnTrial(changes[first:], history, now) {
			continue
		}
		for _, step := range slices.Backward(changes[first:]) {
			if !step.isRepeat(history) {
				return nil, conflictError(&history[changes[len(changes)-1].event], o)
			}
			n := slices.IndexFunc(records, func(r record) bool { return r.event == &history[step.event] })
			reversal := revertedOverride(*records[n].override, records[n-1].override)
			reversal.Before = step.to
			reverted[o.Target()] = append(reverted[o.Target()], reversal)
		}
	}
	return reverted, nil
}

// carryOnTrial reports whether clients still get the value of the trial that the first change found, because each change
// has kept that trial running or has confirmed it.
func carryOnTrial(changes []keyChange, history []dynconfig.Event, now time.Time) bool {
	for _, c := range changes {
		switch {
		case !c.from.Trial.Running(history[c.event].At):
			return false
		case c.to.Trial == nil:
			return confirmsTrial(dynconfig.Override{Setting: c.to, Before: c.from})
		case !reflect.DeepEqual(c.to.Trial.Value, c.from.Trial.Value):
			return false
		}
	}
	return changes[len(changes)-1].to.Trial.Running(now)
}
