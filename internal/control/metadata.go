package control

import (
	"context"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// topic is one of ours as the cluster has it.
type topic struct {
	name    string
	id      [16]byte // zero on brokers before 2.8
	leaders []string // their addresses by partition, empty for none
	err     error    // from the Metadata response; the topic then has one partition without a leader
}

// idText returns the id as Kafka's tools write it, empty for none.
func (t *topic) idText() string {
	if t.id == [16]byte{} {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(t.id[:])
}

// partition returns the nth of those that have a leader, counting round and round.
func (t *topic) partition(n uint32) int32 {
	var led []int32
	for i, addr := range t.leaders {
		if addr != "" {
			led = append(led, int32(i))
		}
	}
	if len(led) == 0 {
		return 0
	}
	return led[n%uint32(len(led))]
}

// stepsToOtherLeader returns what to add to n so that partition selects another broker. It
// returns 1 if a single broker leads all partitions.
func (t *topic) stepsToOtherLeader(n uint32) uint32 {
	leader := t.leaders[t.partition(n)]
	for steps := range uint32(len(t.leaders)) {
		if t.leaders[t.partition(n+steps)] != leader {
			return steps
		}
	}
	return 1
}

// ask asks for topics. Those that do not exist, or that the client may not see, are
// nil.
func ask(ctx context.Context, to kmsg.Requestor, names ...string) (cluster string, topics []*topic, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil is for all
	for _, name := range names {
		rt := kmsg.NewMetadataRequestTopic()
		rt.Topic = &name
		req.Topics = append(req.Topics, rt)
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return "", nil, fmt.Errorf("Metadata: %w", err)
	}
	if resp.ClusterID != nil {
		cluster = *resp.ClusterID
	}
	addrs := make(map[int32]string)
	for _, b := range resp.Brokers {
		addrs[b.NodeID] = address(b.Host, b.Port)
	}
	topics = make([]*topic, len(names))
	for _, got := range resp.Topics {
		i := -1
		if got.Topic != nil {
			i = slices.Index(names, *got.Topic)
		}
		switch {
		case i < 0 || got.ErrorCode == kerr.UnknownTopicOrPartition.Code || got.ErrorCode == kerr.TopicAuthorizationFailed.Code:
			continue
		case got.ErrorCode != 0:
			topics[i] = &topic{name: names[i], leaders: []string{""}}
			topics[i].err = topics[i].failed("Metadata", cfgerrors.FromCode(got.ErrorCode, ""))
			if got.ErrorCode == kerr.InvalidRequest.Code { // concerns the request, not the topic
				return "", nil, topics[i].err
			}
			continue
		}
		t := &topic{name: names[i], id: got.TopicID, leaders: make([]string, len(got.Partitions))}
		if len(t.leaders) == 0 {
			return "", nil, t.failed("Metadata", errBadAnswer)
		}
		for _, p := range got.Partitions {
			if p.Partition < 0 || int(p.Partition) >= len(t.leaders) {
				return "", nil, t.failed("Metadata", errBadAnswer)
			}
			t.leaders[p.Partition] = addrs[p.Leader]
		}
		topics[i] = t
	}
	return cluster, topics, nil
}
