package admin

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// AlterPolicy enforces an organization's rules for changes such as those of [Client.AlterOverrides]
// and [Client.AlterConfigs] (KIP-133). It applies only to a Client created with [CheckAlterations]. To
// enforce rules for everyone, set alter.config.policy.class.name on the brokers.
type AlterPolicy interface {
	// Validate returns an error to refuse a change. It may be called concurrently.
	Validate(ctx context.Context, r PolicyRequest) error
}

// PolicyRequest describes a change to one resource, or to the overrides of one entity.
type PolicyRequest struct {
	Resource     Resource         // zero for overrides
	Entity       dynconfig.Entity // zero for a resource
	Ops          []kadm.AlterConfig
	ValidateOnly bool
}

// CheckAlterations sets an [AlterPolicy] that validates each change before it is sent. The default is no
// policy. A refused change fails with a *cfgerrors.PolicyViolationError, and the other changes in
// the call proceed, except in [Client.SetOverrides].
func CheckAlterations(p AlterPolicy) Option { return func(o *options) { o.policy = p } }

// checkPolicy returns an error if the AlterPolicy refuses the request.
func (a *Client) checkPolicy(ctx context.Context, r PolicyRequest) error {
	if a.opts.policy == nil {
		return nil
	}
	err := a.opts.policy.Validate(ctx, r)
	if err == nil || ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return err
	}
	var secrets []string
	if r.Resource != (Resource{}) { // only the values of resources are redacted, not those of overrides
		secrets = valuesOf(r.Ops)
	}
	return cfgerrors.Refused(kerr.PolicyViolation.Code, err.Error(), secrets...)
}

// checkOverridesPolicy is checkPolicy for the changed overrides of one entity.
func (a *Client) checkOverridesPolicy(ctx context.Context, c Change, overrides []dynconfig.Override) error {
	if a.opts.policy == nil || len(overrides) == 0 {
		return nil
	}
	var ops []kadm.AlterConfig
	for _, o := range netChanges(slices.Clone(overrides)) {
		op := kadm.AlterConfig{Name: o.Key, Value: o.Standing}
		if o.Trial != nil {
			op.Value = o.Trial.Value
		}
		if op.Value == nil {
			op.Op = kadm.DeleteConfig
		}
		ops = append(ops, op)
	}
	return a.checkPolicy(ctx, PolicyRequest{Entity: overrides[0].Entity, Ops: ops, ValidateOnly: c.ValidateOnly})
}

// valuesOf returns the values in ops, so that they can be redacted from errors.
func valuesOf(ops []kadm.AlterConfig) []string {
	var out []string
	for _, op := range ops {
		if op.Value != nil {
			out = append(out, *op.Value)
		}
	}
	return out
}
