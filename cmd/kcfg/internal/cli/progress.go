package cli

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

var (
	errNoReportsTopic = errors.New(`client status is unavailable because this cluster has no reports topic; ` +
		`run "kcfg setup" to create the topics, but clients then drop every override that was set over the RPCs`)
	errPending = errors.New(`an override is still pending on some clients; ` +
		`run "kcfg status --watch" to wait, unless the reason names an error, or asks for a restart or a fix`)
	errRolledBack = errors.New("every failing value is already rolled back or suspended")
	errRefused    = errors.New(`some clients refused an override; run "kcfg show CLIENT-ID" for details`)
)

// showRollouts reads the cluster once, and prints the progress of the selected rollouts.
func (a *app) showRollouts(ctx context.Context, s session, selectRollouts rolloutSelector) ([]rolloutView, error) {
	state, scope, err := a.readRollouts(ctx, s, nil)
	if err != nil {
		return nil, err
	}
	views := rolloutViews(selectRollouts(scope, scope.Clients(state.Clients, nil)))
	if err := a.printNewProgress(views, state, make(map[string]bool)); err != nil {
		return views, err
	}
	return views, a.checkProgress(ctx, s, state, views)
}

// readRollouts reads what the progress of rollouts depends on. With a follower, it fetches only new records.
// A follower does not retry, so after an error readRollouts reads everything, as it does without one.
func (a *app) readRollouts(
	ctx context.Context, s session, follower *admin.Follower,
) (*clusterState, *fleet.Scope, error) {
	a.timeout.restart()
	var followed []admin.ClientReport // the follower's partial result
	if follower != nil {
		followCtx, cancel := a.timeout.withDeadline(ctx)
		began := time.Now()
		reports, overrides, _ := follower.Read(followCtx)
		cancel()
		if errors.Join(follower.Errors()) == nil {
			state := s.newClusterState(overrides, reports, nil, began)
			return state, fleet.NewScope("", overrides, follower.History(), state.Now), nil
		}
		followed = reports.Clients
		a.timeout.allowAtLeast(graceTimeout)
	}
	state, err := a.readState(ctx, s)
	if err == nil && state.Clients == nil {
		err = errNoReportsTopic
	}
	if err != nil {
		return nil, nil, err
	}
	if state.LacksReports && len(followed) > 0 {
		state.Clients = mergeReports(state.Clients, followed)
		if errors.Is(state.reportsErr, control.ErrNoBroker) && errors.Is(state.reportsErr, context.DeadlineExceeded) {
			state.reportsErr = missingClientsError(context.DeadlineExceeded) // the second read had no time to find a broker
		}
	}
	scope, err := a.scope(ctx, s, state.Overrides, state.Clients, state.LacksReports)
	return state, scope, err
}

// checkProgress returns the most urgent reason why the rollouts have not succeeded, or nil. Only errPending and
// errRolledBack can end by waiting.
func (a *app) checkProgress(ctx context.Context, s session, state *clusterState, views []rolloutView) error {
	failures := failuresOf(views)
	isCurrent := func(f fleet.Failure) bool { return !f.RolledBack }
	anyClientIs := func(want pushconfig.State) bool {
		return slices.ContainsFunc(views, func(v rolloutView) bool { return v.States[want] > 0 })
	}
	switch {
	case state.reportsErr != nil:
		return state.reportsErr
	case slices.ContainsFunc(failures, isCurrent):
		return failingError(views, a.readShortages(ctx, s, failures))
	case len(failures) > 0: // not exitFailed: a script that answers it with an undo would revert another change
		return errors.Join(errRolledBack, failingError(views, nil))
	case anyClientIs(pushconfig.Pending):
		return errPending
	case anyClientIs(pushconfig.Refused):
		return partialError{errRefused}
	}
	return nil
}

// printNewProgress prints the progress lines that are not in printed, and adds them to it. It prints nothing
// unless the output is a table.
func (a *app) printNewProgress(views []rolloutView, state *clusterState, printed map[string]bool) error {
	if !a.printer.IsTable() {
		return nil
	}
	return a.printer.Print(nil, func(t *output.Table) {
		if state.Suspension != nil && len(printed) == 0 {
			t.Line("%s", suspensionText(state.Suspension))
		}
		if len(views) == 0 && !state.LacksReports {
			t.Line("No override is in effect.")
		}
		for i := range views {
			if line := views[i].text(state.LacksReports); !printed[line] {
				t.Line("%s", line)
				printed[line] = true
			}
		}
	})
}
