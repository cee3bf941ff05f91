package change

import (
	"context"
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// Suspend disables all overrides.
type Suspend struct{}

// suspendsBeforePlan reports whether the decision about a suspension does not depend on the plan. It is then written
// first, because reading reports can exhaust the operator's quota and delay the write.
func (o *Options) suspendsBeforePlan() bool { return o.Yes && !o.DryRun && o.MaxClients < 0 }

func (Suspend) prepare(ctx context.Context, s *Session, o *Options) (*Change, error) {
	limited, cancel := s.Timeout.WithDeadline(ctx)
	defer cancel()
	stored, err := s.Overrides(limited)
	if err != nil {
		return nil, err
	}
	change := admin.Change{By: s.OperatorName(stored.User), Reason: o.Reason, ValidateOnly: !o.suspendsBeforePlan()}
	if err := s.Suspend(limited, change, true); err != nil {
		return nil, err
	}
	c, err := s.previewPlan(ctx, o, stored, 0, func(state *State) *Change { return suspensionChange(state, suspends) })
	if err != nil {
		return nil, err
	}
	c.write = func(ctx context.Context) error {
		if o.suspendsBeforePlan() {
			return nil
		}
		change.ValidateOnly = false
		return s.Suspend(ctx, change, true)
	}
	return c, nil
}

// Resume ends a suspension.
type Resume struct{}

func (Resume) prepare(ctx context.Context, s *Session, o *Options) (*Change, error) {
	limited, cancel := s.Timeout.WithDeadline(ctx)
	defer cancel()
	stored, err := s.Overrides(limited)
	if err != nil {
		return nil, err
	}
	if err := s.Suspend(limited, admin.Change{Reason: o.Reason, ValidateOnly: true}, false); err != nil {
		return nil, err
	}
	c, err := s.previewPlan(ctx, o, stored, 0, func(state *State) *Change { return suspensionChange(state, resumes) })
	if err != nil {
		return nil, err
	}
	limited, cancel = context.WithTimeout(ctx, PreviewTimeout)
	defer cancel()
	s.checkThrottling(limited, c)
	c.write = func(ctx context.Context) error {
		return s.resume(ctx, admin.Change{By: s.OperatorName(stored.User), Reason: o.Reason, Seen: stored.Seen})
	}
	return c, nil
}

// resume ends the suspension. It returns a ConflictError if any change was written after the plan was computed,
// because resuming could then enable an override that the plan did not show. Change IDs and c.Seen are both
// offsets in the overrides topic.
func (s *Session) resume(ctx context.Context, c admin.Change) error {
	events, err := s.History(ctx)
	if err != nil {
		return err
	}
	if c.Seen > 0 && len(events) > 0 && events[0].ID >= c.Seen {
		return &cfgerrors.ConflictError{Entity: "this cluster", Key: "an override", Change: events[0].ID, By: events[0].By}
	}
	return s.Suspend(ctx, c, false)
}

// suspensionChange shows a suspension as the removal of every override, and a resumption as their addition.
// The change is empty if the cluster is already in the requested state.
func suspensionChange(state *State, goal suspensionGoal) *Change {
	changesState := state.Header.Suspended != (goal == suspends)
	var changed []dynconfig.Override
	if changesState {
		changed = slices.Clone(state.All)
	}
	for i := range changed {
		o := &changed[i]
		o.Before = dynconfig.Setting{}
		if goal == suspends {
			o.Before, o.Setting = o.Setting, o.Before
		}
	}
	c := New(state, changed)
	c.WritesHeader, c.goal, c.named = changesState, goal, (*fleet.Scope).Rollouts
	return c
}
