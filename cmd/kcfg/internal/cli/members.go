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

// countMembers counts all members of the groups that the plan concerns, reporting or not.
func (p *planView) countMembers(ctx context.Context, s session, f *cluster) error {
	if f.clients == nil {
		return errUnwatched
	}
	groups := make(map[string]bool)
	for _, c := range p.Clients {
		groups[c.Group] = true
	}
	delete(groups, "")
	members, err := s.members(ctx, slices.Sorted(maps.Keys(groups)))
	for i := range p.Groups {
		p.Groups[i].Members = max(p.Groups[i].Members, members[p.Groups[i].Name])
	}
	for _, c := range f.clients {
		members[c.Group]--
	}
	for _, n := range members {
		p.UnreportedMembers += max(0, n)
	}
	return err
}

// members returns how many members groups have.
func (s session) members(ctx context.Context, groups []string) (map[string]int, error) {
	members := make(map[string]int)
	if len(groups) == 0 {
		return members, nil
	}
	classic, err := s.kafka.DescribeGroups(ctx, groups...)
	var others []string
	for _, g := range classic {
		if members[g.Group] = len(g.Members); len(g.Members) == 0 && (g.Err == nil || errors.Is(g.Err, kerr.GroupIDNotFound)) {
			others = append(others, g.Group) // it may be one of KIP-848
		} else {
			err = cmp.Or(err, g.Err)
		}
	}
	if others != nil && err == nil {
		described, failed := s.kafka.DescribeConsumerGroups(ctx, others...)
		if cfgerrors.Retriable(failed) || ctx.Err() != nil { // else the brokers are too old to have such groups
			err = failed
		}
		for _, g := range described {
			members[g.Group] = len(g.Members)
		}
	}
	if notAuthorized(err) {
		err = fmt.Errorf("the Describe ACL on the groups is required: %w", err)
	}
	return members, err
}
