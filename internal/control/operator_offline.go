package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// MinInSyncKey is the only config whose change erases eligible leader replicas (KIP-966).
const MinInSyncKey = "min.insync.replicas"

// TopicsAtRisk returns the topics that a change of MinInSyncKey can keep offline, among the named topics, or among all
// topics if none is named. A partition without a leader waits for an eligible replica. If the change erases those
// replicas, the partition gets no leader when its brokers return.
//
// denied is true if the user may not describe a named topic. Among all topics, brokers omit such a topic without an
// error. A dead leader also goes unnoticed until it is fenced, but its partition recovers when that broker returns.
func TopicsAtRisk(ctx context.Context, conn kmsg.Requestor, topics ...string) (atRisk []string, denied bool, err error) {
	if enabled, err := hasEligibleLeaders(ctx, conn); err != nil || !enabled {
		return nil, false, err
	}
	req := metadataRequest(topics) // unlike kadm, this bypasses kgo's cache, and never creates a topic
	if len(topics) == 0 {
		req.Topics = nil // all topics
	}
	resp, err := awaitMetadata(ctx, conn, req)
	switch {
	case err != nil:
		return nil, false, fmt.Errorf("Metadata: %w", err)
	case len(resp.Topics) < len(topics):
		return nil, false, errors.New("Metadata: the response omits the topic")
	}
	isOffline := func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 }
	for _, t := range resp.Topics {
		switch t.ErrorCode {
		case 0:
			if slices.ContainsFunc(t.Partitions, isOffline) {
				atRisk = append(atRisk, *cmp.Or(t.Topic, new("")))
			}
		case kerr.UnknownTopicOrPartition.Code, kerr.InvalidTopicException.Code: // the topic does not exist
		case kerr.TopicAuthorizationFailed.Code:
			denied = true
		default:
			return nil, false, fmt.Errorf("Metadata: %w", ResponseError(t.ErrorCode))
		}
	}
	return atRisk, denied, nil
}

// hasEligibleLeaders reports whether the cluster has enabled eligible leader replicas.
func hasEligibleLeaders(ctx context.Context, conn kmsg.Requestor) (bool, error) {
	resp, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, conn) // kgo adds the software name
	if err == nil {
		err = ResponseError(resp.ErrorCode)
	}
	if err != nil {
		return false, fmt.Errorf("ApiVersions: %w", err)
	}
	return slices.ContainsFunc(resp.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == "eligible.leader.replicas.version" && f.MaxVersionLevel > 0
	}), nil
}
