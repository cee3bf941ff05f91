//go:build synctests

package client_test

import (
	"context"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// These tests cover the requests that a client sends before its first poll has ended.

// startCluster is a cluster with one of the transports, for producers that do not report.
type startCluster struct {
	*referenceCluster
	admin   *admin.Client
	pollKey int16
	plugin  bool
}

// withEachStart runs a test on both transports, with client.New and with a Plugin.
func withEachStart(t *testing.T, test func(*startCluster)) {
	t.Helper()
	for _, name := range []string{"topics and New", "topics and Plugin", "RPCs and New", "RPCs and Plugin"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &startCluster{referenceCluster: newReferenceCluster(t), pollKey: client.DefaultProtocol().DescribeClientConfigsKey}
				c.plugin = strings.HasSuffix(name, "Plugin")
				c.admin = adminOf(t, newKgoClient(t, c.opts()))
				if strings.HasPrefix(name, "topics") {
					_, err := c.admin.Setup(t.Context(), admin.Setup{})
					require.NoError(t, err)
					c.pollKey = kmsg.Fetch.Int16()
				}
				test(c)
			})
		})
	}
}

func (c *startCluster) storeAcks(value string) {
	_, err := c.admin.AlterOverrides(c.t.Context(), admin.Change{}, setAlteration(dynconfig.User("ANONYMOUS"), dynconfig.Acks, value))
	require.NoError(c.t, err)
}

func (c *startCluster) delayNextPoll(d time.Duration) {
	c.Script(fakebroker.Fault{Keys: []int16{c.pollKey}, Delay: d})
}

func (c *startCluster) start(kopts []kgo.Opt, opts ...client.Option) *client.Client {
	kopts, opts = append(kopts, kgo.ProducerLinger(0)), append(opts, client.DisableConfigsPush())
	if !c.plugin {
		return c.newClient(kopts, opts...)
	}
	p, err := client.NewPlugin(nil, opts...)
	require.NoError(c.t, err)
	return client.From(newKgoClient(c.t, c.opts(kopts...), p.Opts()))
}

// send produces one record, and returns the acks that the broker received and how long that took.
func (c *startCluster) send(cl *client.Client) (acks int, took time.Duration) {
	before, start := c.Acks(fakebroker.AnyNode), time.Now()
	require.NoError(c.t, cl.ProduceSync(c.t.Context(), kgo.StringRecord("v")).FirstErr())
	after := c.Acks(fakebroker.AnyNode)
	return after[1] - before[1] - (after[-1] - before[-1]), time.Since(start)
}

func (c *startCluster) assertSends(cl *client.Client, wantAcks int, wantWait time.Duration) {
	c.t.Helper()
	acks, took := c.send(cl)
	assert.Equal(c.t, wantAcks, acks, "acks")
	assert.Equal(c.t, wantWait, took, "the wait")
	assert.Equal(c.t, dynconfig.Text(dynconfig.Acks, int32(acks)), cl.Status().Effective[dynconfig.Acks])
}

func TestAProducerWithoutAnOverrideWaitsOnlyForAQuickPoll(t *testing.T) {
	withEachStart(t, func(c *startCluster) {
		c.delayNextPoll(20 * time.Millisecond)
		cl := c.start(leaderAckProducer())
		c.assertSends(cl, 1, 20*time.Millisecond)
		c.assertSends(cl, 1, 0)
	})
}

func TestAProducerWithoutAnOverrideSendsAcksAllUntilASlowPollEnds(t *testing.T) {
	withEachStart(t, func(c *startCluster) {
		c.delayNextPoll(5 * time.Second)
		var changes atomic.Int32
		cl := c.start(leaderAckProducer(), client.WithHooks(client.Hooks{Changed: func(context.Context, pushconfig.Override) { changes.Add(1) }}))
		c.assertSends(cl, -1, 250*time.Millisecond)
		c.assertSends(cl, -1, 0)
		time.Sleep(4 * time.Second)
		assert.Empty(c.t, cl.Status().Overrides)
		time.Sleep(time.Second)
		assert.Equal(c.t, "1", cl.Status().Effective[dynconfig.Acks])
		c.assertSends(cl, 1, 0)
		assert.Zero(c.t, changes.Load())
	})
}

