//go:build synctests

package cli

import (
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const seeRecovery = `; see "Replicas are missing" in docs/recovery.md\n$`

// failRequests answers one kind of request with an error code for as long as down is set.
func (fx *fixture) failRequests(key kmsg.Key, code *kerr.Error, down *atomic.Bool) {
	intercept(fx, key, func(req kmsg.Request) kmsg.Response {
		if !down.Load() {
			return nil
		}
		switch r := req.(type) {
		case *kmsg.ProduceRequest:
			return &kmsg.ProduceResponse{Version: r.Version, Topics: []kmsg.ProduceResponseTopic{{
				Topic: r.Topics[0].Topic, TopicID: r.Topics[0].TopicID, Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: code.Code}},
			}}}
		case *kmsg.ListOffsetsRequest:
			return &kmsg.ListOffsetsResponse{Version: r.Version, Topics: []kmsg.ListOffsetsResponseTopic{{
				Topic: r.Topics[0].Topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{Partition: r.Topics[0].Partitions[0].Partition, ErrorCode: code.Code}},
			}}}
		case *kmsg.FindCoordinatorRequest:
			return &kmsg.FindCoordinatorResponse{Version: r.Version, Coordinators: []kmsg.FindCoordinatorResponseCoordinator{{Key: r.CoordinatorKeys[0], ErrorCode: code.Code}}}
		case *kmsg.InitProducerIDRequest:
			return &kmsg.InitProducerIDResponse{Version: r.Version, ErrorCode: code.Code}
		}
		return &kmsg.EndTxnResponse{Version: req.GetVersion(), ErrorCode: code.Code}
	})
}

func TestWritesPointToTheRecoveryPageWhileReplicasAreMissing(t *testing.T) {
	for _, tt := range []struct {
		key  kmsg.Key
		code *kerr.Error
	}{
		{kmsg.Produce, kerr.NotEnoughReplicas},
		{kmsg.Produce, kerr.NotEnoughReplicasAfterAppend}, // kgo ignores the context after these two
		{kmsg.Produce, kerr.RequestTimedOut},
		{kmsg.ListOffsets, kerr.OffsetNotAvailable},
		{kmsg.FindCoordinator, kerr.CoordinatorNotAvailable},
		{kmsg.InitProducerID, kerr.CoordinatorNotAvailable},
		{kmsg.InitProducerID, kerr.ConcurrentTransactions}, // the previous transaction's marker cannot be written
		{kmsg.EndTxn, kerr.CoordinatorNotAvailable},
	} {
		for _, command := range []string{"undo --yes", "suspend --yes", "alter --user alice --set heartbeat.interval.ms=2500 --yes", "setup --name other"} {
			t.Run(tt.key.Name()+"/"+tt.code.Message+"/"+command, func(t *testing.T) {
				withCluster(t, func(fx *fixture) {
					fx.mustRun("setup")
					fx.produceReports(newReport("one", nil))
					fx.mustRun(splitArgs(alterHeartbeat)...)
					var down atomic.Bool
					down.Store(true)
					fx.failRequests(tt.key, tt.code, &down)
					start := time.Now()
					r := fx.runLine(command)
					assert.NotZero(t, r.code)
					assert.Regexp(t, "replicas are missing"+seeRecovery, r.err)
					assert.NotContains(t, r.err, "replication.factor")
					assert.LessOrEqual(t, time.Since(start), 32*time.Second)

					down.Store(false)
					fx.mustRun(splitArgs(command)...)
				})
			})
		}
	}
}

// describeReplicas makes Metadata responses list three replicas for the first partition of the given topics.
func (fx *fixture) describeReplicas(leader int32, inSync map[string][]int32) {
	host, portText, err := net.SplitHostPort(fx.kfake.ListenAddrs()[0])
	require.NoError(fx, err)
	port, err := strconv.ParseInt(portText, 10, 32)
	require.NoError(fx, err)
	topicID := fx.kfake.TopicInfo("_kcfg_dynamic_configs").TopicID
	intercept(fx, kmsg.Metadata, func(r *kmsg.MetadataRequest) kmsg.Response {
		if len(r.Topics) < 2 { // kgo's own requests
			return nil
		}
		resp := &kmsg.MetadataResponse{Version: r.Version, ClusterID: new("kfake"), Brokers: []kmsg.MetadataResponseBroker{{Host: host, Port: int32(port)}}}
		for _, asked := range r.Topics {
			topic := kmsg.MetadataResponseTopic{Topic: asked.Topic, Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: leader}}}
			if *asked.Topic == "_kcfg_dynamic_configs" {
				topic.TopicID = topicID
			}
			if isr, ok := inSync[*asked.Topic]; ok {
				topic.Partitions[0].Replicas = []int32{0, 1, 2}
				topic.Partitions[0].ISR = isr
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp
	})
}

func TestErrorsNameTheTopicThatLacksReplicas(t *testing.T) {
	for _, tt := range []struct {
		command string
		leader  int32
		inSync  map[string][]int32
		want    string
	}{
		{"suspend --yes", 0, map[string][]int32{"_kcfg_dynamic_configs": {0}, "_kcfg_clients": {0, 1}}, ": topic _kcfg_dynamic_configs has 1 of 3 replicas in sync"},
		{"suspend --yes", 0, map[string][]int32{"__transaction_state": {0}}, ": topic __transaction_state has 1 of 3 replicas in sync"},
		{"suspend --yes", 0, map[string][]int32{"_kcfg_dynamic_configs": {0, 1, 2}}, ""},
		{"undo --yes", -1, map[string][]int32{"_kcfg_dynamic_configs": {}}, ": topic _kcfg_dynamic_configs has 0 of 3 replicas in sync"},
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			var down atomic.Bool
			down.Store(true)
			fx.failRequests(kmsg.InitProducerID, kerr.CoordinatorNotAvailable, &down)
			fx.describeReplicas(tt.leader, tt.inSync)
			assert.Regexp(t, "replicas are missing"+tt.want+seeRecovery, fx.runLine(tt.command).err)
		})
	}
}

func TestFirstSetupDuringAnOutageDoesNotAdviseAReplicationFactor(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		require.NoError(t, fx.kfake.CreateTopic("_kcfg_dynamic_configs", 1, nil))
		var down atomic.Bool
		down.Store(true)
		fx.failRequests(kmsg.InitProducerID, kerr.CoordinatorNotAvailable, &down)
		fx.describeReplicas(0, map[string][]int32{"__transaction_state": {0}})
		assert.Regexp(t, "__transaction_state has 1 of 3 replicas in sync"+seeRecovery, fx.run("setup").err)
	})
}

func TestADeniedWriteDoesNotBlameReplicas(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		var down atomic.Bool
		down.Store(true)
		fx.failRequests(kmsg.Produce, kerr.TopicAuthorizationFailed, &down)
		fx.describeReplicas(0, map[string][]int32{"_kcfg_dynamic_configs": {0, 1}})
		r := fx.runLine("suspend --yes")
		assert.Equal(t, exitNotAuthorized, r.code, r.err)
		assert.NotContains(t, r.err, "replicas")
	})
}
