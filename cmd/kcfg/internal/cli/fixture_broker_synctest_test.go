//go:build synctests

package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// intercept makes the broker answer every request with the given key by calling respond. If respond returns
// nil, the broker handles the request as usual.
func intercept[R kmsg.Request](fx *fixture, key kmsg.Key, respond func(R) kmsg.Response) {
	fx.kfake.ControlKey(key.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		fx.kfake.KeepControl()
		resp := respond(r.(R))
		return resp, nil, resp != nil
	})
}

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

func (fx *fixture) ignoreRequests(key kmsg.Key) {
	fx.kfake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		fx.kfake.KeepControl()
		return nil, nil, true
	})
}

// disableRequest makes the broker stop offering a request.
func (fx *fixture) disableRequest(missing kmsg.Key) {
	intercept(fx, kmsg.ApiVersions, func(r *kmsg.ApiVersionsRequest) kmsg.Response {
		resp := &kmsg.ApiVersionsResponse{Version: r.Version}
		kversion.V3_5_0().EachMaxKeyVersion(func(key, version int16) {
			if key != missing.Int16() {
				resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
			}
		})
		return resp
	})
}

// rejectJoins answers each JoinGroup with an error, unless it has the session timeout that the result holds.
func (fx *fixture) rejectJoins(rejection *kerr.Error, allowed int32) *atomic.Int32 {
	timeout := new(atomic.Int32)
	timeout.Store(allowed)
	intercept(fx, kmsg.JoinGroup, func(r *kmsg.JoinGroupRequest) kmsg.Response {
		if r.SessionTimeoutMillis == timeout.Load() {
			return nil
		}
		return &kmsg.JoinGroupResponse{Version: r.Version, ErrorCode: rejection.Code}
	})
	return timeout
}

// denyDescribeConfigs makes the broker refuse to describe the configs of topics.
func (fx *fixture) denyDescribeConfigs() {
	intercept(fx, kmsg.DescribeConfigs, func(r *kmsg.DescribeConfigsRequest) kmsg.Response {
		return &kmsg.DescribeConfigsResponse{Version: r.Version, Resources: []kmsg.DescribeConfigsResponseResource{{
			ResourceType: r.Resources[0].ResourceType, ResourceName: r.Resources[0].ResourceName, ErrorCode: kerr.TopicAuthorizationFailed.Code,
		}}}
	})
}

// hidePrincipal wraps the command's connections, which could then use a client certificate for all that kcfg knows.
func (fx *fixture) hidePrincipal() {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	dial := cl.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
	fx.clientOpts = append(fx.clientOpts, kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := dial(ctx, network, host)
		return struct{ net.Conn }{conn}, err
	}))
}

func (fx *fixture) dropTopic(name string) {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	_, err = kadm.NewClient(cl).DeleteTopic(fx.Context(), name)
	require.NoError(fx, err)
}

// rejectTopic makes the broker answer with err for a topic. Unlike Kafka, kfake accepts any name.
func (fx *fixture) rejectTopic(name string, err *kerr.Error) {
	fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata, kmsg.CreateTopics}, Topic: name, Err: err, Count: -1})
}

// hiddenUntil returns until when the guard hidden-clients says that clients can be missing.
func (fx *fixture) hiddenUntil(r runResult) time.Time {
	match := regexp.MustCompile(`could miss running clients for (\w+)`).FindStringSubmatch(r.err)
	require.NotNil(fx, match, r.err)
	d, err := time.ParseDuration(match[1])
	require.NoError(fx, err)
	return time.Now().Add(d)
}

// setTopicConfigs sets key=value pairs as another tool does, without kcfg's guards.
func (fx *fixture) setTopicConfigs(topic string, settings ...string) {
	fx.Helper()
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	var ops []kadm.AlterConfig
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		ops = append(ops, kadm.AlterConfig{Name: key, Value: &value})
	}
	results, err := kadm.NewClient(cl).AlterTopicConfigs(fx.Context(), ops, topic)
	require.NoError(fx, err)
	require.NoError(fx, results[0].Err)
}

// disableTopicConfig makes the broker reject a topic config, or silently ignore it if refuse is false.
func (fx *fixture) disableTopicConfig(key string, refuse bool) {
	intercept(fx, kmsg.CreateTopics, func(r *kmsg.CreateTopicsRequest) kmsg.Response {
		t := &r.Topics[0]
		requestedConfigs := len(t.Configs)
		t.Configs = slices.DeleteFunc(t.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == key })
		if !refuse || len(t.Configs) == requestedConfigs {
			return nil
		}
		return &kmsg.CreateTopicsResponse{Version: r.Version, Topics: []kmsg.CreateTopicsResponseTopic{{Topic: t.Topic, ErrorCode: kerr.PolicyViolation.Code}}}
	})
	intercept(fx, kmsg.IncrementalAlterConfigs, func(r *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
		if r.Resources[0].Configs[0].Name != key {
			return nil
		}
		result := kmsg.IncrementalAlterConfigsResponseResource{ResourceType: r.Resources[0].ResourceType, ResourceName: r.Resources[0].ResourceName}
		if refuse {
			result.ErrorCode = kerr.InvalidConfig.Code
		}
		return &kmsg.IncrementalAlterConfigsResponse{Version: r.Version, Resources: []kmsg.IncrementalAlterConfigsResponseResource{result}}
	})
}

func (fx *fixture) newReplicatedTopic(name string, partitions int32, err *kerr.Error) *replicatedTopic {
	require.NoError(fx, fx.kfake.CreateTopic(name, partitions, nil))
	topic := &replicatedTopic{name: name, partitions: partitions}
	id := fx.kfake.TopicInfo(name).TopicID
	fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: name, Err: err, Count: -1, When: func(r kmsg.Request) bool {
		req := r.(*kmsg.ProduceRequest)
		hasTopic := slices.ContainsFunc(req.Topics, func(t kmsg.ProduceRequestTopic) bool { return t.TopicID == id })
		return hasTopic && req.Acks == -1 && topic.answer()
	}})
	return topic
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

