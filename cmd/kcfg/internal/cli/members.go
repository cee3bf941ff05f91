package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// countMembers asks the brokers for the size of each affected group, and adds the members that do not report
// to the plan.
func (p *planView) countMembers(ctx context.Context, s session, state *clusterState) error {
	if state.clients == nil {
		return errNoReportsTopic
	}
	groups := make(map[string]bool)
	for _, c := range p.Clients {
		groups[c.Group] = true
	}
	delete(groups, "")
	members, err := s.groupSizes(ctx, slices.Sorted(maps.Keys(groups)))
	for i := range p.Groups {
		p.Groups[i].Members = max(p.Groups[i].Members, members[p.Groups[i].Name])
	}
	for _, c := range state.clients {
		members[c.Group]--
	}
	for _, n := range members {
		p.UnreportedMembers += max(0, n)
	}
	return err
}

// groupSizes returns the number of members of each group, for both classic and KIP-848 groups.
func (s session) groupSizes(ctx context.Context, groups []string) (map[string]int, error) {
	members := make(map[string]int)
	if len(groups) == 0 {
		return members, nil
	}
	classic, err := s.kafka.DescribeGroups(ctx, groups...)
	var retry []string
	for _, g := range classic {
		members[g.Group] = len(g.Members)
		if len(g.Members) == 0 && (g.Err == nil || errors.Is(g.Err, kerr.GroupIDNotFound)) {
			retry = append(retry, g.Group) // the group may use the KIP-848 protocol
		} else {
			err = cmp.Or(err, g.Err)
		}
	}
	if retry != nil && err == nil {
		described, describeErr := s.kafka.DescribeConsumerGroups(ctx, retry...)
		// Any other error means that the brokers are too old to have KIP-848 groups.
		if cfgerrors.Retriable(describeErr) || ctx.Err() != nil {
			err = describeErr
		}
		for _, g := range described {
			members[g.Group] = len(g.Members)
		}
	}
	if isNotAuthorized(err) {
		err = fmt.Errorf("the Describe ACL on the groups is required: %w", err)
	}
	return members, err
}