func TestAStoredAcksAllGovernsEveryRequestOfANewProducer(t *testing.T) {
	withEachStart(t, func(c *startCluster) {
		c.storeAcks("all")
		for _, delay := range []time.Duration{0, 249 * time.Millisecond, 250 * time.Millisecond, 9 * time.Second} {
			c.delayNextPoll(delay)
			cl := c.start(leaderAckProducer())
			c.assertSends(cl, -1, min(delay, 250*time.Millisecond))
			for range 60 {
				time.Sleep(500 * time.Millisecond)
				c.assertSends(cl, -1, 0)
			}
			assert.Equal(c.t, "applied all", stateOf(cl, dynconfig.Acks))
			cl.Close()
		}
	})
}

func TestNoClockEndsAcksAll(t *testing.T) {
	withEachStart(t, func(c *startCluster) {
		c.Script(fakebroker.Fault{Keys: []int16{c.pollKey}, Count: -1, Close: fakebroker.CloseOnReceipt})
		cl := c.start(leaderAckProducer())
		require.NoError(c.t, cl.Ping(c.t.Context()))
		time.Sleep(2 * minute)
		require.Error(c.t, cl.Status().Err)
		c.assertSends(cl, -1, 250*time.Millisecond)
		for _, pause := range []time.Duration{19 * time.Second, time.Second, time.Hour} {
			time.Sleep(pause)
			c.assertSends(cl, -1, 0)
		}
	})
}

func TestProducersThatNoOverrideCanRaiseWaitForNothing(t *testing.T) {
	withEachStart(t, func(c *startCluster) {
		c.Script(fakebroker.Fault{Keys: []int16{c.pollKey}, Count: -1, Delay: -1})
		c.assertSends(c.start(nil), -1, 0)
		c.assertSends(c.start([]kgo.Opt{kgo.DisableIdempotentWrite()}, mayLowerAcks), -1, 0)
		acks, took := c.send(c.start(leaderAckProducer(), client.AcceptOverrides(dynconfig.SessionTimeout)))
		assert.Equal(c.t, 1, acks)
		assert.Zero(c.t, took)
	})
}

func TestOnlyMinAcksLetsAnOverrideLowerAcks(t *testing.T) {
	withEachStart(t, func(c *startCluster) {
		c.storeAcks("1")
		kopts := []kgo.Opt{kgo.DisableIdempotentWrite()}
		unaware, consenting, weak := c.start(kopts), c.start(kopts, mayLowerAcks), c.start(leaderAckProducer())
		for cl, want := range map[*client.Client]int{unaware: -1, consenting: 1, weak: 1} {
			require.NoError(c.t, cl.Refresh(c.t.Context()))
			c.assertSends(cl, want, 0)
		}
		time.Sleep(time.Second)
		assert.Equal(c.t, "refused all", stateOf(unaware, dynconfig.Acks))
		assert.Equal(c.t, "applied 1", stateOf(weak, dynconfig.Acks), "the configured value is always accepted")
	})
}

func TestTheFirstRequestsToSeveralBrokersShareOneWaitWithinKgosWriteDeadline(t *testing.T) {
	withEachStart(t, func(c *startCluster) {
		c.delayNextPoll(5 * time.Second)
		cl := c.start(append(leaderAckProducer(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequestTimeoutOverhead(200*time.Millisecond)))
		start := time.Now()
		require.NoError(c.t, cl.ProduceSync(c.t.Context(), &kgo.Record{Partition: 0}, &kgo.Record{Partition: 1}, &kgo.Record{Partition: 2}).FirstErr())
		assert.Equal(c.t, 100*time.Millisecond, time.Since(start))
	})
}

func TestCloseDoesNotWaitForTheFirstPoll(t *testing.T) {
	withEachStart(t, func(c *startCluster) {
		c.delayNextPoll(5 * time.Second)
		cl := c.start(append(leaderAckProducer(), kgo.DisableClientMetrics())) // kgo's last push would queue behind the Produce
		cl.Produce(c.t.Context(), kgo.StringRecord("v"), nil)
		synctest.Wait()
		start := time.Now()
		cl.Close()
		assert.Zero(c.t, time.Since(start))
	})
}

// slowDialer takes the given time for each connection, as on a distant cluster.
func slowDialer(c *testcluster.Cluster, delay func(host string) time.Duration) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		select {
		case <-time.After(delay(host)):
			return c.Dial(ctx, network, host)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})
}

