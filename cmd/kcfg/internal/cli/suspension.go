package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// suspensionText returns the notice that says who suspended the overrides, when and why.
func suspensionText(s *admin.Suspension) string {
	return fmt.Sprintf(`Overrides are suspended as of %s by %s (%s). Clients that have polled since then use their configured values until you run "kcfg resume".`,
		formatTime(s.At), cmp.Or(s.By, "an unknown user"), cmp.Or(s.Reason, "no reason was given"))
}

func (a *app) suspendCommand() *cobra.Command {
	flags := planFlags{urgent: true, doneMessage: `Done. Run "kcfg resume" to re-enable the overrides.`}
	cmd := &cobra.Command{
		Use: "suspend", Short: "Temporarily disable all overrides", Args: cobra.NoArgs,
		Long: `Return every client to the values configured in its application. The overrides stay stored, and
"kcfg resume" re-enables them.

Unless you set --max-clients, the command needs only the overrides topic and waits at most 3 seconds
for reports. With --yes, it then suspends the overrides before it shows the effect.`,
		Example: `  kcfg suspend --reason "ruling out overrides during an incident" --yes`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.executePlan(cmd.Context(), &flags, a.planSuspend)
		},
	}
	flags.addFlags(cmd.Flags())
	return cmd
}

// planSuspend is the planner of "kcfg suspend". Unlike other planners, it writes the change itself if --yes is
// set without --dry-run or --max-clients. The write function that it returns then does nothing.
func (a *app) planSuspend(
	ctx context.Context, s session, flags *planFlags, ruleSet *rules.Set,
) (*planView, planWriter, error) {
	timeoutCtx, cancel := a.timeout.withDeadline(ctx)
	defer cancel()
	stored, err := s.Overrides(timeoutCtx)
	if err != nil {
		return nil, nil, err
	}
	change := admin.Change{By: a.operatorName(stored.User), Reason: flags.reason, ValidateOnly: !flags.writesBeforePlan()}
	if err := s.Suspend(timeoutCtx, change, true); err != nil {
		return nil, nil, err
	}
	p, err := a.previewPlan(ctx, s, flags, stored, 0, func(state *clusterState) *planView { return suspensionPlan(state, ruleSet, true) })
	return p, func(ctx context.Context) error {
		if flags.writesBeforePlan() {
			return nil
		}
		change.ValidateOnly = false
		return s.Suspend(ctx, change, true)
	}, err
}

func (a *app) resumeCommand() *cobra.Command {
	flags := planFlags{rollback: `"kcfg suspend" to disable the overrides again`}
	cmd := &cobra.Command{
		Use: "resume", Short: "Re-enable suspended overrides", Args: cobra.NoArgs,
		Long:    "End a suspension, so that clients apply their overrides again.",
		Example: `  kcfg resume --yes`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.executePlan(cmd.Context(), &flags, a.planResume)
		},
	}
	flags.addFlags(cmd.Flags())
	return cmd
}

// planResume is the planner of "kcfg resume".
func (a *app) planResume(
	ctx context.Context, s session, flags *planFlags, ruleSet *rules.Set,
) (*planView, planWriter, error) {
	timeoutCtx, cancel := a.timeout.withDeadline(ctx)
	defer cancel()
	stored, err := s.Overrides(timeoutCtx)
	if err != nil {
		return nil, nil, err
	}
	if err := s.Suspend(timeoutCtx, admin.Change{Reason: flags.reason, ValidateOnly: true}, false); err != nil {
		return nil, nil, err
	}
	p, err := a.previewPlan(ctx, s, flags, stored, 0, func(state *clusterState) *planView { return suspensionPlan(state, ruleSet, false) })
	if err != nil {
		return nil, nil, err
	}
	timeoutCtx, cancel = context.WithTimeout(ctx, previewTimeout)
	defer cancel()
	a.checkThrottling(timeoutCtx, s, p)
	return p, func(ctx context.Context) error {
		return resume(ctx, s, admin.Change{By: a.operatorName(stored.User), Reason: flags.reason, Seen: stored.Seen})
	}, nil
}

// resume ends the suspension. It returns a ConflictError if any change was written after the plan was computed,
// because resuming could then enable an override that the plan did not show. Change IDs and c.Seen are both
// offsets in the overrides topic.
func resume(ctx context.Context, s session, c admin.Change) error {
	events, err := s.History(ctx)
	if err != nil {
		return err
	}
	if c.Seen > 0 && len(events) > 0 && events[0].ID >= c.Seen {
		return &cfgerrors.ConflictError{Entity: "this cluster", Key: "an override", Change: events[0].ID, By: events[0].By}
	}
	return s.Suspend(ctx, c, false)
}

// suspensionPlan shows a suspension as the removal of every override, and a resumption as their addition.
// The plan is empty if the cluster is already in the requested state.
func suspensionPlan(state *clusterState, ruleSet *rules.Set, suspend bool) *planView {
	changesState := state.Header.Suspended != suspend
	var changed []dynconfig.Override
	if changesState {
		changed = slices.Clone(state.All)
	}
	for i := range changed {
		o := &changed[i]
		o.Before = dynconfig.Setting{}
		if suspend {
			o.Before, o.Setting = o.Setting, o.Before
		}
	}
	p := newPlanView(state, changed)
	p.Unmasked = p.UnmaskedRules(ruleSet, state.Now)
	p.writesTopicHeader = changesState
	p.goal = resumes
	if suspend {
		p.goal = suspends
	}
	p.named = (*fleet.Scope).Rollouts
	return p
}
