package cli

import (
	"context"
)

// findThrottled reads the quotas if they matter for the plan.
func (p *planView) findThrottled(ctx context.Context, s session) error {
	if !p.ShortensSession() {
		return nil
	}
	quotas, err := s.kafka.DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return err
	}
	p.AddQuotas(quotas)
	return nil
}
