package fakebroker

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/wire"
)

func TestKafkasRequestsWithALongNameAreRefused(t *testing.T) {
	b := startBroker(t, IdentifierLimits())
	conn := b.dial(t, 0)
	const invalidRequest = 42
	for name, tt := range map[string]struct {
		longest int
		request func(name string) kmsg.Request
		code    func(kmsg.Response) int16
		want    int16
	}{
		"group": {249, func(s string) kmsg.Request {
			r := withVersion(kmsg.NewPtrHeartbeatRequest(), 4)
			r.Group = s
			return r
		}, func(r kmsg.Response) int16 { return r.(*kmsg.HeartbeatResponse).ErrorCode }, invalidRequest},
		"instance": {249, func(s string) kmsg.Request {
			r := withVersion(kmsg.NewPtrLeaveGroupRequest(), 5)
			r.Members = []kmsg.LeaveGroupRequestMember{{MemberID: strings.Repeat("m", 99), InstanceID: &s}}
			return r
		}, func(r kmsg.Response) int16 { return r.(*kmsg.LeaveGroupResponse).ErrorCode }, invalidRequest},
		"member": {36, func(s string) kmsg.Request {
			r := withVersion(kmsg.NewPtrConsumerGroupHeartbeatRequest(), 1)
			r.Group = "g"
			r.MemberID = s
			r.MemberEpoch = -1
			return r
		}, func(r kmsg.Response) int16 { return r.(*kmsg.ConsumerGroupHeartbeatResponse).ErrorCode }, invalidRequest},
		"topic": {249, func(s string) kmsg.Request {
			r := withVersion(kmsg.NewPtrProduceRequest(), 11)
			r.Acks = -1
			r.Topics = []kmsg.ProduceRequestTopic{{Topic: s, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: 7}}}}
			return r
		}, func(r kmsg.Response) int16 {
			p := r.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
			assert.EqualValues(t, 7, p.Partition)
			return p.ErrorCode
		}, invalidRequest},
		"offset metadata": {4096, func(s string) kmsg.Request {
			r := withVersion(kmsg.NewPtrOffsetCommitRequest(), 8)
			r.Group = "g"
			r.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Metadata: &s}}}}
			return r
		}, func(r kmsg.Response) int16 { return r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode }, kerr.OffsetMetadataTooLarge.Code},
		"coordinator key": {249, func(s string) kmsg.Request {
			r := withVersion(kmsg.NewPtrFindCoordinatorRequest(), 4)
			r.CoordinatorKeys = []string{s}
			return r
		}, func(r kmsg.Response) int16 { return r.(*kmsg.FindCoordinatorResponse).Coordinators[0].ErrorCode }, invalidRequest},
		"ACL principal": {249, func(s string) kmsg.Request {
			r := withVersion(kmsg.NewPtrDeleteACLsRequest(), 3)
			r.Filters = []kmsg.DeleteACLsRequestFilter{{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1, Principal: &s}}
			return r
		}, func(r kmsg.Response) int16 { return r.(*kmsg.DeleteACLsResponse).Results[0].ErrorCode }, invalidRequest},
		"config resource": {249, func(s string) kmsg.Request {
			r := withVersion(kmsg.NewPtrDescribeConfigsRequest(), 4)
			r.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: s}}
			return r
		}, func(r kmsg.Response) int16 { return r.(*kmsg.DescribeConfigsResponse).Resources[0].ErrorCode }, invalidRequest},
	} {
		longest := strings.Repeat("n", tt.longest)
		assert.NotEqual(t, tt.want, tt.code(roundTrip[kmsg.Response](conn, tt.request(longest))), name)
		assert.Equal(t, tt.want, tt.code(roundTrip[kmsg.Response](conn, tt.request(longest+"n"))), name)
	}
}

func TestRefusedProduceWithoutAcksClosesTheConnection(t *testing.T) {
	conn := startBroker(t, IdentifierLimits()).dial(t, 0)
	req := withVersion(kmsg.NewPtrProduceRequest(), 11)
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: strings.Repeat("t", 250)}}
	conn.send(req)
	conn.requireClosed()
}

func TestLengthsAreCountedAsInJava(t *testing.T) {
	for name, ok := range map[string]bool{
		strings.Repeat("\u00e9", 249):     true,
		strings.Repeat("\U0001f600", 124): true,
		strings.Repeat("\U0001f600", 125): false,
	} {
		assert.Equal(t, ok, checkName(nil, "ClientID", name).code == 0)
	}
}

