package cli

import (
	"context"
)

// addQuotaWarnings adds the affected users that have a quota to the plan. It reads the quotas only if the
// plan shortens a session timeout, because throttling can then evict a consumer from its group.
func (p *planView) addQuotaWarnings(ctx context.Context, s session) error {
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
