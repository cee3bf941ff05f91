package admin

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// SetOverrides replaces the whole Setting of each override, in the form that [Client.Overrides]
// returns. An empty Setting removes the override. If any override is invalid, nothing is written.
// It requires the same permissions as [Client.AlterOverrides].
//
// Change.Reason, if set, replaces each override's Reason. An unchanged value keeps its stored
// reason. To edit that reason, set StandingOrigin or TrialOrigin to an Origin that has only a
// Reason.
//
// An open transaction can cause [cfgerrors.ErrHidden] or [cfgerrors.ErrStale]; see [Change].
func (a *Client) SetOverrides(ctx context.Context, c Change, overrides ...dynconfig.Override) ([]Altered, error) {
	overrides = slices.Clone(overrides)
	for i, o := range overrides {
		setting, err := o.Normal(o.Key)
		if err != nil {
			return nil, errtext.Errorf("set %s: %w", o.Entity, cfgerrors.Refused(kerr.InvalidConfig.Code, err.Error()))
		}
		overrides[i].Setting = setting
		overrides[i].OutsideCanary = false // a changed trial may select other clients; an unchanged one keeps its mark
	}
	return a.writeChange(ctx, c, setOperation, nil, func(l control.OverridesLog) ([]Altered, error) {
		resolved, err := a.resolveOverrides(overrides, newOverrideIndex(overridesOf(l, a.Now()).All))
		return groupByEntity(resolved), err
	})
}

// resolveOverrides normalizes and checks the entities of overrides. A stored override keeps its
// exact name if the caller removes it, or passes it back as Client.Overrides returned it.
func (a *Client) resolveOverrides(overrides []dynconfig.Override, stored overrideIndex) (resolved []dynconfig.Override, err error) {
	seen := make(map[dynconfig.Target]bool)
	for _, o := range overrides {
		current := stored.find(o.Entity, o.Key)
		isNew := current.Setting == dynconfig.Setting{}
		setsValue := o.Setting != dynconfig.Setting{} && !reflect.DeepEqual(o, current)
		if isNew || setsValue {
			o.Entity, err = normalizeEntity(o.Entity)
		}
		if err == nil {
			err = a.checkEntity(o.Entity)
		}
		if err == nil && seen[o.Target()] {
			err = cfgerrors.Refused(kerr.InvalidRequest.Code, o.Key+" is named twice")
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", o.Entity, err)
		}
		seen[o.Target()] = true
		resolved = append(resolved, o)
	}
	return resolved, nil
}

// groupByEntity groups overrides by entity, in order of first appearance.
func groupByEntity(all []dynconfig.Override) (out []Altered) {
	indexes := make(map[dynconfig.Entity]int)
	for _, o := range all {
		i, known := indexes[o.Entity]
		if !known {
			i = len(out)
			indexes[o.Entity] = i
			out = append(out, Altered{Entity: o.Entity})
		}
		out[i].Overrides = append(out[i].Overrides, o)
	}
	return out
}
