package admin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// AlterPolicy holds an organisation's rules for what operators may alter (KIP-133). It
// binds the Client that has it; alter.config.policy.class.name of the brokers binds
// everyone.
type AlterPolicy interface {
	// Validate returns why a change is refused, and nil if it is allowed. It may be called
	// from several goroutines.
	Validate(ctx context.Context, r PolicyRequest) error
}

// PolicyRequest is a change of one resource, or of the overrides of one entity.
type PolicyRequest struct {
	Resource     Resource         // zero for overrides
	Entity       dynconfig.Entity // zero for a resource
	Ops          []kadm.AlterConfig
	ValidateOnly bool
}

// CheckAlterations sets a policy that every change of a Client must pass before it is
// sent, overriding the default of none. A refused change has a
// *cfgerrors.PolicyViolationError, and the others of the call are made.
func CheckAlterations(p AlterPolicy) Option { return func(o *options) { o.policy = p } }

// allowed asks the policy.
func (a *Client) allowed(ctx context.Context, r PolicyRequest) error {
	if a.o.policy == nil {
		return nil
	}
	err := a.o.policy.Validate(ctx, r)
	if err == nil || ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return err
	}
	var secrets []string
	if r.Resource != (Resource{}) { // values of overrides may be shown
		secrets = valuesOf(r.Ops)
	}
	return cfgerrors.Refused(kerr.PolicyViolation.Code, err.Error(), secrets...)
}

// valuesOf returns the values that errors must not show.
func valuesOf(ops []kadm.AlterConfig) []string {
	var out []string
	for _, op := range ops {
		if op.Value != nil {
			out = append(out, *op.Value)
		}
	}
	return out
}
