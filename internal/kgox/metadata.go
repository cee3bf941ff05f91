package kgox

import (
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// KnownBrokers returns the cluster ID and the brokers that a client has discovered, if any. It sends
// no request.
func KnownBrokers(cl *kgo.Client) (cluster string, brokers []kmsg.MetadataResponseBroker) {
	if len(cl.DiscoveredBrokers()) == 0 {
		return "", nil
	}
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // no topics; nil would ask for all topics
	// With a canceled context, kgo can only answer from its cache.
	resp, err := cl.RequestCachedMetadata(canceledContext(), req, 0)
	if err != nil {
		return "", nil
	}
	if resp.ClusterID != nil {
		cluster = *resp.ClusterID
	}
	return cluster, resp.Brokers
}