// ordersAcks records the acks of the latest Produce request for the topic "orders".
func ordersAcks(c *testcluster.Cluster) *atomic.Int32 {
	id, acks := c.TopicInfo("orders").TopicID, new(atomic.Int32)
	recordLast(c, kmsg.Produce, func(r *kmsg.ProduceRequest) int32 {
		if r.Topics[0].TopicID == id {
			acks.Store(int32(r.Acks))
		}
		return 0
	})
	return acks
}

func produceOrder(t *testing.T, cl *client.Client) {
	t.Helper()
	require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
}

func TestOneBrokerShowsThatADistantClusterIsNotSetUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t)
		acks := ordersAcks(c)
		// The three brokers of a discovery take 600 ms, and the producer's own connection and its wait 450 ms.
		cl := c.Client(append(leaderAckProducer(), kgo.ProducerLinger(0), slowDialer(c, func(string) time.Duration { return 200 * time.Millisecond })))
		produceOrder(t, cl)
		assert.EqualValues(t, 1, acks.Load())
	})
}

func TestABrokerThatIsStartingDoesNotEndAcksAll(t *testing.T) {
	for _, code := range []int16{kerr.UnknownTopicOrPartition.Code, kerr.TopicAuthorizationFailed.Code} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			c.Override(dynconfig.Acks, "all")
			acks := ordersAcks(c)
			var lookups atomic.Int32
			c.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				c.KeepControl()
				topics := r.(*kmsg.MetadataRequest).Topics
				if len(topics) != 2 {
					return nil, nil, false
				}
				if lookups.Add(1) > 1 {
					c.SleepControl(func() { time.Sleep(time.Second) })
					return nil, nil, false
				}
				resp := r.ResponseKind().(*kmsg.MetadataResponse)
				resp.ClusterID = new("kfake")
				resp.Topics = []kmsg.MetadataResponseTopic{{Topic: topics[0].Topic, ErrorCode: code}, {Topic: topics[1].Topic, ErrorCode: code}}
				return resp, nil, true
			})
			produceOrder(t, c.Client(leaderAckProducer()))
			assert.EqualValues(t, -1, acks.Load())
			assert.EqualValues(t, 3, lookups.Load(), "two for the poll, and one for a follower")
			time.Sleep(2 * time.Second)
		})
	}
}

func TestADeadSeedDoesNotSlowTheFirstPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, kfake.NumBrokers(1)).Setup(admin.Setup{})
		acks := ordersAcks(c)
		const dead = "127.0.0.1:1"
		dialer := slowDialer(c, func(host string) time.Duration { return map[string]time.Duration{dead: minute}[host] })
		c.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) { // so that the poll has only the seeds
			c.KeepControl()
			if len(r.(*kmsg.MetadataRequest).Topics) < 2 {
				c.SleepControl(func() { time.Sleep(time.Millisecond) })
			}
			return nil, nil, false
		})
		for range 10 { // each client starts its discovery at a random broker
			cl := c.Client(append(leaderAckProducer(), dialer, kgo.SeedBrokers(c.ListenAddrs()[0], dead)))
			produceOrder(t, cl)
			assert.EqualValues(t, 1, acks.Load())
			cl.Close()
		}
	})
}

