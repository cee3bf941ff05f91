package change

import (
	"context"
	"errors"
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// Alter sets and removes overrides.
type Alter struct {
	plan.Request

	// Quotas, if not nil, validates or stores the quotas of the same command. It gets the error of the overrides, and
	// returns the error of the whole change.
	Quotas func(ctx context.Context, s *Session, validateOnly bool, overridesErr error) error
}

func (r *Alter) prepare(ctx context.Context, s *Session, o *Options) (*Change, error) {
	e, err := s.newEditor(ctx, o)
	if err != nil {
		return nil, err
	}
	alterations, whyLarger, err := r.Resolve(&e.state.Cluster)
	if err != nil {
		return nil, err
	}
	edit := admin.AlterEdit(alterations...)
	changed, err := e.preview(ctx, edit)
	quotasCtx, cancel := s.Timeout.WithDeadline(ctx)
	defer cancel()
	if err := r.withQuotas(quotasCtx, s, true, err); err != nil {
		return nil, err
	}
	if len(r.Delete) > 0 {
		history, _ := e.snapshot.History() // the RPCs have none
		if err := r.CheckRemovalTarget(&e.state.Cluster, alterations[0].Entity, history, o.Force); err != nil {
			return nil, err
		}
	}
	c := e.newChange(changed, edit)
	c.missed = r.MissedRemoval(&e.state.Cluster, alterations)
	c.changesQuotas = r.Quotas != nil
	c.named = rolloutsOf(r.namedOverrides(e.state, alterations))
	c.CheckRequest(&e.state.Cluster, &r.Request, alterations, whyLarger)
	c.write = func(ctx context.Context) error {
		if r.Duration > 0 { // the time spent at the prompt must not shorten the trial
			waited := s.Now().Sub(e.state.Now)
			for i := range alterations {
				alterations[i].Until = alterations[i].Until.Add(waited)
			}
		}
		return r.withQuotas(ctx, s, false, e.write(ctx, c, admin.AlterEdit(alterations...)))
	}
	return e.check(ctx, c)
}

// withQuotas calls r.Quotas even if the overrides have failed. The exception is a conflicting or hidden earlier change:
// the quotas are then left alone, because the change has to be planned again.
func (r *Alter) withQuotas(ctx context.Context, s *Session, validateOnly bool, overridesErr error) error {
	_, isConflict := errors.AsType[*cfgerrors.ConflictError](overridesErr)
	if r.Quotas == nil || isConflict || errors.Is(overridesErr, cfgerrors.ErrStale) {
		return overridesErr
	}
	return r.Quotas(ctx, s, validateOnly, overridesErr)
}

// namedOverrides returns the stored overrides of the request's entities and keys.
func (r *Alter) namedOverrides(state *State, alterations []admin.Alteration) (named []dynconfig.Override) {
	keys := r.Keys()
	for _, alt := range alterations {
		for _, key := range keys {
			o := dynconfig.Override{Entity: alt.Entity, Key: key}
			o.Setting = state.Stored(o.Target()).Setting
			if slices.Contains(alt.OutsideCanary, key) {
				// The watch also follows these if the command writes only such trials, so the stored setting can be outdated.
				o.Before, o.OutsideCanary = o.Setting, true
				o.Trial = &dynconfig.Trial{Value: r.Value(key), Percent: alt.Percent}
			}
			named = append(named, o)
		}
	}
	return named
}