func TestTopicsWithLongNamesAreRefusedOneByOne(t *testing.T) {
	long := strings.Repeat("t", 250)
	b := startBroker(t, IdentifierLimits(), Topics(1, "orders"))
	conn := b.dial(t, 0)
	for version := int16(1); version <= 12; version++ {
		req := withVersion(kmsg.NewPtrMetadataRequest(), version)
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &long}, {Topic: new("orders")}}
		got := make(map[string]int16)
		for _, topic := range roundTrip[*kmsg.MetadataResponse](conn, req).Topics {
			got[*topic.Topic] = topic.ErrorCode
		}
		require.Equal(t, map[string]int16{"orders": 0, long: kerr.InvalidTopicException.Code}, got, "version %d", version)
	}
	create := withVersion(kmsg.NewPtrCreateTopicsRequest(), 7)
	create.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: "new", NumPartitions: 1, ReplicationFactor: 1}, {Topic: long, NumPartitions: 1, ReplicationFactor: 1}}
	resp := roundTrip[*kmsg.CreateTopicsResponse](conn, create)
	require.Len(t, resp.Topics, 2)
	assert.Zero(t, resp.Topics[0].ErrorCode)
	assert.Equal(t, kerr.InvalidTopicException.Code, resp.Topics[1].ErrorCode)
}

func TestKcfgRPCsWithALongNameGetResourceIdentifierTooLarge(t *testing.T) {
	long := strings.Repeat("n", 250)
	for _, enforceLimits := range []bool{false, true} {
		opts := []Option{Policy(nil), DynamicConfigs()}
		want := int16(0)
		if enforceLimits {
			opts = append(opts, IdentifierLimits())
			want = 901 // the default ResourceIdentifierTooLargeCode
		}
		b := startBroker(t, opts...)
		conn := b.dial(t, 0)
		assert.Equal(t, want, roundTrip[*wire.DescribeClientConfigsResponse](conn, describeSelfRequest(long)).ErrorCode)
		altered := roundTrip[*wire.AlterClientConfigsResponse](conn, alterRequest(alterEntry(dynconfig.User(long)), alterEntry(user)))
		assert.Equal(t, want, altered.Entries[0].ErrorCode)
		assert.Zero(t, altered.Entries[1].ErrorCode)

		resp, err := b.newClient(t, kgo.ClientID(long)).Request(t.Context(), pushRequest(t))
		require.NoError(t, err)
		assert.Equal(t, want, resp.(*wire.PushConfigResponse).ErrorCode)
	}
}

func TestAGroupWorksWithTheLimitsOn(t *testing.T) {
	b := startBroker(t, IdentifierLimits(), Topics(1, "orders"))
	cl := b.newClient(t, kgo.ConsumerGroup(strings.Repeat("g", 249)), kgo.ConsumeTopics("orders"), kgo.InstanceID("one"))
	require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	assert.Equal(t, 1, cl.PollFetches(t.Context()).NumRecords())
	assert.NoError(t, cl.CommitUncommittedOffsets(t.Context()))
}

func TestLongNamesInDeleteTopicsAndQuotasAreRefusedOneByOne(t *testing.T) {
	longest := strings.Repeat("n", 249)
	long := longest + "n"
	for _, version := range []*kversion.Versions{kversion.V2_7_0(), kversion.Stable()} {
		admin := kadm.NewClient(startBroker(t, IdentifierLimits(), Topics(1, longest)).newClient(t, kgo.MaxVersions(version)))
		deleted, err := admin.DeleteTopics(t.Context(), long, longest)
		require.NoError(t, err)
		require.Len(t, deleted, 2)
		assert.ErrorIs(t, deleted[long].Err, kerr.InvalidTopicException)
		assert.NoError(t, deleted[longest].Err)

		ops := []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1}}
		altered, err := admin.AlterClientQuotas(t.Context(), []kadm.AlterClientQuotaEntry{
			{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: &long}}, Ops: ops},
			{Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &longest}}, Ops: ops},
		})
		require.NoError(t, err)
		got := make(map[string]error)
		for _, a := range altered {
			got[*a.Entity[0].Name] = a.Err
		}
		assert.Equal(t, map[string]error{long: kerr.InvalidRequest, longest: nil}, got)
	}
}