func TestAShortJobPollsAndReportsOnlyWhenItCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Override(dynconfig.Acks, "all")
		acks := ordersAcks(c)
		cl := c.Client(leaderAckProducer())
		produceOrder(t, cl)
		time.Sleep(50 * time.Millisecond)
		assert.Zero(t, countReports(c))
		cl.Close()
		assert.EqualValues(t, -1, acks.Load())
		assert.Equal(t, 3, countReports(c), "the closed report, its copy and its tombstone")

		produceOrder(t, c.Client(leaderAckProducer()))
		time.Sleep(100 * time.Millisecond)
		assert.Equal(t, 4, countReports(c))
	})
}

// delayPolls delays the reads of the overrides topic until d has passed, and passes every other Fetch to observe.
func delayPolls(c *testcluster.Cluster, d time.Duration, observe func(*kmsg.FetchRequest)) {
	id, end := c.TopicInfo(overridesTopic).TopicID, time.Now().Add(d)
	c.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		switch fetch := r.(*kmsg.FetchRequest); {
		case len(fetch.Topics) == 0 || fetch.Topics[0].TopicID != id:
			observe(fetch)
		case time.Now().Before(end):
			c.SleepControl(func() { time.Sleep(time.Until(end)) })
		}
		return nil, nil, false
	})
}

func TestReportsShowAcksAllWhileTheFirstPollIsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, kfake.SleepOutOfOrder()).Setup(admin.Setup{})
		delayPolls(c, 9*time.Second, func(*kmsg.FetchRequest) {})
		var last atomic.Pointer[pushconfig.Report]
		produceOrder(t, c.Client(leaderAckProducer(), client.WithHooks(client.Hooks{Reported: func(_ context.Context, r *pushconfig.Report) { last.Store(r) }})))
		time.Sleep(8 * time.Second)
		effective, _ := last.Load().Effective(dynconfig.Acks)
		assert.Equal(t, "all", effective)
		assert.Empty(t, last.Load().Overrides[0].Value, "no operator has set it")
		time.Sleep(4 * time.Second)
		assert.Empty(t, last.Load().Overrides)
	})
}

func TestAllPartitionsGetTheirFullSizeAfterASlowFirstPoll(t *testing.T) {
	for key, want := range map[string][2]int32{"": {50 << 20, 1 << 20}, dynconfig.FetchMaxBytes: {7000, 7000}, dynconfig.MaxPartitionFetchBytes: {50 << 20, 7000}} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, kfake.NumBrokers(1), kfake.SleepOutOfOrder()).Setup(admin.Setup{})
			if key != "" {
				c.Override(key, "7000")
			}
			var mu sync.Mutex
			sizes := make(map[int32][][2]int32) // what the broker knows of each partition; none of them advances
			delayPolls(c, 2*time.Second, func(r *kmsg.FetchRequest) {
				mu.Lock()
				defer mu.Unlock()
				for _, topic := range r.Topics {
					for _, p := range topic.Partitions {
						sizes[p.Partition] = slices.Compact(append(sizes[p.Partition], [2]int32{r.MaxBytes, p.PartitionMaxBytes}))
					}
				}
			})
			cl := c.Client([]kgo.Opt{kgo.ConsumeTopics("orders")}, acceptAll())
			time.Sleep(time.Second)
			assert.Equal(t, "1", cl.Status().Effective[dynconfig.FetchMaxBytes])

			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			require.ErrorIs(t, cl.PollFetches(ctx).Err0(), context.DeadlineExceeded, "the application sees no other error")
			mu.Lock()
			defer mu.Unlock()
			for partition := range int32(3) {
				assert.Equal(t, [][2]int32{{1, 1}, want}, sizes[partition], key)
			}
		})
	}
}

