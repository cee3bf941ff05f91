package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Between two reads, --watch pauses four times as long as the read took, to limit the load on a large
// cluster. The pause stays within these limits.
const (
	minWatchPause = 2 * time.Second
	maxWatchPause = 10 * time.Second
)

// watchPlan follows the rollout of a plan that is written or has nothing to change.
func (a *app) watchPlan(ctx context.Context, s session, p *planView) (err error) {
	scope := fleet.NewScope("", p.basis.Overrides, nil, p.basis.Now)
	selectRollouts, clients := rolloutsOf(p.Changes), []*fleet.Client{}
	if p.named != nil && !p.changesOverrides() {
		selectRollouts, clients = p.named, scope.Clients(p.basis.Clients, nil) // only clients show an earlier removal
	}
	p.basis.Clients = nil // the watch reads its own copy
	p.watched = selectRollouts(scope, clients)
	p.Progress, err = a.watchRollouts(ctx, s, true, p, selectRollouts)
	return err
}

// checkStored returns errNotVisible if scope is older than the change, and errReplaced if clients can no longer get the change.
func (p *planView) checkStored(scope *fleet.Scope, history func() []dynconfig.Event) error {
	suspended := scope.Stored.Header.Suspended
	var cause string
	i := slices.IndexFunc(p.watched, scope.Replaces)
	switch {
	case (p.writesTopicHeader || p.changesOverrides()) && scope.Stored.Seen <= p.basis.Seen:
		return errNotVisible
	case p.suspends && !suspended:
		cause = "resumed the overrides"
	case p.resumes && suspended:
		cause = "suspended the overrides"
	case p.suspends, p.resumes, p.Suspended && suspended, i < 0: // no client should get a change that was made during a suspension
		return nil
	case suspended:
		cause = "suspended the override of " + targetText(p.watched[i])
	case p.watched[i].Trial != nil && !p.watched[i].Trial.Running(scope.Now):
		return fmt.Errorf("the trial of %s ended before the rollout did, %w", targetText(p.watched[i]), errReplaced)
	default:
		cause = "replaced or removed the override of " + targetText(p.watched[i])
	}
	isWatched := func(o dynconfig.Override) bool { return i >= 0 && o.Target() == p.watched[i].Target() }
	isRelated := func(e dynconfig.Event) bool { return e.Header != nil || slices.ContainsFunc(e.Overrides, isWatched) }
	// A new leader that lacks the commit marker shows the old value, even if other changes have followed the plan.
	if !slices.ContainsFunc(history(), func(e dynconfig.Event) bool { return e.ID >= p.basis.Seen && isRelated(e) }) {
		return errNotVisible
	}
	return fmt.Errorf("a later change %s, %w", cause, errReplaced)
}

func targetText(r *fleet.Rollout) string { return r.Key + " for " + entityOf(r.Entity).text() }

// watchRollouts reads the cluster and prints the progress of the selected rollouts. With untilDone, it
// repeats until no client is pending, a value that is not rolled back is failing, or the time is up. The time
// limit is --timeout if that flag was given, and otherwise watchTimeout. change is nil for "kcfg status".
func (a *app) watchRollouts(ctx context.Context, s session, untilDone bool, change *planView, selectRollouts rolloutSelector) ([]rolloutView, error) {
	var follower *admin.Follower
	if untilDone {
		follower = s.Follow()
		defer follower.Close()
	}
	printed := make(map[string]bool)
	views := []rolloutView{}
	for start := time.Now(); ; {
		readAt := time.Now()
		state, scope, err := a.readRollouts(ctx, s, follower)
		if err != nil {
			return nil, err
		}
		maxWait := state.watchTimeout()
		if a.timeout.given {
			maxWait = a.timeout.duration
		}
		if change != nil {
			err = change.checkStored(scope, follower.History)
		}
		if errors.Is(err, errNotVisible) && time.Since(start) <= maxWait && a.waitForClients(ctx, minWatchPause) {
			continue
		} else if err != nil {
			return views, err
		}
		views = rolloutViews(selectRollouts(scope, scope.Clients(state.Clients, nil)))
		if err := a.printNewProgress(views, state.Suspension, printed); err != nil {
			return views, err
		}
		failures := failuresOf(views)
		// Waiting ends the failure of a value that is rolled back, and no other failure.
		failing := slices.ContainsFunc(failures, func(f fleet.Failure) bool { return !f.RolledBack })
		pending := len(failures) > 0 || slices.ContainsFunc(views, func(v rolloutView) bool { return v.States[pushconfig.Pending] > 0 })
		switch {
		case state.reportsErr != nil:
			return views, state.reportsErr
		case failing:
			return views, failingError(views, a.readShortages(ctx, s, failures))
		case len(failures) > 0 && !untilDone: // a script that answers exitFailed with an undo would revert another change
			return views, errors.Join(errRolledBack, failingError(views, nil))
		case pending && (!untilDone || time.Since(start) > maxWait):
			return views, errPending
		case pending:
		case slices.ContainsFunc(views, func(v rolloutView) bool { return v.States[pushconfig.Refused] > 0 }):
			return views, partialError{errors.New(`some clients refused an override; run "kcfg show CLIENT-ID" for details`)}
		case untilDone && len(views) > 0 && !slices.ContainsFunc(views, func(v rolloutView) bool { return v.Clients > v.States[fleet.Silent] }):
			return views, errors.New(`no client to watch: no affected client is reporting; run "kcfg clients" to list clients`)
		default:
			return views, nil
		}
		if !a.waitForClients(ctx, min(max(minWatchPause, 4*time.Since(readAt)), maxWatchPause)) {
			return views, ctx.Err()
		}
	}
}

