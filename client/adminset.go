package client

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
)

// SetOverrides gives overrides their whole Setting, as Overrides returned it; an empty one removes
// the override. Each keeps its Reason unless the Change has one. If one is invalid, none is set.
// It needs the rights of AlterOverrides.
func (a *Admin) SetOverrides(ctx context.Context, c Change, overrides ...dynconfig.Override) ([]Altered, error) {
	overrides = slices.Clone(overrides)
	seen := make(map[dynconfig.Target]bool)
	for i := range overrides {
		o := &overrides[i]
		var err error
		if o.Setting, err = o.Normal(o.Key); err != nil {
			err = cfgerrors.Refused(kerr.InvalidConfig.Code, err.Error())
		} else if seen[o.Target()] {
			err = cfgerrors.Refused(kerr.InvalidRequest.Code, o.Key+" is named twice")
		}
		if err := errors.Join(err, a.checkEntity(o.Entity)); err != nil {
			return nil, fmt.Errorf("client: set %s: %w", o.Entity, err)
		}
		seen[o.Target()] = true
	}
	return a.change(ctx, c, "set", nil, func(control.Log) ([]Altered, error) { return byEntity(overrides), nil })
}

func byEntity(all []dynconfig.Override) (out []Altered) {
	for _, o := range all {
		i := slices.IndexFunc(out, func(one Altered) bool { return one.Entity == o.Entity })
		if i < 0 {
			i, out = len(out), append(out, Altered{Entity: o.Entity})
		}
		out[i].Overrides = append(out[i].Overrides, o)
	}
	return out
}
