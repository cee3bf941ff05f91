package fakebroker

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// noSegmentMsPolicy rejects changes to segment.ms.
type noSegmentMsPolicy struct{}

func (noSegmentMsPolicy) Validate(_ context.Context, a Alteration) error {
	if _, ok := a.Configs["segment.ms"]; ok {
		return errors.New("not segment.ms")
	}
	return nil
}

// alterCase is a resource, the key to alter, and the expected error code.
type alterCase struct {
	typ       kmsg.ConfigResourceType
	name, key string
	code      int16
}

// alterRequests returns the same changes as an AlterConfigs and an IncrementalAlterConfigs request.
func alterRequests(all []alterCase) (legacy *kmsg.AlterConfigsRequest, incremental *kmsg.IncrementalAlterConfigsRequest) {
	legacy = kmsg.NewPtrAlterConfigsRequest()
	incremental = kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, a := range all {
		value := new("3600000")
		legacy.Resources = append(legacy.Resources, kmsg.AlterConfigsRequestResource{
			ResourceType: a.typ, ResourceName: a.name, Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: a.key, Value: value}},
		})
		incremental.Resources = append(incremental.Resources, kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: a.typ, ResourceName: a.name, Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: a.key, Value: value}},
		})
	}
	return legacy, incremental
}

func TestAlterationsAreRefusedResourceByResource(t *testing.T) {
	b := startBroker(t, Alterations(noSegmentMsPolicy{}), Topics(1, "a", "b", "c", "d"))
	const topic, broker = kmsg.ConfigResourceTypeTopic, kmsg.ConfigResourceTypeBroker
	all := []alterCase{
		{topic, "a", "retention.ms", 0},
		{topic, "b", "segment.ms", kerr.PolicyViolation.Code},
		{topic, "none", "retention.ms", kerr.UnknownTopicOrPartition.Code},
		{topic, "c", "retention.ms", kerr.InvalidRequest.Code},
		{topic, "c", "retention.ms", kerr.InvalidRequest.Code},
		{topic, "d", "retention.ms", 0},
		{broker, "0", "broker.id", kerr.InvalidRequest.Code},
	}
	want := make(map[string]int16)
	for _, a := range all {
		want[a.name] = a.code
	}
	legacy, incremental := alterRequests(all)
	conn := b.dial(t, 0)
	for version := range int16(2) {
		got := make(map[string]int16)
		resp := roundTrip[*kmsg.AlterConfigsResponse](conn, withVersion(legacy, version+1))
		for _, r := range resp.Resources {
			got[r.ResourceName] = r.ErrorCode
		}
		assert.Equal(t, want, got)
		assert.Len(t, resp.Resources, len(all))

		clear(got)
		for _, r := range roundTrip[*kmsg.IncrementalAlterConfigsResponse](conn, withVersion(incremental, version)).Resources {
			got[r.ResourceName] = r.ErrorCode
		}
		assert.Equal(t, want, got)
	}
}

func TestClusterACLsCoverEveryResource(t *testing.T) {
	grant := func(op kmsg.ACLOperation, on kmsg.ACLResourceType, name string) kfake.ACL {
		return kfake.ACL{Principal: "User:ANONYMOUS", Operation: op, Resource: on, Name: name}
	}
	const topicDenied, clusterDenied = 29, 31
	for _, tt := range []struct {
		grant kfake.ACL
		codes []int16 // describe topics a and b and the broker, alter topic a
	}{
		{grant(kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeTopic, "a"), []int16{0, topicDenied, clusterDenied, topicDenied}},
		{grant(kmsg.ACLOperationAll, kmsg.ACLResourceTypeTopic, "a"), []int16{0, topicDenied, clusterDenied, 0}},
		{grant(kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeCluster, "kafka-cluster"), []int16{0, 0, 0, topicDenied}},
		{grant(kmsg.ACLOperationAll, kmsg.ACLResourceTypeCluster, "kafka-cluster"), []int16{0, 0, 0, 0}},
		{kfake.ACL{Principal: "User:bob", Operation: kmsg.ACLOperationAll, Resource: kmsg.ACLResourceTypeCluster}, []int16{topicDenied, topicDenied, clusterDenied, topicDenied}},
	} {
		b := startBroker(t, Topics(1, "a", "b"), Grants(tt.grant))
		conn := b.dial(t, 0)
		req := withVersion(kmsg.NewPtrDescribeConfigsRequest(), 4)
		req.Resources = []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "a"},
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "b"},
			{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "0"},
		}
		got := make(map[string]int16)
		for _, r := range roundTrip[*kmsg.DescribeConfigsResponse](conn, req).Resources {
			got[r.ResourceName] = r.ErrorCode
		}
		_, incremental := alterRequests([]alterCase{{kmsg.ConfigResourceTypeTopic, "a", "retention.ms", 0}})
		altered := roundTrip[*kmsg.IncrementalAlterConfigsResponse](conn, incremental).Resources[0].ErrorCode
		codes := []int16{got["a"], got["b"], got["0"], altered}
		assert.Equal(t, tt.codes, codes, "%+v", tt.grant)
	}
}
