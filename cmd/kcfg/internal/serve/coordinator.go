package serve

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
)

// describeGroups returns the groups of the cluster. With an error it returns those that could be
// described.
func describeGroups(ctx context.Context, cl *kgo.Client) ([]fleet.ConsumerGroup, error) {
	kafka := kadm.NewClient(cl)
	listed, err := kafka.ListGroups(ctx)
	errs := []error{err}
	names := make(map[string][]string)
	for _, g := range listed {
		t := strings.ToLower(cmp.Or(g.GroupType, "classic")) // brokers before 3.8 have no types
		names[t] = append(names[t], g.Group)
	}
	var all []fleet.ConsumerGroup
	add := func(g fleet.ConsumerGroup, err error) {
		if errs = append(errs, err); err == nil {
			all = append(all, g)
		}
	}
	if some := names["classic"]; len(some) > 0 {
		described, err := kafka.DescribeGroups(ctx, some...)
		errs = append(errs, err)
		for _, d := range described {
			g := fleet.ConsumerGroup{Name: d.Group, Type: "classic", State: d.State, Assignor: d.Protocol, Lag: -1}
			for _, m := range d.Members {
				g.Described = append(g.Described, fleet.GroupMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost})
			}
			add(g, d.Err)
		}
	}
	if some := names["consumer"]; len(some) > 0 {
		described, err := kafka.DescribeConsumerGroups(ctx, some...)
		errs = append(errs, err)
		for _, d := range described {
			g := fleet.ConsumerGroup{Name: d.Group, Type: "consumer", State: d.State, Assignor: d.AssignorName, Lag: -1}
			for _, m := range d.Members {
				g.Described = append(g.Described, fleet.GroupMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost})
			}
			add(g, d.Err)
		}
	}
	for _, name := range names["streams"] {
		add(describeStreams(ctx, cl, name))
	}
	lags, err := consumerLags(ctx, kafka, slices.Concat(names["classic"], names["consumer"], names["streams"]))
	errs = append(errs, err)
	if some := names["share"]; len(some) > 0 {
		described, err := kafka.DescribeShareGroups(ctx, some...)
		errs = append(errs, err)
		for _, d := range described {
			g := fleet.ConsumerGroup{Name: d.GroupID, Type: "share", State: d.GroupState, Assignor: d.Assignor, Lag: -1}
			for _, m := range d.Members {
				g.Described = append(g.Described, fleet.GroupMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost})
			}
			add(g, d.Err)
		}
		offsets, err := kafka.DescribeShareGroupOffsets(ctx, some...)
		errs = append(errs, err)
		for name, o := range offsets {
			o.Offsets.Each(func(o kadm.ShareOffset) { lags.add(name, o.Lag, o.Err == nil && o.Lag >= 0) })
		}
	}
	for i := range all {
		if lag, ok := lags[all[i].Name]; ok {
			all[i].Lag = lag
		}
	}
	slices.SortFunc(all, func(a, b fleet.ConsumerGroup) int { return strings.Compare(a.Name, b.Name) })
	return all, cmp.Or(errs...) // often all are the same
}

// describeStreams describes a group of KIP-1071, which kadm does not know.
func describeStreams(ctx context.Context, cl *kgo.Client, name string) (fleet.ConsumerGroup, error) {
	g := fleet.ConsumerGroup{Name: name, Type: "streams", Lag: -1}
	coordinator := kadm.NewClient(cl).FindGroupCoordinators(ctx, name)[name]
	if coordinator.Err != nil {
		return g, coordinator.Err
	}
	req := kmsg.StreamsGroupDescribeRequest{Groups: []string{name}}
	resp, err := req.RequestWith(ctx, cl.Broker(int(coordinator.NodeID)))
	if err != nil {
		return g, err
	}
	for _, d := range resp.Groups {
		g.State, err = d.State, kerr.ErrorForCode(d.ErrorCode)
		for _, m := range d.Members {
			g.Described = append(g.Described, fleet.GroupMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost})
		}
	}
	return g, err
}

// groupLags are by the name of the group. One partition whose lag is not known makes it -1.
type groupLags map[string]int64

func (l groupLags) add(group string, lag int64, known bool) {
	if !known {
		l[group] = -1
	} else if l[group] >= 0 {
		l[group] += max(0, lag)
	}
}

// consumerLags returns how many records groups are behind, over the partitions that they have
// committed.
func consumerLags(ctx context.Context, kafka *kadm.Client, groups []string) (groupLags, error) {
	lags := make(groupLags)
	committed := kafka.FetchManyOffsets(ctx, groups...)
	topics := committed.CommittedPartitions().Topics()
	if len(topics) == 0 {
		return lags, nil
	}
	ends, err := kafka.ListEndOffsets(ctx, topics...)
	for name, g := range committed {
		g.Fetched.Each(func(o kadm.OffsetResponse) {
			end, ok := ends.Lookup(o.Topic, o.Partition)
			lags.add(name, end.Offset-o.At, ok && end.Err == nil && o.Err == nil && o.At >= 0)
		})
	}
	return lags, err
}
