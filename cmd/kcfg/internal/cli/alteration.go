package cli

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/admin"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// apply makes the changes, or has them checked. One API that fails does not stop the other.
func (j *alteration) apply(ctx context.Context, s session, c admin.Change, overrides []admin.Alteration) ([]admin.Altered, error) {
	out, err := s.AlterOverrides(ctx, c, overrides...)
	if _, again := errors.AsType[*cfgerrors.ConflictError](err); again || len(j.own) == 0 {
		return out, err
	}
	ownErr := j.applyOwn(ctx, s, c.ValidateOnly)
	if (err == nil) != (ownErr == nil) && !c.ValidateOnly {
		return out, partlyError{errors.Join(err, ownErr)}
	}
	return out, errors.Join(err, ownErr)
}

// applyOwn alters quotas, or what a resource is configured with.
func (j *alteration) applyOwn(ctx context.Context, s session, validateOnly bool) error {
	if j.target.ofClients() {
		return s.alterQuotas(ctx, j.target, j.own, validateOnly)
	}
	one := admin.ConfigAlteration{Resource: j.target.resource()}
	for _, c := range j.own {
		op := kadm.AlterConfig{Op: kadm.SetConfig, Name: c.Key, Value: c.Value}
		if c.Value == nil {
			op.Op = kadm.DeleteConfig
		}
		one.Ops = append(one.Ops, op)
	}
	_, err := s.AlterConfigs(ctx, validateOnly, one)
	return err
}
