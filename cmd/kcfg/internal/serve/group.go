package serve

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
)

// groupsPage returns the groups that match every word of the search. By default, the groups with the most
// members that do not report come first.
func groupsPage(m *model, r *http.Request) (any, error) {
	words := strings.Fields(strings.ToLower(r.FormValue("q")))
	var found []fleet.ConsumerGroup
	for i := range m.Groups {
		if !slices.ContainsFunc(words, func(word string) bool { return !groupMatches(&m.Groups[i], word) }) {
			found = append(found, m.Groups[i])
		}
	}
	slices.SortStableFunc(found, func(a, b fleet.ConsumerGroup) int {
		switch r.FormValue("sort") {
		case "name":
			return 0
		case "lag":
			return cmp.Compare(b.Lag, a.Lag)
		}
		return mostUnreportedFirst(a, b)
	})
	return paginate(r, found), nil
}

func mostUnreportedFirst(a, b fleet.ConsumerGroup) int {
	return b.Members - b.Reporting - a.Members + a.Reporting
}

func groupMatches(g *fleet.ConsumerGroup, word string) bool {
	return strings.Contains(strings.ToLower(g.Name), word) || slices.ContainsFunc(g.Described, func(m fleet.GroupMember) bool {
		return strings.Contains(strings.ToLower(m.ClientID), word) || strings.Contains(m.Host, word)
	})
}

// describeGroups returns the cluster's groups of consumers, sorted by name. If a request fails, it returns the
// first error together with the groups that it could describe.
func describeGroups(ctx context.Context, cl *kgo.Client) ([]fleet.ConsumerGroup, error) {
	kafka := kadm.NewClient(cl)
	listed, err := kafka.ListGroups(ctx)
	errs := []error{err}
	names := make(map[string][]string)
	for _, g := range listed {
		t := strings.ToLower(cmp.Or(g.GroupType, "classic")) // brokers before 3.8 have no types
		// Connect and Schema Registry use classic groups to coordinate workers, which are not consumers. A group
		// that only stores offsets has no protocol type.
		if t == "classic" && g.ProtocolType != "" && g.ProtocolType != "consumer" {
			continue
		}
		names[t] = append(names[t], g.Group)
	}
	var all []fleet.ConsumerGroup
	add := func(g fleet.ConsumerGroup, err error) {
		errs = append(errs, err)
		if err == nil {
			all = append(all, g)
		}
	}
	if batch := names["classic"]; len(batch) > 0 {
		described, err := kafka.DescribeGroups(ctx, batch...)
		errs = append(errs, err)
		for _, d := range described {
			g := fleet.ConsumerGroup{Name: d.Group, Type: "classic", State: d.State, Assignor: d.Protocol, Lag: -1}
			for _, m := range d.Members {
				g.Described = append(g.Described, fleet.GroupMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost})
			}
			add(g, d.Err)
		}
	}
	if batch := names["consumer"]; len(batch) > 0 {
		described, err := kafka.DescribeConsumerGroups(ctx, batch...)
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
	if batch := names["share"]; len(batch) > 0 {
		described, err := kafka.DescribeShareGroups(ctx, batch...)
		errs = append(errs, err)
		for _, d := range described {
			g := fleet.ConsumerGroup{Name: d.GroupID, Type: "share", State: d.GroupState, Assignor: d.Assignor, Lag: -1}
			for _, m := range d.Members {
				g.Described = append(g.Described, fleet.GroupMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost})
			}
			add(g, d.Err)
		}
		offsets, err := kafka.DescribeShareGroupOffsets(ctx, batch...)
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
	return all, cmp.Or(errs...) // the errors often share one cause, so return only the first
}

// describeStreams describes a Streams group (KIP-1071), which kadm does not support.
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
		g.State = d.State
		err = kerr.ErrorForCode(d.ErrorCode)
		for _, m := range d.Members {
			g.Described = append(g.Described, fleet.GroupMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost})
		}
	}
	return g, err
}

// groupLags maps a group's name to its total lag. The total is -1 if the lag of any partition is unknown.
type groupLags map[string]int64

func (l groupLags) add(group string, lag int64, known bool) {
	if !known {
		l[group] = -1
	} else if l[group] >= 0 {
		l[group] += max(0, lag)
	}
}

// consumerLags returns each group's lag, summed over the partitions for which it has committed offsets.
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
