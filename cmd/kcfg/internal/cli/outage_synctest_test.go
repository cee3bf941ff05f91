//go:build synctests

package cli

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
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
		for _, command := range []string{"undo LAST --yes", "suspend --yes", "alter --user alice --set heartbeat.interval.ms=2500 --yes", "setup --name other"} {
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

func TestAChangeThatMayBeStoredHasAnOpenOutcome(t *testing.T) {
	const alter = "alter --user alice --set heartbeat.interval.ms=2500 --yes"
	for code, want := range map[*kerr.Error]int{
		kerr.CoordinatorNotAvailable:            exitTimedOut,
		kerr.UnknownServerError:                 exitTimedOut,
		kerr.TransactionalIDAuthorizationFailed: exitNotAuthorized,
	} {
		for _, command := range []string{"undo LAST --yes", "suspend --yes", "setup --name other", alter, alter + " --set producer_byte_rate=1000"} {
			t.Run(code.Message+"/"+command, func(t *testing.T) {
				withCluster(t, func(fx *fixture) {
					fx.mustRun("setup")
					fx.produceReports(newReport("one", nil))
					fx.mustRun(splitArgs(alterHeartbeat)...)
					var down atomic.Bool
					down.Store(true)
					fx.failRequests(kmsg.EndTxn, code, &down)
					r := fx.runLine(command)
					if want == exitTimedOut {
						assert.Contains(t, r.err, "may or may not have been committed")
					} else if strings.Contains(command, "producer_byte_rate") {
						assert.Equal(t, exitFailed, r.code, "only the quota is stored: %s", r.err)
						return
					}
					assert.Equal(t, want, r.code, r.err)
				})
			})
		}
	}
}

func TestARefusedQuotaFailsAChangeThatMayBeStored(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		var down atomic.Bool
		down.Store(true)
		fx.failRequests(kmsg.EndTxn, kerr.UnknownServerError, &down)
		intercept(fx, kmsg.AlterClientQuotas, func(r *kmsg.AlterClientQuotasRequest) kmsg.Response {
			if r.ValidateOnly {
				return nil
			}
			return &kmsg.AlterClientQuotasResponse{Version: r.Version, Entries: []kmsg.AlterClientQuotasResponseEntry{{ErrorCode: kerr.PolicyViolation.Code}}}
		})
		r := fx.runLine("alter --user alice --set heartbeat.interval.ms=2500 --set producer_byte_rate=1000 --yes")
		assert.Equal(t, exitFailed, r.code)
		assert.Regexp(t, "(?s)may or may not have been committed.*POLICY_VIOLATION", r.err)
	})
}

// describeReplicas makes Metadata responses list three replicas for the first partition of the given topics,
// followed by the added partitions.
func (fx *fixture) describeReplicas(leader int32, inSync map[string][]int32, added ...kmsg.MetadataResponseTopicPartition) {
	host, portText, err := net.SplitHostPort(fx.kfake.ListenAddrs()[0])
	require.NoError(fx, err)
	port, err := strconv.ParseInt(portText, 10, 32)
	require.NoError(fx, err)
	topics := map[string]*kfake.TopicInfo{}
	for _, name := range []string{"_kcfg_dynamic_configs", "_kcfg_clients"} {
		topics[name] = fx.kfake.TopicInfo(name)
	}
	intercept(fx, kmsg.Metadata, func(r *kmsg.MetadataRequest) kmsg.Response {
		if len(r.Topics) < 2 { // kgo's own requests
			return nil
		}
		resp := &kmsg.MetadataResponse{Version: r.Version, ClusterID: new("kfake"), Brokers: []kmsg.MetadataResponseBroker{{Host: host, Port: int32(port)}}}
		for _, asked := range r.Topics {
			topic := kmsg.MetadataResponseTopic{Topic: asked.Topic, Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: leader}}}
			if info := topics[*asked.Topic]; info != nil {
				topic.TopicID = info.TopicID
			}
			if isr, ok := inSync[*asked.Topic]; ok {
				topic.Partitions[0].Replicas = []int32{0, 1, 2}
				topic.Partitions[0].ISR = isr
				topic.Partitions = append(topic.Partitions, added...)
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
		{"undo LAST --yes", -1, map[string][]int32{"_kcfg_dynamic_configs": {}}, ": topic _kcfg_dynamic_configs has 0 of 3 replicas in sync"},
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
		fx.mustRunLine("setup --reports-only")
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

// denyDescribeConfigs makes the broker refuse to describe the configs of topics.
func (fx *fixture) denyDescribeConfigs() {
	intercept(fx, kmsg.DescribeConfigs, func(r *kmsg.DescribeConfigsRequest) kmsg.Response {
		return &kmsg.DescribeConfigsResponse{Version: r.Version, Resources: []kmsg.DescribeConfigsResponseResource{{
			ResourceType: r.Resources[0].ResourceType, ResourceName: r.Resources[0].ResourceName, ErrorCode: kerr.TopicAuthorizationFailed.Code,
		}}}
	})
}

func TestStatusWarnsIfTheReportsTopicNeedsTwoReplicas(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const setup, raise, status = "setup --topics-prefix a.", "alter -y --topic a._kcfg_clients --set min.insync.replicas=2", "status --topics-prefix a."
		fx.mustRunLine(setup)
		fx.mustRunLine(raise)
		r := fx.runLine(status)
		assert.Equal(t, exitOK, r.code)
		assert.Regexp(t, `a._kcfg_clients has min.insync.replicas=2.*"kcfg `+setup+`"`, r.err)

		fx.mustRunLine(setup)
		fx.mustRunLine(status) // requires that there is no warning

		fx.mustRunLine(raise)
		fx.denyDescribeConfigs()
		fx.mustRunLine(status)
	})
}

func TestAPlanWarnsIfTheOverridesTopicLacksReplicas(t *testing.T) {
	const topic = "_kcfg_dynamic_configs"
	for name, tt := range map[string]struct {
		inSync    []int32
		minInSync string // empty if it may not be read
		warns     bool
	}{
		"one of three":              {[]int32{0}, "2", true},
		"two of three":              {[]int32{0, 1}, "2", false},
		"lowered during the outage": {[]int32{0}, "1", false},
		"raised":                    {[]int32{0, 1}, "3", true},
		"one, setting denied":       {[]int32{0}, "", true},
		"two, setting denied":       {[]int32{0, 1}, "", false},
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.mustRunLine(alterHeartbeat + " --force unknown-target")
			if tt.minInSync == "" {
				fx.denyDescribeConfigs()
			} else {
				fx.mustRunLine("alter -y --topic " + topic + " --set min.insync.replicas=" + tt.minInSync)
			}
			fx.describeReplicas(0, map[string][]int32{topic: tt.inSync})
			warning := fmt.Sprintf("topic %s has %d of 3 replicas in sync and needs", topic, len(tt.inSync))
			for _, command := range []string{"undo", "suspend", "undo -o json", "alter --user alice --delete heartbeat.interval.ms"} {
				start := time.Now()
				assert.Equal(t, tt.warns, strings.Contains(fx.mustRunLine(command+" --dry-run"), warning), "%s: %s", name, command)
				assert.Less(t, time.Since(start), time.Second)
			}

			var down atomic.Bool
			down.Store(true)
			fx.failRequests(kmsg.InitProducerID, kerr.CoordinatorNotAvailable, &down)
			for _, command := range []string{"suspend --yes", "undo LAST --yes -o json"} { // these write before they print a plan
				assert.Equal(t, tt.warns, strings.HasPrefix(fx.runLine(command).err, "kcfg: "+warning), "%s: %s", name, command)
			}
		})
	}
}