// failuresOf returns one Failure for each cause for which overrides are failing.
func failuresOf(views []rolloutView) []fleet.Failure {
	var failures []fleet.Failure
	for i := range views {
		failures = append(failures, views[i].failures...)
	}
	return fleet.MergeFailures(failures)
}

// failingError returns an error with a paragraph for each cause for which overrides are failing. A paragraph names
// the first such override, but covers the topics of all.
func failingError(views []rolloutView, shortages fleet.Shortages) error {
	var errs []error
	for _, f := range failuresOf(views) {
		failing := slices.DeleteFunc(slices.Clone(views), func(v rolloutView) bool { return !slices.ContainsFunc(v.failures, f.SameCause) })
		subject := fmt.Sprintf("the override of %s for %s", failing[0].Key, failing[0].Entity.text())
		if len(failing) == 1 {
			subject += " is"
		} else {
			subject += " and " + pluralize(len(failing)-1, "other override") + " are"
		}
		errs = append(errs, fmt.Errorf("%s failing with %s\n%s", subject, f.Cause(), strings.Join(adviceLines(f, shortages), "\n")))
	}
	return errors.Join(errs...)
}

// adviceLines indents the advice for a failure, to be printed below its cause.
func adviceLines(f fleet.Failure, shortages fleet.Shortages) (lines []string) {
	for _, line := range f.Advice(shortages) {
		indent := "  "
		if line.IsCommand {
			indent = "    "
		}
		lines = append(lines, indent+line.Text)
	}
	return lines
}

// readRollouts reads what the progress of rollouts depends on. With a follower, it fetches only new records.
// A follower does not retry, so after an error readRollouts reads everything, as it does without one.
func (a *app) readRollouts(ctx context.Context, s session, follower *admin.Follower) (*clusterState, *fleet.Scope, error) {
	a.timeout.restart()
	if follower != nil {
		followCtx, cancel := a.timeout.withDeadline(ctx)
		reports, overrides, _ := follower.Read(followCtx)
		timedOut := followCtx.Err() != nil
		cancel()
		if errors.Join(follower.Errors()) == nil {
			state := newClusterState(overrides, reports, nil, s.Now())
			return state, fleet.NewScope("", overrides, follower.History(), state.Now), nil
		}
		if timedOut { // allow just enough time for a partial result
			a.timeout.restart()
			ctx, cancel = context.WithTimeout(ctx, previewTimeout)
			defer cancel()
		}
	}
	state, err := a.readState(ctx, s)
	if err == nil && state.Clients == nil {
		err = errNoReportsTopic
	}
	if err != nil {
		return nil, nil, err
	}
	ctx, cancel := a.timeout.withDeadline(ctx)
	defer cancel()
	scope, err := s.scope(ctx, state.Overrides, state.Clients)
	return state, scope, err
}

var (
	errNoReportsTopic = errors.New(`client status is unavailable because this cluster has no reports topic; run "kcfg setup"`)
	errPending        = errors.New(`an override is still pending on some clients; run "kcfg status --watch" to wait, unless the reason asks for a restart or a fix`)
	errReplaced       = errors.New(`so the watch has stopped; run "kcfg history" to see the changes`)
	errNotVisible     = errors.New(`the change was stored, but cannot be read; run "kcfg history" to check it`)
	errRolledBack     = errors.New("every failing value is already rolled back or suspended")
)

// watchTimeout returns how long the slowest client may need to apply a change, plus a margin of one minute.
// It assumes a change of the session timeout, which takes longest because the member must rejoin its group.
func (c *clusterState) watchTimeout() time.Duration {
	return c.EffectiveBy(dynconfig.SessionTimeout).Sub(c.Now) + time.Minute
}

// printNewProgress prints the progress lines that are not in printed, and adds them to it. It prints nothing
// unless the output is a table.
func (a *app) printNewProgress(views []rolloutView, suspension *admin.Suspension, printed map[string]bool) error {
	if !a.printer.IsTable() {
		return nil
	}
	return a.printer.Print(nil, func(t *output.Table) {
		if suspension != nil && len(printed) == 0 {
			t.Line("%s", suspensionText(suspension))
		}
		if len(views) == 0 {
			t.Line("No override is in effect.")
		}
		for i := range views {
			if line := views[i].text(); !printed[line] {
				t.Line("%s", line)
				printed[line] = true
			}
		}
	})
}
