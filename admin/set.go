package admin

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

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
	normal, err := normalOverrides(overrides)
	if err != nil { // needs no request
		return nil, err
	}
	return a.write(ctx, a.newOperator(), c, SetEdit(normal...))
}

// SetEdit returns the edit of [Client.SetOverrides].
func SetEdit(overrides ...dynconfig.Override) Edit {
	normal, invalid := normalOverrides(overrides)
	return Edit{operation: setOperation, next: func(l control.OverridesLog, now time.Time, check entityCheck) ([]Altered, error) {
		resolved, err := resolveOverrides(normal, newOverrideIndex(overridesOf(l, now).All), check)
		return groupByEntity(resolved), cmp.Or(invalid, err)
	}}
}

// normalOverrides validates the settings of overrides, and returns a copy in the form that is stored.
func normalOverrides(overrides []dynconfig.Override) ([]dynconfig.Override, error) {
	overrides = slices.Clone(overrides)
	for i, o := range overrides {
		setting, err := o.Normal(o.Key)
		if err != nil {
			return nil, errtext.Errorf("set %s: %w", o.Entity, cfgerrors.Refused(kerr.InvalidConfig.Code, err.Error()))
		}
		overrides[i].Setting = setting
		overrides[i].OutsideCanary = false // a changed trial may select other clients; an unchanged one keeps its mark
	}
	return overrides, nil
}

// resolveOverrides normalizes and checks the entities of overrides. A stored override keeps its
// exact name if the caller removes it, or passes it back as Client.Overrides returned it.
func resolveOverrides(overrides []dynconfig.Override, stored overrideIndex, check entityCheck) (resolved []dynconfig.Override, err error) {
	seen := make(map[dynconfig.Target]bool)
	for _, o := range overrides {
		current := stored.find(o.Entity, o.Key)
		isNew := current.Setting == dynconfig.Setting{}
		setsValue := o.Setting != dynconfig.Setting{} && !reflect.DeepEqual(o, current)
		if isNew || setsValue {
			o.Entity, err = normalizeEntity(o.Entity)
		}
		if err == nil {
			err = check(o.Entity)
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
