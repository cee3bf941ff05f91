package fleet

import (
	"cmp"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// Step is what a change does to the trial of one override. A file can also change the permanent value in any step.
type Step int

// These are the kinds of steps.
const (
	StepSets     Step = iota // there is no trial before or after the change
	StepStarts               // the trial is new, or replaces the trial of another value
	StepWidens               // see Widens
	StepNarrows              // the trial selects fewer clients
	StepRepeats              // the trial selects the same clients, but its end or reason may differ
	StepConfirms             // the trial ends, and its value replaces the permanent value
	StepEnds                 // the trial ends in any other way
)

// StepOf returns the kind of a change that is made at a time.
func StepOf(change dynconfig.Override, at time.Time) Step {
	old, next := change.Before.Trial, change.Trial
	switch {
	case next == nil && !old.Running(at):
		return StepSets
	case next == nil && AdoptsTrialValue(change, at):
		return StepConfirms
	case next == nil:
		return StepEnds
	case !old.Running(at) || trialValue(next) != trialValue(old):
		return StepStarts
	case Widens(old, next):
		return StepWidens
	case narrows(old, next):
		return StepNarrows
	}
	return StepRepeats
}

// AdoptsTrialValue reports whether a change replaces the permanent value with the value of a running trial. Unlike a
// confirmation, a file can do that and still have a trial.
func AdoptsTrialValue(change dynconfig.Override, at time.Time) bool {
	if !change.Before.Trial.Running(at) {
		return false
	}
	value, none := trialValue(change.Before.Trial), new("")
	return *cmp.Or(change.Standing, none) == value && *cmp.Or(change.Before.Standing, none) != value
}

// PercentOf returns the percentage of a trial, which is 100 for a trial of all clients, and for nil.
func PercentOf(t *dynconfig.Trial) int {
	if t == nil || t.Percent == 0 {
		return 100
	}
	return t.Percent
}

// Widens reports whether the trial next can select a client that old cannot. Nil selects all clients.
//
// Admitting later clients is a widening whatever the percentage. A canary that is refilled after a crash can have a lower
// percentage than before, and must not pass for a rollback.
func Widens(old, next *dynconfig.Trial) bool {
	admitsLater := old.IsFixed() && (!next.IsFixed() || next.StartedBy.After(old.StartedBy))
	return admitsLater || PercentOf(next) > PercentOf(old)
}

// narrows reports whether the trial next only takes clients out of old.
func narrows(old, next *dynconfig.Trial) bool { return Widens(next, old) && !Widens(old, next) }