func TestAMemberConsumesAndCommitsWhileItAsksForOneBatchAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, kfake.NumBrokers(1), kfake.SleepOutOfOrder()).Setup(admin.Setup{})
		producer := c.PlainClient(kgo.DefaultProduceTopic("orders"))
		var maxBytes atomic.Int32
		delayPolls(c, 2*minute, func(r *kmsg.FetchRequest) { maxBytes.Store(r.MaxBytes) })
		cl := c.Client([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit()}, acceptAll())
		time.Sleep(4 * time.Second) // the first join waits for 3 seconds
		for want, count := range []int{18, 10} {
			for range count {
				require.NoError(t, producer.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
				start := time.Now()
				require.NoError(t, cl.CommitRecords(t.Context(), cl.PollFetches(t.Context()).Records()...))
				assert.Zero(t, time.Since(start))
				time.Sleep(time.Second)
			}
			assert.Equal(t, []int32{1, 50 << 20}[want], maxBytes.Load(), "the limit ends 20 seconds after the first fetch")
		}
		time.Sleep(2 * minute)
	})
}

func TestOnlyAPermanentErrorEndsTheFirstPoll(t *testing.T) {
	for err, want := range map[*kerr.Error]int32{kerr.TopicAuthorizationFailed: 1, kerr.KafkaStorageError: -1, kerr.UnknownServerError: -1} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			acks := ordersAcks(c)
			failPolls(c, err, -1)
			var last atomic.Pointer[pushconfig.Report]
			cl := c.Client(leaderAckProducer(), client.WithHooks(client.Hooks{Reported: func(_ context.Context, r *pushconfig.Report) { last.Store(r) }}))
			require.NoError(t, cl.Ping(t.Context()))
			time.Sleep(minute) // the first report precedes the first record
			produceOrder(t, cl)
			assert.Equal(t, want, acks.Load(), err.Message)
			time.Sleep(10 * time.Second)
			reported, _ := last.Load().Effective(dynconfig.Acks)
			assert.Equal(t, dynconfig.Text(dynconfig.Acks, want), reported, err.Message)
		})
	}
}

func TestAConsumerThatAcceptsFetchSizesPollsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		cl := c.Client([]kgo.Opt{kgo.ConsumeTopics("orders")}, acceptAll())
		synctest.Wait()
		assert.False(t, cl.Status().Polled.IsZero())
	})
}

// rejectAcksAll makes "orders" reject acks=all, as it does below min.insync.replicas.
func rejectAcksAll(c *testcluster.Cluster) *kfake.FaultHandle {
	return c.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Err: kerr.NotEnoughReplicas, Count: -1,
		When: func(r kmsg.Request) bool { return r.(*kmsg.ProduceRequest).Acks == -1 },
	})
}

func TestARejectedAcksAllGivesWayAfterTwentySecondsUntilAPollSucceeds(t *testing.T) {
	for _, healthyFor := range []time.Duration{0, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			c.Override(dynconfig.Acks, "all")
			acks, failingPolls := ordersAcks(c), failPolls(c, kerr.KafkaStorageError, -1)
			cl := c.Client(leaderAckProducer())
			produceOrder(t, cl)
			time.Sleep(healthyFor)

			outage, start := rejectAcksAll(c), time.Now()
			produceOrder(t, cl)
			assert.EqualValues(t, 1, acks.Load())
			assert.GreaterOrEqual(t, time.Since(start), 19*time.Second-healthyFor)
			assert.Less(t, time.Since(start), max(20*time.Second-healthyFor, 0)+12*time.Second, "kgo takes seconds to retry")
			time.Sleep(5 * minute)
			start = time.Now()
			produceOrder(t, cl)
			assert.Less(t, time.Since(start), time.Second, "it does not try acks=all again")

			outage.Remove()
			failingPolls.Remove()
			time.Sleep(30 * time.Second)
			produceOrder(t, cl)
			assert.EqualValues(t, -1, acks.Load())
		})
	}
}

