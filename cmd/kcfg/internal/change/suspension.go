package change

import (
	"context"
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// Suspension disables all overrides, or enables them again.
type Suspension struct{ Suspended bool }

// writesBeforePlan reports whether the request is a suspension whose approval does not depend on the plan. It is then
// written first, because reading reports can exhaust the operator's quota and delay the write.
func (r Suspension) writesBeforePlan(o *Options) bool {
	return r.Suspended && o.Yes && !o.DryRun && o.MaxClients < 0
}

func (r Suspension) prepare(ctx context.Context, s *Session, o *Options) (*Change, error) {
	limited, cancel := s.Timeout.WithDeadline(ctx)
	defer cancel()
	stored, err := s.Overrides(limited)
	if err != nil {
		return nil, err
	}
	change := admin.Change{By: s.OperatorName(stored.User), Reason: o.Reason, Seen: stored.Seen, ValidateOnly: !r.writesBeforePlan(o)}
	if err := s.Suspend(limited, change, r.Suspended); err != nil {
		return nil, err
	}
	c, err := s.previewPlan(ctx, o, stored, 0, r.change)
	if err != nil {
		return nil, err
	}
	change.ValidateOnly = false
	switch {
	case r.writesBeforePlan(o):
		c.write = func(context.Context) error { return nil }
	case r.Suspended:
		c.write = func(ctx context.Context) error { return s.Suspend(ctx, change, true) }
	default:
		limited, cancel := context.WithTimeout(ctx, PreviewTimeout)
		defer cancel()
		s.checkThrottling(limited, c)
		c.write = func(ctx context.Context) error { return s.resume(ctx, change) }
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

// change shows a suspension as the removal of every override, and a resumption as their addition. It is empty if the
// cluster is already in the requested state.
func (r Suspension) change(state *State) *Change {
	changesState := state.Header.Suspended != r.Suspended
	var changed []dynconfig.Override
	if changesState {
		changed = slices.Clone(state.All)
	}
	for i := range changed {
		o := &changed[i]
		o.Before = dynconfig.Setting{}
		if r.Suspended {
			o.Before, o.Setting = o.Setting, o.Before
		}
	}
	c := New(state, changed)
	c.WritesHeader, c.goal, c.named = changesState, resumes, (*fleet.Scope).Rollouts
	if r.Suspended {
		c.goal = suspends
	}
	return c
}
