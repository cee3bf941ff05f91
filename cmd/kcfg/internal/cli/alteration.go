package cli

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/admin"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// alterOverridesAndQuotas writes the overrides and then the quotas, or only validates them if c.ValidateOnly
// is set. A failure of one API does not stop the other. The exception is a conflict with another operator:
// the quotas are then left alone, because the change has to be planned again.
func (alt *alteration) alterOverridesAndQuotas(ctx context.Context, s session, c admin.Change, overrides []admin.Alteration) ([]admin.Altered, error) {
	out, err := s.AlterOverrides(ctx, c, overrides...)
	if _, conflict := errors.AsType[*cfgerrors.ConflictError](err); conflict || len(alt.brokerSide) == 0 {
		return out, err
	}
	quotaErr := alt.alterBrokerSide(ctx, s, c.ValidateOnly)
	if (err == nil) != (quotaErr == nil) && !c.ValidateOnly {
		return out, partialError{errors.Join(err, quotaErr)}
	}
	return out, errors.Join(err, quotaErr)
}

// alterBrokerSide changes the quotas of a user, client ID or IP address, or the configs of a resource.
func (alt *alteration) alterBrokerSide(ctx context.Context, s session, validateOnly bool) error {
	if alt.entity.isQuotaEntity() {
		return s.alterQuotas(ctx, alt.entity, alt.brokerSide, validateOnly)
	}
	request := admin.ConfigAlteration{Resource: alt.entity.resource()}
	for _, c := range alt.brokerSide {
		op := kadm.AlterConfig{Op: kadm.SetConfig, Name: c.Key, Value: c.Value}
		if c.Value == nil {
			op.Op = kadm.DeleteConfig
		}
		request.Ops = append(request.Ops, op)
	}
	_, err := s.AlterConfigs(ctx, validateOnly, request)
	return err
}
