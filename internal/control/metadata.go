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

// topic is the metadata of the reports topic or the overrides topic.
type topic struct {
	name    string
	id      [16]byte // zero on brokers before 2.8
	leaders []string // leader addresses by partition; empty if a partition has no leader
	err     error    // from the Metadata response; the topic then has one partition without a leader
}

// idString formats the topic ID as Kafka's tools do. It returns an empty string if the topic has no ID.
func (t *topic) idString() string {
	if t.id == [16]byte{} {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(t.id[:])
}

// partition returns the nth partition that has a leader, wrapping around. It returns 0 if no partition has a
// leader.
func (t *topic) partition(n uint32) int32 {
	var withLeader []int32
	for i, addr := range t.leaders {
		if addr != "" {
			withLeader = append(withLeader, int32(i))
		}
	}
	if len(withLeader) == 0 {
		return 0
	}
	return withLeader[n%uint32(len(withLeader))]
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

// fetchMetadata returns the cluster ID and one topic per name. A topic is nil if it does not exist or if the
// user may not describe it.
func fetchMetadata(ctx context.Context, conn kmsg.Requestor, names ...string) (cluster string, topics []*topic, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would request all topics
	for _, name := range names {
		rt := kmsg.NewMetadataRequestTopic()
		rt.Topic = &name
		req.Topics = append(req.Topics, rt)
	}
	resp, err := req.RequestWith(ctx, conn)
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
			topics[i].err = topics[i].requestError("Metadata", cfgerrors.FromCode(got.ErrorCode, ""))
			if got.ErrorCode == kerr.InvalidRequest.Code { // concerns the request, not the topic
				return "", nil, topics[i].err
			}
			continue
		}
		t := &topic{name: names[i], id: got.TopicID, leaders: make([]string, len(got.Partitions))}
		if len(t.leaders) == 0 {
			return "", nil, t.requestError("Metadata", errInvalidResponse)
		}
		for _, p := range got.Partitions {
			if p.Partition < 0 || int(p.Partition) >= len(t.leaders) {
				return "", nil, t.requestError("Metadata", errInvalidResponse)
			}
			t.leaders[p.Partition] = addrs[p.Leader]
		}
		topics[i] = t
	}
	return cluster, topics, nil
}