func TestAcksAllGivesWayOnlyWhileBrokersStillRejectIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		acks := ordersAcks(c)
		failPolls(c, kerr.KafkaStorageError, -1)
		rejectAcksAll(c)
		cl := c.Client(append(leaderAckProducer(), kgo.RecordRetries(0), kgo.RecordPartitioner(kgo.ManualPartitioner())))
		assertRejected := func() {
			t.Helper()
			require.ErrorIs(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(), kerr.NotEnoughReplicas)
		}
		for range 3 {
			assertRejected()
		}
		time.Sleep(30 * time.Second)
		assertRejected() // the outage might have ended while the producer was quiet

		time.Sleep(time.Second + time.Millisecond)
		produceOrder(t, cl)
		assert.EqualValues(t, 1, acks.Load())
	})
}

func TestNeitherARefusedLoginNorAPanicEndsAcksAll(t *testing.T) {
	for _, panics := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newSecuredCluster(t)
			c.Setup(admin.Setup{})
			acks := ordersAcks(c.Cluster)
			var isLimited atomic.Bool
			isLimited.Store(true)
			cl := c.Client(append(leaderAckProducer(), kgo.SASL(plain.Plain(func(ctx context.Context) (plain.Auth, error) {
				if _, isSync := ctx.(*kgox.SASLContext); !isSync || !isLimited.Load() {
					return plain.Auth{User: "ops", Pass: "p"}, nil
				}
				if panics {
					panic("no token")
				}
				return plain.Auth{User: "ops", Pass: "wrong"}, nil
			}))))
			for range 2 {
				produceOrder(t, cl)
				assert.EqualValues(t, -1, acks.Load())
				require.Error(t, cl.Status().PollErr)
				time.Sleep(minute)
			}
			isLimited.Store(false)
			time.Sleep(5 * minute)
			produceOrder(t, cl)
			assert.EqualValues(t, 1, acks.Load())
		})
	}
}

func TestTheFirstWaitFollowsTheFastestConnectionWithinItsLimits(t *testing.T) {
	const ms = time.Millisecond
	for name, tt := range map[string]struct{ seed, others, deliveryTimeout, want time.Duration }{
		"a distant cluster":        {100 * ms, 100 * ms, 0, 650 * ms},
		"one slow connection":      {2000 * ms, 10 * ms, 0, 290 * ms},
		"a very distant cluster":   {900 * ms, 900 * ms, 0, 3000 * ms},
		"a short delivery timeout": {300 * ms, 300 * ms, 2000 * ms, 1000 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			failPolls(c, kerr.KafkaStorageError, -1)
			var hasDialed atomic.Bool
			var wait produceWait
			kopts := append(leaderAckProducer(), kgo.WithHooks(&wait), slowDialer(c, func(string) time.Duration {
				return map[bool]time.Duration{false: tt.seed, true: tt.others}[hasDialed.Swap(true)]
			}))
			if tt.deliveryTimeout > 0 {
				kopts = append(kopts, kgo.RecordDeliveryTimeout(tt.deliveryTimeout))
			}
			produceOrder(t, c.Client(kopts))
			assert.Equal(t, tt.want, time.Duration(wait.Load()), name)
		})
	}
}

// produceWait is a hook that adds up how long the writes of Produce requests take.
type produceWait struct{ atomic.Int64 }

func (w *produceWait) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, took time.Duration, _ error) {
	if key == kmsg.Produce.Int16() {
		w.Add(int64(took))
	}
}

func TestKgoEndsTheFirstWaitWithTheRecordsContext(t *testing.T) {
	withEachStart(t, func(c *startCluster) {
		c.delayNextPoll(5 * time.Second)
		cl := c.start(leaderAckProducer())
		ctx, cancel := context.WithTimeout(c.t.Context(), 50*time.Millisecond)
		defer cancel()
		start := time.Now()
		cl.ProduceSync(ctx, kgo.StringRecord("v")) // it may succeed, because this network ignores write deadlines
		assert.Equal(c.t, 50*time.Millisecond, time.Since(start))

		require.NoError(c.t, cl.ProduceSync(c.t.Context(), kgo.StringRecord("v")).FirstErr())
		assert.GreaterOrEqual(c.t, time.Since(start), 250*time.Millisecond, "the next record still waits")
	})
}