// refuseCompactedReports makes the broker refuse the policy of the reports topic, as with tiered storage.
func (fx *fixture) refuseCompactedReports() {
	require.NoError(fx, fx.kfake.CreateTopic("_kcfg_clients", 12, nil))
	intercept(fx, kmsg.IncrementalAlterConfigs, func(r *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
		resource := r.Resources[0]
		if value := resource.Configs[0].Value; value == nil || *value != "compact,delete" {
			return nil
		}
		return &kmsg.IncrementalAlterConfigsResponse{Version: r.Version, Resources: []kmsg.IncrementalAlterConfigsResponseResource{
			{ResourceType: resource.ResourceType, ResourceName: resource.ResourceName, ErrorCode: kerr.InvalidConfig.Code},
		}}
	})
}

// breakOldReports lets an hour pass, and then fails every read that reaches back to its start.
func (fx *fixture) breakOldReports() {
	const runs = 50
	ofBob := func(i int) pushconfig.Report {
		return jobReport(fmt.Sprint("run-", i), func(r *pushconfig.Report) { r.User = "bob" })
	}
	fx.produceToFirstPartition(runs, ofBob)
	time.Sleep(time.Hour)
	fx.produceToFirstPartition(1, ofBob)
	fx.kfake.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.Fetch}, Topic: "_kcfg_clients", Err: kerr.UnknownServerError, Count: -1,
		When: func(r kmsg.Request) bool {
			partition := r.(*kmsg.FetchRequest).Topics[0].Partitions[0]
			return partition.Partition == 0 && partition.FetchOffset < runs-1
		},
	})
}

// onFetchOfPast writes the reports of some runs of the job, and calls f for each later Fetch of the first ones. A follower
// may fetch the last ones again. If f returns true, the broker denies that request.
func (fx *fixture) onFetchOfPast(f func() bool) {
	fx.produceToFirstPartition(50, func(i int) pushconfig.Report { return jobReport(fmt.Sprint("run-", i), nil) })
	fx.kfake.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.Fetch}, Topic: "_kcfg_clients", Err: kerr.TopicAuthorizationFailed, Count: -1,
		When: func(r kmsg.Request) bool {
			p := r.(*kmsg.FetchRequest).Topics[0].Partitions[0]
			return p.Partition == 0 && p.FetchOffset < 10 && f()
		},
	})
}

// openTransaction writes records of half a Fetch each to the overrides topic, and leaves their transaction open.
func (fx *fixture) openTransaction(id string, records int) (abort func()) {
	cl, err := kgo.NewClient(append(fx.clientOpts, kgo.TransactionalID(id),
		kgo.TransactionTimeout(10*time.Minute), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	require.NoError(fx, cl.BeginTransaction())
	for range records {
		r := &kgo.Record{Topic: "_kcfg_dynamic_configs", Key: []byte("x"), Value: make([]byte, 1<<19)}
		require.NoError(fx, cl.ProduceSync(fx.Context(), r).FirstErr())
	}
	return func() { require.NoError(fx, cl.EndTransaction(fx.Context(), kgo.TryAbort)) }
}

// shiftBrokersClock sets the brokers' clock ahead of the local clock.
func (fx *fixture) shiftBrokersClock(offset time.Duration) {
	fx.clockOffset = offset
	// The command reads the brokers' clock from DescribeQuorum, which kfake does not implement. Offer
	// the request, and answer it with a shifted time.
	intercept(fx, kmsg.ApiVersions, func(r *kmsg.ApiVersionsRequest) kmsg.Response {
		resp := &kmsg.ApiVersionsResponse{Version: r.Version}
		v := kversion.V3_9_0()
		v.SetMaxKeyVersion(kmsg.DescribeQuorum.Int16(), 1)
		v.EachMaxKeyVersion(func(key, version int16) {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
		})
		return resp
	})
	intercept(fx, kmsg.DescribeQuorum, func(r *kmsg.DescribeQuorumRequest) kmsg.Response {
		voters := []kmsg.DescribeQuorumResponseTopicPartitionReplicaState{{LastCaughtUpTimestamp: time.Now().Add(offset).UnixMilli()}}
		return &kmsg.DescribeQuorumResponse{Version: r.Version, Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{{CurrentVoters: voters}}}}}
	})
}

// withRoundTrip returns a fixture in which each request is delayed.
func (fx *fixture) withRoundTrip(delay time.Duration) *fixture {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	dial := cl.OptValue(kgo.Dialer).(dialFunc)
	return fx.withOpts(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		return delayedConn{conn, delay}, err
	}))
}

// unreachableWhile returns a fixture whose clients cannot open a connection while isDown is set.
func (fx *fixture) unreachableWhile(isDown *atomic.Bool) *fixture {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	dial := cl.OptValue(kgo.Dialer).(dialFunc)
	return fx.withOpts(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if isDown.Load() {
			return nil, errors.New("no route to host")
		}
		return dial(ctx, network, addr)
	}))
}

// muteAfter returns a fixture in which only the first connections reach the broker.
func (fx *fixture) muteAfter(connections int32) *fixture {
	cl, _ := kgo.NewClient(fx.clientOpts...)
	defer cl.Close()
	dial := cl.OptValue(kgo.Dialer).(dialFunc)
	var dials atomic.Int32
	return fx.withOpts(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if dials.Add(1) > connections {
			return dialMute(ctx, network, addr)
		}
		return dial(ctx, network, addr)
	}))
}
