package groups

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
)

// result is a coordinator's response for one group.
type result struct {
	group fleet.ConsumerGroup
	err   error
}

// describe describes groups of one type.
func describe(ctx context.Context, cl *kgo.Client, groupType string, names []string) (results []result, err error) {
	if len(names) == 0 { // kadm would describe all groups
		return nil, nil
	}
	switch kafka := kadm.NewClient(cl); groupType {
	case classic:
		results, err = describeClassic(ctx, kafka, names)
	case consumer:
		results, err = describeConsumer(ctx, kafka, names)
	case share:
		results, err = describeShare(ctx, kafka, names)
	case streams:
		for _, name := range names {
			results = append(results, describeStreams(ctx, cl, name))
		}
	}
	for i := range results {
		results[i].group.Type = groupType
		results[i].group.Lag = -1
	}
	return results, err
}

func describeClassic(ctx context.Context, kafka *kadm.Client, names []string) (results []result, err error) {
	described, err := kafka.DescribeGroups(ctx, names...)
	for _, d := range described {
		g := fleet.ConsumerGroup{Name: d.Group, State: d.State, Assignor: d.Protocol}
		for _, m := range d.Members {
			g.Described = append(g.Described, fleet.GroupMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost})
		}
		results = append(results, result{g, d.Err})
	}
	return results, err
}

func describeConsumer(ctx context.Context, kafka *kadm.Client, names []string) (results []result, err error) {
	described, err := kafka.DescribeConsumerGroups(ctx, names...)
	for _, d := range described {
		g := fleet.ConsumerGroup{Name: d.Group, State: d.State, Assignor: d.AssignorName}
		for _, m := range d.Members {
			g.Described = append(g.Described, fleet.GroupMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost})
		}
		results = append(results, result{g, d.Err})
	}
	return results, err
}

func describeShare(ctx context.Context, kafka *kadm.Client, names []string) (results []result, err error) {
	described, err := kafka.DescribeShareGroups(ctx, names...)
	for _, d := range described {
		g := fleet.ConsumerGroup{Name: d.GroupID, State: d.GroupState, Assignor: d.Assignor}
		for _, m := range d.Members {
			g.Described = append(g.Described, fleet.GroupMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost})
		}
		results = append(results, result{g, d.Err})
	}
	return results, err
}

// describeStreams describes a Streams group, which kadm does not support.
func describeStreams(ctx context.Context, cl *kgo.Client, name string) result {
	g := fleet.ConsumerGroup{Name: name}
	coordinator := kadm.NewClient(cl).FindGroupCoordinators(ctx, name)[name]
	if coordinator.Err != nil {
		return result{g, coordinator.Err}
	}
	req := kmsg.StreamsGroupDescribeRequest{Groups: []string{name}}
	resp, err := req.RequestWith(ctx, cl.Broker(int(coordinator.NodeID)))
	if err != nil {
		return result{g, err}
	}
	for _, d := range resp.Groups {
		g.State = d.State
		err = kerr.ErrorForCode(d.ErrorCode)
		for _, m := range d.Members {
			g.Described = append(g.Described, fleet.GroupMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost})
		}
	}
	return result{g, err}
}
