package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// proposal is a change of overrides that a command wants to make, before it is planned and approved.
type proposal struct {
	// write stores the change, or only validates it if the admin.Change says so. It returns the overrides
	// that the change affects.
	write        func(context.Context, admin.Change) ([]admin.Altered, error)
	quotaChanges []plannedChange // shown in the plan, but not part of the rollout
	objections   []plan.Objection
	notes        []string        // see plan.Plan.Notes
	reverts      *revertedChange // set only by undo
	isConfirm    bool
	question     string // a warning that the operator must accept at the prompt; --yes does not accept it

	unmentionedUsers []string        // see planView.UnmentionedUsers
	named            rolloutSelector // see planView.named
}

// proposer builds a proposal from the current state of the cluster.
type proposer func(context.Context, session, *clusterState) (*proposal, error)

// draft is a proposal that the cluster has validated.
type draft struct {
	*proposal

	state   *clusterState        // from which the proposal was built
	changed []dynconfig.Override // what writing the proposal would change
}

// executeProposal plans a proposal against the reports of all clients, and then executes the plan.
func (a *app) executeProposal(ctx context.Context, flags *planFlags, propose proposer) error {
	// There can be several drafts: here, and because executePlan plans again after a conflict. One warning is enough.
	checksRetention := true
	newPlan := func(ctx context.Context, s session, _ *planFlags, ruleSet *rules.Set) (*planView, planWriter, error) {
		d, err := a.newDraft(ctx, s, flags, propose, checksRetention)
		checksRetention = false
		if err == nil && flags.watch && a.isOvertaken(ctx, s, d) {
			d, err = a.newDraft(ctx, s, flags, propose, checksRetention)
		}
		if err != nil {
			return nil, nil, err
		}
		p, err := a.planDraft(ctx, s, flags, ruleSet, d)
		return p, func(ctx context.Context) error {
			change := admin.Change{By: a.operatorName(d.state.User), Reason: flags.reason, Seen: d.state.Seen}
			_, err := d.write(ctx, change)
			return err
		}, err
	}
	return a.executePlan(ctx, flags, newPlan)
}

// newDraft reads the cluster, builds the proposal, and validates it without writing it.
func (a *app) newDraft(
	ctx context.Context, s session, flags *planFlags, propose proposer, checksRetention bool,
) (*draft, error) {
	start := time.Now()
	state, err := a.readState(ctx, s)
	switch {
	case err != nil:
		return nil, err
	case state.Clients == nil && flags.watch:
		return nil, fmt.Errorf("nothing was changed: remove --watch to proceed; %w", errNoReportsTopic)
	case state.reportsErr != nil && flags.skipsPrompt():
		return nil, fmt.Errorf("%w: %w", errUnreliablePlan, state.reportsErr)
	case state.reportsErr != nil:
		a.warn("%v", state.reportsErr)
	}
	if checksRetention {
		a.warnOfRetention(ctx, s, time.Second+time.Since(start), true) // one request needs less time than the reads did
	}
	a.timeout.restart() // reading the reports may have used up the time
	ctx, cancel := a.timeout.withDeadline(ctx)
	defer cancel()
	proposed, err := propose(ctx, s, state)
	if err != nil {
		return nil, err
	}
	altered, err := proposed.write(ctx, admin.Change{Reason: flags.reason, ValidateOnly: true})
	if err != nil {
		return nil, err
	}
	d := &draft{proposal: proposed, state: state}
	for _, result := range altered {
		d.changed = append(d.changed, result.Overrides...)
	}
	return d, nil
}

// isOvertaken reports whether an identical job may have written between the draft's read and its validation. The
// draft then has nothing to change, but a watch would expect the old values.
func (a *app) isOvertaken(ctx context.Context, s session, d *draft) bool {
	if len(d.changed) > 0 {
		return false
	}
	ctx, cancel := a.timeout.withDeadline(ctx)
	defer cancel()
	latest, err := s.Overrides(ctx)
	return err == nil && latest.Seen > d.state.Seen
}

// planDraft predicts the effect of a draft on clients.
func (a *app) planDraft(
	ctx context.Context, s session, flags *planFlags, ruleSet *rules.Set, d *draft,
) (*planView, error) {
	state := d.state
	for i, o := range d.changed {
		if d.reverts != nil && o.Trial == nil { // the removal of a trial concerns the same clients as that trial
			d.changed[i].OutsideCanary = state.Stored(o.Target()).OutsideCanary
		}
	}
	p := newPlanView(state, d.changed)
	p.Notes = append(p.Notes, d.notes...)
	p.Changes = append(p.Changes, d.quotaChanges...)
	p.named = d.named
	p.Question = d.question
	p.UnmentionedUsers = d.unmentionedUsers
	p.Unmasked = p.UnmaskedRules(ruleSet, state.Now)
	p.Reverts = d.reverts
	p.IsUndo = d.reverts != nil
	p.IsConfirm = d.isConfirm
	p.AddWarnings(p.Warn(&state.Cluster)...)
	p.forced = flags.force
	p.Prefix = a.topicsPrefix
	p.Objections = append(d.objections, p.Check(ruleSet, state.Now)...)
	p.Warnings = append(p.Warnings, p.WarnOfAddedHarm(&state.Cluster, ruleSet, flags.force)...)
	p.AddFetchWaitNote(&state.Cluster)
	switch err := a.countDraftMembers(ctx, s, flags, p); {
	case err != nil && flags.maxClients >= 0 && flags.skipsPrompt():
		return nil, countError(err)
	case err != nil && (flags.maxClients >= 0 || len(p.Groups) > 0):
		a.warn("groups may have more members than the plan shows: %v", err)
	}
	a.checkThrottling(ctx, s, p)
	return p, nil
}

// countDraftMembers calls countMembers. Without --max-clients, the count only adds detail.
func (a *app) countDraftMembers(ctx context.Context, s session, flags *planFlags, p *planView) error {
	count := func(ctx context.Context) error { return p.countMembers(ctx, s, p.basis) }
	if flags.maxClients < 0 {
		return a.timeout.readDetail(ctx, count)
	}
	defer a.timeout.restart()
	ctx, cancel := a.timeout.withDeadline(ctx)
	defer cancel()
	return count(ctx)
}
