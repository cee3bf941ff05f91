package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// suspended says who suspended the overrides, when and why.
func suspended(s *admin.Suspension) string {
	return fmt.Sprintf(`Overrides are suspended as of %s by %s (%s). Clients use their configured values until you run "kcfg resume".`,
		moment(s.At), cmp.Or(s.By, "an unknown user"), cmp.Or(s.Reason, "no reason was given"))
}

func (a *app) suspendVerb() *cobra.Command {
	agreed := consent{done: `Done. Run "kcfg resume" to re-enable the overrides.`}
	cmd := &cobra.Command{
		Use: "suspend", Short: "Temporarily disable all overrides", Args: cobra.NoArgs,
		Long: `Return every client to the values configured in its application. The overrides stay stored, and
"kcfg resume" re-enables them.

Unless you set --max-clients, the command needs only the overrides topic and waits at most 3 seconds
for reports. With --yes, it then suspends the overrides before it shows the effect.`,
		Example: `  kcfg suspend --reason "ruling out overrides during an incident" --yes`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.execute(cmd.Context(), &agreed, func(ctx context.Context, s session, set *rules.Set) (*planView, func(context.Context) error, error) {
				return a.planSuspend(ctx, s, &agreed, set)
			})
		},
	}
	agreed.addFlags(cmd.Flags())
	return cmd
}

func (a *app) planSuspend(ctx context.Context, s session, c *consent, set *rules.Set) (*planView, func(context.Context) error, error) {
	timed, cancel := a.timeout.bound(ctx)
	defer cancel()
	stored, err := s.Overrides(timed)
	if err != nil {
		return nil, nil, err
	}
	// Reading reports can exhaust the operator's quota and delay the write, so write first if the
	// decision does not depend on the plan.
	immediate := c.yes && !c.dryRun && c.maxClients < 0
	change := admin.Change{By: a.operator(stored.User), Reason: c.reason, ValidateOnly: !immediate}
	if err := s.Suspend(timed, change, true); err != nil {
		return nil, nil, err
	}
	p, err := a.preview(ctx, s, c, stored, func(f *cluster) *planView {
		p := newPlanView(f, switched(stored, true))
		p.Uncovered = p.UncoveredRules(set, f.now)
		p.switches = !stored.Header.Suspended
		return p
	})
	return p, func(ctx context.Context) error {
		if immediate {
			return nil
		}
		change.ValidateOnly = false
		return s.Suspend(ctx, change, true)
	}, err
}

func (a *app) resumeVerb() *cobra.Command {
	agreed := consent{done: `Done. Run "kcfg status" to follow the rollout, or "kcfg suspend" to disable the overrides again.`}
	cmd := &cobra.Command{
		Use: "resume", Short: "Re-enable suspended overrides", Args: cobra.NoArgs,
		Long:    "End a suspension, so that clients apply their overrides again.",
		Example: `  kcfg resume --yes`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.execute(cmd.Context(), &agreed, func(ctx context.Context, s session, set *rules.Set) (*planView, func(context.Context) error, error) {
				return a.planResume(ctx, s, &agreed, set)
			})
		},
	}
	agreed.addFlags(cmd.Flags())
	return cmd
}

func (a *app) planResume(ctx context.Context, s session, c *consent, set *rules.Set) (*planView, func(context.Context) error, error) {
	timed, cancel := a.timeout.bound(ctx)
	defer cancel()
	stored, err := s.Overrides(timed)
	if err != nil {
		return nil, nil, err
	}
	if err := s.Suspend(timed, admin.Change{Reason: c.reason, ValidateOnly: true}, false); err != nil {
		return nil, nil, err
	}
	p, err := a.preview(ctx, s, c, stored, func(f *cluster) *planView {
		p := newPlanView(f, switched(stored, false))
		p.Uncovered = p.UncoveredRules(set, f.now)
		p.switches = stored.Header.Suspended
		return p
	})
	if err != nil {
		return nil, nil, err
	}
	timed, cancel = a.timeout.bound(ctx)
	defer cancel()
	a.checkThrottled(timed, s, p)
	return p, func(ctx context.Context) error {
		return resume(ctx, s, admin.Change{By: a.operator(stored.User), Reason: c.reason, Seen: stored.Seen})
	}, nil
}

// resume ends the suspension, unless that would enable overrides that the plan did not show.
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

// switched describes suspending as removing every override, and resuming as adding them.
func switched(stored admin.Overrides, suspend bool) []dynconfig.Override {
	if stored.Header.Suspended == suspend {
		return nil
	}
	changed := slices.Clone(stored.All)
	for i := range changed {
		o := &changed[i]
		o.Before = dynconfig.Setting{}
		if suspend {
			o.Before, o.Setting = o.Setting, o.Before
		}
	}
	return changed
}
