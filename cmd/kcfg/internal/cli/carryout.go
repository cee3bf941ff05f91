package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// proposal is a change of overrides that a command wants to make, before it is planned and approved.
type proposal struct {
	// write stores the change, or only validates it if the admin.Change says so. It returns the overrides
	// that the change affects.
	write        func(context.Context, admin.Change) ([]admin.Altered, error)
	quotaChanges []plannedChange // shown in the plan, but not part of the rollout
	objections   []plan.Objection
	reverts      *revertedChange // set only by undo
	question     string          // a warning that the operator must accept at the prompt; --yes does not accept it

	unmentionedUsers []string // see planView.UnmentionedUsers
}

// proposer builds a proposal from the current state of the cluster.
type proposer func(context.Context, session, *clusterState) (*proposal, error)

// planner returns a plan and the function that writes the planned change.
type planner func(context.Context, session, *rules.Set) (*planView, func(context.Context) error, error)

// executeProposal plans a proposal against the reports of all clients, and then executes the plan.
func (a *app) executeProposal(ctx context.Context, flags *planFlags, propose proposer) error {
	return a.executePlan(ctx, flags, func(ctx context.Context, s session, ruleSet *rules.Set) (*planView, func(context.Context) error, error) {
		return a.planProposal(ctx, s, flags, ruleSet, propose)
	})
}

// executePlan shows a plan, asks for approval and writes the change. If another operator made a conflicting
// change after the plan was computed, executePlan plans and asks again, or fails if the flags skip the
// prompt.
func (a *app) executePlan(ctx context.Context, flags *planFlags, newPlan planner) error {
	if err := flags.validate(); err != nil {
		return err
	}
	ruleSet, _, err := readRules(flags.rulesFile)
	if err != nil {
		return err
	}
	// Ignore the session's context, because the operator may stay at the prompt for longer than --timeout.
	return a.withSession(ctx, func(_ context.Context, s session) error {
		for {
			p, write, err := newPlan(ctx, s, ruleSet)
			if err != nil {
				return err
			}
			if a.printer.IsTable() && (!flags.quiet || flags.dryRun || len(p.Objections) > 0) {
				err = a.printer.Print(nil, p.table)
			}
			switch {
			case err != nil || p.empty() && !flags.quiet:
			case !flags.dryRun:
				err = a.approveAndWrite(ctx, s, flags, p, write)
			case flags.yes:
				err = flags.checkPlan(p)
			}
			if _, conflict := errors.AsType[*cfgerrors.ConflictError](err); conflict && flags.skipsPrompt() {
				err = fmt.Errorf("%w: %w", errUnreliablePlan, err)
			} else if conflict {
				a.warn("%v. The updated plan follows.", err)
				continue
			}
			if !a.printer.IsTable() {
				err = errors.Join(err, a.printer.Print(p, nil))
			}
			return err
		}
	})
}

// planProposal reads the cluster, validates the proposal without writing it, and predicts its effect on
// clients. It returns the plan and the function that writes the change.
func (a *app) planProposal(ctx context.Context, s session, flags *planFlags, ruleSet *rules.Set, propose proposer) (*planView, func(context.Context) error, error) {
	state, err := a.readState(ctx, s)
	if err == nil && state.clients == nil && flags.watch {
		err = errNoReportsTopic
	}
	if err != nil {
		return nil, nil, err
	}
	if state.reportsErr != nil {
		if flags.skipsPrompt() {
			return nil, nil, fmt.Errorf("%w: %w", errUnreliablePlan, state.reportsErr)
		}
		a.warn("%v", state.reportsErr)
		a.timeout.restart()
	}
	ctx, cancel := a.timeout.withDeadline(ctx)
	defer cancel()
	proposed, err := propose(ctx, s, state)
	if err != nil {
		return nil, nil, err
	}
	altered, err := proposed.write(ctx, admin.Change{Reason: flags.reason, ValidateOnly: true})
	if err != nil {
		return nil, nil, err
	}
	var changed []dynconfig.Override
	for _, result := range altered {
		changed = append(changed, result.Overrides...)
	}
	p := newPlanView(state, changed)
	p.Changes = append(p.Changes, proposed.quotaChanges...)
	p.Question = proposed.question
	p.UnmentionedUsers = proposed.unmentionedUsers
	p.Uncovered = p.UncoveredRules(ruleSet, state.now)
	p.Reverts = proposed.reverts
	p.forced = flags.force
	p.Prefix = a.topicsPrefix
	p.Objections = append(proposed.objections, p.Check(ruleSet, state.now)...)
	switch err := p.countMembers(ctx, s, state); {
	case state.clients == nil && flags.maxClients >= 0 && flags.skipsPrompt():
		return nil, nil, fmt.Errorf("nothing was changed: cannot count all clients for --max-clients: %w", err)
	case err != nil && flags.maxClients >= 0 && flags.skipsPrompt():
		return nil, nil, fmt.Errorf("%w: cannot count all clients for --max-clients: %w", errUnreliablePlan, err)
	case err != nil && (flags.maxClients >= 0 || len(p.Groups) > 0):
		a.warn("groups may have more members than the plan shows: %v", err)
	}
	a.checkThrottling(ctx, s, p)
	return p, func(ctx context.Context) error {
		_, err := proposed.write(ctx, admin.Change{By: a.operatorName(state.User), Reason: flags.reason, Seen: state.Seen})
		return err
	}, nil
}

// checkThrottling adds quota warnings to the plan. If the quotas cannot be read, it warns instead of failing.
func (a *app) checkThrottling(ctx context.Context, s session, p *planView) {
	if err := p.addQuotaWarnings(ctx, s); err != nil {
		a.warn("could not check for quotas, which can evict a consumer with a short session timeout: %v", err)
	}
}

// approveAndWrite writes the planned change if the operator approves it, prints the next step, and follows
// the rollout if --watch is set.
func (a *app) approveAndWrite(ctx context.Context, s session, flags *planFlags, p *planView, write func(context.Context) error) error {
	if err := a.askForApproval(ctx, flags, p); err != nil {
		return err
	}
	timeoutCtx, cancel := a.timeout.withDeadline(ctx)
	defer cancel()
	if err := write(timeoutCtx); err != nil {
		return err
	}
	p.Done = true
	if a.printer.IsTable() {
		if err := a.printer.Print(nil, func(t *output.Table) {
			if p.Clients == nil && !flags.quiet && !p.changesHeader {
				p.printRollbackCommands(t)
				return
			}
			t.Line("%s", cmp.Or(flags.doneMessage, `Done. Run "kcfg status" to follow the rollout, or "kcfg undo" to roll back.`))
		}); err != nil {
			return err
		}
	}
	if !flags.watch {
		return nil
	}
	var err error
	p.Progress, err = a.watchRollouts(ctx, s, true, rolloutsOf(p.Changes))
	return err
}
