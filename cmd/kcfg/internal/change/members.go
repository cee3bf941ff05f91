package change

import (
	"context"
	"slices"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/probe"
)

// WarnOfUnreportedMembers says how many members of each group are missing from clients, which has all that report. A
// user may list reports without being allowed to describe groups, so a failure is mentioned only if no member reports.
func (s *Session) WarnOfUnreportedMembers(ctx context.Context, groups []string, clients []*fleet.Client) {
	if len(groups) == 0 {
		return
	}
	err := s.Timeout.readDetail(ctx, func(ctx context.Context) error {
		described, err := probe.DescribeGroups(ctx, s.Kgo, slices.Clone(groups))
		for _, g := range fleet.Cover(described, clients) {
			if missing := g.Members - g.Reporting; missing > 0 {
				s.Warn(`group %s has %s without a report, out of %d; a client reports only if its application uses kcfg and has the ACLs from "kcfg acls"`,
					output.Quote(g.Name), output.Plural(missing, "member"), g.Members)
			}
		}
		return err
	})
	if err != nil && !slices.ContainsFunc(clients, func(c *fleet.Client) bool { return slices.Contains(groups, c.Group) }) {
		s.Warn("the group may have members that do not report: %v", err)
	}
}
