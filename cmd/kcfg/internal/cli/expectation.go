package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
)

var (
	errReplaced   = errors.New(`so the watch has stopped; run "kcfg history" to see the changes`)
	errNotVisible = errors.New(`the change was stored, but cannot be read; run "kcfg history" to check it`)
)

// expectation is what must stay stored for a watch to succeed. Without it, the watch of a change would succeed as soon
// as clients have applied a later one. The zero value expects nothing, which suits "kcfg status --watch".
type expectation struct {
	plannedAt    int64 // where the overrides topic ended when the plan was computed
	hasWritten   bool
	wasSuspended bool // when the plan was computed
	goal         suspensionGoal
	overrides    []*fleet.Rollout
}

// suspensionGoal is the state of suspension that a command asks for, even if there is nothing to change.
type suspensionGoal int

const (
	keepsSuspension suspensionGoal = iota
	suspends
	resumes
)

// historySource returns the history, newest first. It is a function because few checks need the history.
type historySource func() []dynconfig.Event

func newExpectation(p *planView, overrides []*fleet.Rollout) *expectation {
	return &expectation{
		plannedAt:    p.basis.Seen,
		hasWritten:   p.writesTopicHeader || p.changesOverrides(),
		wasSuspended: p.Suspended,
		goal:         p.goal,
		overrides:    overrides,
	}
}

// check returns errNotVisible if scope is older than the watched change, and errReplaced if clients can no longer get
// that change. docs/changes.md lists the same rules for users.
func (e *expectation) check(scope *fleet.Scope, history historySource) error {
	isOlderThanWrite := e.hasWritten && scope.Stored.Seen <= e.plannedAt
	isSuspended := scope.Stored.Header.Suspended
	switch {
	case isOlderThanWrite:
		return errNotVisible
	case e.goal == suspends && !isSuspended:
		return e.blameLaterChange("resumed the overrides", history, nil)
	case e.goal == resumes && isSuspended:
		return e.blameLaterChange("suspended the overrides", history, nil)
	case e.goal != keepsSuspension: // the command is about no single override
		return nil
	case e.wasSuspended && isSuspended: // no client should get a change that was made during a suspension
		return nil
	}
	for _, watched := range e.overrides {
		if err := e.checkOverride(watched, scope, history); err != nil {
			return err
		}
	}
	return nil
}

// checkOverride is check for one watched override.
func (e *expectation) checkOverride(watched *fleet.Rollout, scope *fleet.Scope, history historySource) error {
	trialHasEnded := watched.Trial != nil && !watched.Trial.Running(scope.Now)
	switch {
	case !scope.Replaces(watched):
		return nil
	case scope.Stored.Header.Suspended:
		return e.blameLaterChange("suspended the override of "+targetText(watched), history, watched)
	case trialHasEnded:
		return fmt.Errorf("the trial of %s ended before the rollout did, %w", targetText(watched), errReplaced)
	}
	return e.blameLaterChange("replaced or removed the override of "+targetText(watched), history, watched)
}

// blameLaterChange returns errReplaced with what a later change did, or errNotVisible if no change of the header or of
// watched has followed the plan. A new leader that lacks the commit marker shows the old value, even if unrelated
// changes have followed. watched may be nil.
func (e *expectation) blameLaterChange(action string, history historySource, watched *fleet.Rollout) error {
	isWatched := func(o dynconfig.Override) bool { return watched != nil && o.Target() == watched.Target() }
	for _, event := range history() {
		isRelated := event.Header != nil || slices.ContainsFunc(event.Overrides, isWatched)
		if isRelated && event.ID >= e.plannedAt {
			return fmt.Errorf("a later change %s, %w", action, errReplaced)
		}
	}
	return errNotVisible
}

func targetText(r *fleet.Rollout) string { return r.Key + " for " + entityOf(r.Entity).text() }
