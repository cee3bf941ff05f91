package change

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/internal/control"
)

// countMembers asks the brokers for the size of each affected group, including share and Streams groups, and counts
// the members that do not report in p.UnreportedMembers.
func (s *Session) countMembers(ctx context.Context, p *Change) error {
	if p.State.Clients == nil {
		return ErrNoReportsTopic
	}
	described, err := s.DescribeGroups(ctx, p.AffectedGroups())
	sizes := make(map[string]int)
	for _, g := range described {
		sizes[g.Name] = len(g.Described)
	}
	for i := range p.Groups {
		p.Groups[i].Members = max(p.Groups[i].Members, sizes[p.Groups[i].Name])
	}
	p.UnreportedMembers = fleet.CountUnreported(described, p.State.Clients)
	return err
}

// checkThrottling notes which affected users have a quota. It reads the quotas only if the plan shortens a session
// timeout, because throttling can then evict a consumer from its group. If that read fails, it only warns.
func (s *Session) checkThrottling(ctx context.Context, c *Change) {
	err := s.Timeout.readDetail(ctx, func(ctx context.Context) error {
		if !c.ShortensSession() {
			return nil
		}
		connect.AskSeedNext(s.Kgo)
		quotas, err := kadm.NewClient(s.Kgo).DescribeClientQuotas(ctx, false, nil)
		if err == nil {
			c.AddQuotas(quotas)
		}
		return err
	})
	if err != nil {
		s.Warn("could not check for quotas, which can evict a consumer with a short session timeout: %v", err)
	}
}

// previewPlan builds a plan from the reports that can be read within PreviewTimeout. It waits up to --timeout
// instead if a check needs all reports: for --max-clients, and for a restore, whose guard would miss a distant cluster's.
//
// An incomplete plan only causes a warning, unless --max-clients is set and no operator will see a prompt.
// lostInterval is the interval that clients keep from a lost header, or 0.
func (s *Session) previewPlan(
	ctx context.Context, o *Options, overrides admin.Overrides, lostInterval time.Duration, build func(*State) *Change,
) (*Change, error) {
	defer s.Timeout.Restart()
	limited, cancel := s.Timeout.WithDeadline(ctx)
	defer cancel()
	if o.MaxClients < 0 && lostInterval == 0 {
		limited, cancel = context.WithTimeout(limited, PreviewTimeout)
		defer cancel()
	}
	began := time.Now()
	reports, err := s.ReportsWithInterval(limited, lostInterval)
	if err != nil && lostInterval > control.DefaultInterval { // old reports may have used up the time for recent ones
		recentCtx, cancel := context.WithTimeout(ctx, PreviewTimeout)
		defer cancel()
		recent, _ := s.Reports(recentCtx)
		reports.Clients = mergeReports(recent.Clients, reports.Clients)
	}
	if err != nil && len(reports.Clients) == 0 {
		reports.Clients = nil
	}
	c := build(s.newState(overrides, reports, err, began))
	c.WarnOfUnmaskedRules(o.Rules, c.State.Now)
	if err == nil {
		err = s.countMembers(limited, c)
	}
	if err != nil && o.MaxClients >= 0 && o.SkipsPrompt() {
		return nil, CountError(err)
	}
	if err != nil {
		s.Warn("some clients are missing from the plan: %v", err)
	}
	return c, nil
}
