package groups

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
)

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

// addLags sets the lag of each group whose offsets can be read.
func addLags(ctx context.Context, kafka *kadm.Client, all []fleet.ConsumerGroup, namesByType map[string][]string) error {
	lags, err := consumerLags(ctx, kafka, slices.Concat(namesByType[classic], namesByType[consumer], namesByType[streams]))
	if names := namesByType[share]; len(names) > 0 {
		offsets, shareErr := kafka.DescribeShareGroupOffsets(ctx, names...)
		err = cmp.Or(err, shareErr)
		for name, o := range offsets {
			o.Offsets.Each(func(o kadm.ShareOffset) { lags.add(name, o.Lag, o.Err == nil && o.Lag >= 0) })
		}
	}
	for i := range all {
		if lag, ok := lags[all[i].Name]; ok {
			all[i].Lag = lag
		}
	}
	return err
}
