package control

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Clock is the brokers' last time plus what has passed since. It ignores jumps of our clock. As
// long as no broker has told the time, it is ours.
type Clock struct {
	mu     sync.Mutex
	broker time.Time
	read   time.Time // by our monotonic clock; zero before the first answer
}

// set takes over a time of the brokers, unless it is zero.
func (c *Clock) set(broker time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !broker.IsZero() {
		c.broker, c.read = broker, time.Now()
	}
}

// passed takes over the time of a record, if a broker set it and the clock is behind it.
func (c *Clock) passed(r *kgo.Record) {
	if appendTime(r).After(c.Now()) {
		c.set(r.Timestamp)
	}
}

// appendTime returns when a broker appended a record, or zero if the producer set the timestamp.
func appendTime(r *kgo.Record) time.Time {
	const logAppendTime = 1
	if r.Attrs.TimestampType() != logAppendTime {
		return time.Time{}
	}
	return r.Timestamp
}

// local converts a time of the brokers to our clock. It returns zero if no broker has told the time.
func (c *Clock) local(broker time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.read.IsZero() {
		return time.Time{}
	}
	return c.read.Add(broker.Sub(c.broker))
}

// Now returns the time.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.read.IsZero() {
		return time.Now()
	}
	return c.broker.Add(time.Since(c.read))
}

// askTime is for readers, which get no time from a Produce. The leader of a KRaft quorum has
// always just caught up with itself, and DescribeQuorum says when. It needs Describe on the cluster.
func (v *Session) askTime(ctx context.Context) (told bool) {
	to, err := v.at(v.found.addr, describeRPC)
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, headerTimeout) // the quorum may have no leader
	defer cancel()
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
	resp, err := req.RequestWith(ctx, to)
	if err != nil || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return false
	}
	quorum := resp.Topics[0].Partitions[0]
	for _, voter := range quorum.CurrentVoters {
		if voter.ReplicaID == quorum.LeaderID && voter.LastCaughtUpTimestamp > 0 {
			v.cfg.Clock.set(time.UnixMilli(voter.LastCaughtUpTimestamp))
			return true
		}
	}
	return false
}
