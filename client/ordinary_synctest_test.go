//go:build synctests

package client_test

import (
	"context"
	"runtime"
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
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// These tests show that ordinary code and gateways stop neither a rollback nor the application.

func TestABlockedHookStopsNoSyncAndThenLearnsOfEveryChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.Override(dynconfig.Acks, "all")
		acks := ordersAcks(c)
		unblock := make(chan struct{})
		var reports atomic.Int32
		states := make(chan pushconfig.State, 10)
		cl := c.Client(leaderAckProducer(),
			client.WithHooks(client.Hooks{Reported: func(context.Context, *pushconfig.Report) { <-unblock; reports.Add(1) }}),
			client.WithHooks(client.Hooks{Changed: func(_ context.Context, o pushconfig.Override) { states <- o.State }}))
		produceOrder(t, cl)
		time.Sleep(minute)
		c.Override(dynconfig.Acks, "")
		time.Sleep(3 * time.Hour)
		produceOrder(t, cl)
		assert.EqualValues(t, 1, acks.Load())
		assert.False(t, c.Reports("kgo")[0].Silent)

		close(unblock)
		synctest.Wait()
		assert.EqualValues(t, 100, reports.Load(), "the blocked call, and a full queue with one change")
		require.Len(t, states, 3)
		assert.Equal(t, []pushconfig.State{pushconfig.Pending, pushconfig.Applied, ""}, []pushconfig.State{<-states, <-states, <-states})
	})
}

func TestASASLFunctionMayKeepItsContextUntilClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		auth := plain.Auth{User: "alice", Pass: "made-up"}
		c := testcluster.New(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", auth.User, auth.Pass))
		c.Admin = adminOf(t, c.PlainClient(kgo.SASL(auth.AsMechanism())))
		c.Setup(admin.Setup{})
		var kept atomic.Pointer[context.Context]
		cl := c.Client([]kgo.Opt{kgo.SASL(plain.Plain(func(ctx context.Context) (plain.Auth, error) {
			if kept.CompareAndSwap(nil, &ctx) {
				return auth, nil
			}
			return auth, (*kept.Load()).Err()
		}))})
		require.NoError(t, cl.Refresh(t.Context())) // so that kcfg calls the function first
		time.Sleep(time.Hour)
		produceOrder(t, cl)
		require.NoError(t, cl.Refresh(t.Context()))

		cl.Close()
		<-(*kept.Load()).Done()
	})
}

func TestAFailedHookThatCallsRefreshCausesOneSyncPerSecond(t *testing.T) {
	for _, isAsync := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, kfake.NumBrokers(1))
			var cl *client.Client
			cl = c.Client([]kgo.Opt{kgo.DisableClientMetrics()}, client.WithHooks(client.Hooks{Failed: func(ctx context.Context, _ error) {
				if isAsync {
					go func() { _ = cl.Refresh(ctx) }()
					go func() { _ = cl.Refresh(ctx) }()
				} else {
					_ = cl.Refresh(ctx)
				}
			}}))
			require.Error(t, cl.Refresh(t.Context()))
			time.Sleep(minute)
			assert.LessOrEqual(t, c.Conns.Load(), int64(68))
			if !isAsync { // a goroutine that outlives its hook gets the last error instead
				assert.GreaterOrEqual(t, c.Conns.Load(), int64(60))
			}

			c.Setup(admin.Setup{})
			time.Sleep(2 * time.Second) // above its limit, Refresh returns the last error
			require.NoError(t, cl.Refresh(t.Context()))
			start := time.Now()
			for range 10 {
				require.NoError(t, cl.Refresh(t.Context()))
			}
			assert.Zero(t, time.Since(start), "a healthy client has no limit")
		})
	}
}

func TestARefreshAboveItsLimitReturnsTheLastErrorAtOnce(t *testing.T) {
	for _, isSetUp := range []bool{false, true} {
		for _, hooks := range []client.Hooks{{}, {Failed: func(context.Context, error) {}}} {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t, kfake.NumBrokers(1))
				if isSetUp {
					failPolls(c.Setup(admin.Setup{}), kerr.TopicAuthorizationFailed, 1000)
				}
				cl := c.Client([]kgo.Opt{kgo.DisableClientMetrics()}, client.WithHooks(hooks))
				before := c.Conns.Load()
				require.Error(t, cl.Refresh(t.Context()))
				perSync := c.Conns.Load() - before
				for range 100 { // the invocations of a serverless function
					start := time.Now()
					require.EqualError(t, cl.Refresh(t.Context()), cl.Status().Err.Error())
					require.Zero(t, time.Since(start))
					time.Sleep(50 * time.Millisecond)
				}
				assert.InDelta(t, 8, (c.Conns.Load()-before)/perSync, 2, "syncs in 5 seconds")
			})
		}
	}
}

func TestAReportedHookThatCallsRefreshCausesOneSyncPerSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		var cl *client.Client
		var reports atomic.Int32
		cl = c.Client(nil, client.WithHooks(client.Hooks{Reported: func(ctx context.Context, _ *pushconfig.Report) {
			if reports.Add(1) < 100 { // or time would not pass without the limit
				_ = cl.Refresh(ctx)
			}
		}}))
		require.NoError(t, cl.Refresh(t.Context()))
		time.Sleep(minute)
		assert.InDelta(t, 64, reports.Load(), 4)
	})
}

func TestAHookThatDoesNotCallRefreshDoesNotLimitIt(t *testing.T) {
	for _, takes := range []time.Duration{0, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			cl := c.Client(nil, client.WithHooks(client.Hooks{Reported: func(ctx context.Context, _ *pushconfig.Report) { timex.Sleep(ctx, takes) }}))
			start := time.Now()
			for range 20 {
				require.NoError(t, cl.Refresh(t.Context()))
			}
			assert.Zero(t, time.Since(start))
		})
	}
}

func TestASASLFunctionThatForgetsToCancelLeaksNoGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSASLCluster(t)
		type key struct{}
		var last atomic.Pointer[context.Context]
		cl := c.Client([]kgo.Opt{kgo.SASL(plain.Plain(func(ctx context.Context) (plain.Auth, error) {
			derived, forgotten := context.WithCancel(context.WithValue(ctx, key{}, true))
			_ = forgotten
			last.Store(&derived)
			return plain.Auth{User: "alice", Pass: "pass"}, nil
		}))}, client.DisableConfigsPush())
		countAfter := func(syncs int) int {
			for range syncs {
				require.NoError(t, cl.Refresh(t.Context()))
			}
			synctest.Wait()
			return runtime.NumGoroutine()
		}
		before := countAfter(1)
		assert.Less(t, countAfter(50), before+25)

		derived := *last.Load()
		require.NoError(t, derived.Err())
		cl.Close()
		<-derived.Done()
		assert.Equal(t, context.DeadlineExceeded, derived.Err())
	})
}

// limitSessions makes a gateway reject each JoinGroup whose session timeout exceeds the result.
func limitSessions(c *testcluster.Cluster, millis int32) *atomic.Int32 {
	limit := new(atomic.Int32)
	limit.Store(millis)
	c.ControlKey(kmsg.JoinGroup.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
		resp.ErrorCode = kerr.PolicyViolation.Code
		return resp, nil, r.(*kmsg.JoinGroupRequest).SessionTimeoutMillis > limit.Load()
	})
	return limit
}

func TestAMemberFallsBackIfAGatewayRefusesItsSessionTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		limitSessions(c, 60_000)
		c.Override(sessionKey, "120000")
		var lost atomic.Int64
		members, generation := startMembers(c, 1, countLostPartitions(&lost))
		time.Sleep(time.Second)
		assert.Equal(t, "refused 45000", stateOf(members[0], sessionKey))
		assert.Positive(t, generation())

		for _, step := range [][2]string{{"50000", "applied 50000"}, {"70000", "refused 50000"}, {"", ""}} {
			c.Override(sessionKey, step[0])
			time.Sleep(5 * minute)
			assert.Equal(t, step[1], stateOf(members[0], sessionKey))
		}
		assert.Zero(t, lost.Load())
	})
}

func TestAMemberGetsItsOverrideAfterAGatewayHasRefusedEveryJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		limit := limitSessions(c, 0)
		c.Override(sessionKey, "120000")
		var changes atomic.Int32
		member := c.Client([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders")},
			client.WithHooks(client.Hooks{Changed: func(context.Context, pushconfig.Override) { changes.Add(1) }}))
		time.Sleep(minute)
		changes.Store(0)
		time.Sleep(4 * minute)
		assert.Zero(t, changes.Load(), "the retries change nothing")
		o, _ := member.Status().Override(sessionKey)
		assert.Contains(t, o.Reason, "its joins fail with POLICY_VIOLATION")

		limit.Store(120_000)
		time.Sleep(20 * time.Second)
		assert.Equal(t, "applied 120000", stateOf(member, sessionKey))
	})
}

func TestAClientThatClosesWhileAnOverrideIsFailingStaysListedEvenAfterASimilarClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Override(dynconfig.Acks, "all")
		healthy := c.Client(leaderAckProducer())
		produceOrder(t, healthy)
		time.Sleep(time.Second)
		require.Len(t, c.Reports("kgo"), 1)
		healthy.Close()
		require.Empty(t, c.Reports("kgo"))

		id := c.TopicInfo("orders").TopicID
		c.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			topic := r.(*kmsg.ProduceRequest).Topics[0]
			resp := r.ResponseKind().(*kmsg.ProduceResponse)
			rejected := kmsg.ProduceResponseTopicPartition{Partition: topic.Partitions[0].Partition, ErrorCode: kerr.NotEnoughReplicas.Code}
			resp.Topics = []kmsg.ProduceResponseTopic{{TopicID: id, Partitions: []kmsg.ProduceResponseTopicPartition{rejected}}}
			return resp, nil, topic.TopicID == id
		})
		failing := c.Client(append(leaderAckProducer(), kgo.RecordRetries(1)))
		require.ErrorIs(t, failing.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(), kerr.NotEnoughReplicas)
		failing.Close()
		reports := c.Reports("kgo")
		require.Len(t, reports, 1)
		assert.True(t, reports[0].Closed)
		assert.Equal(t, kerr.NotEnoughReplicas.Message, reports[0].Overrides[0].Problem)
		assert.Equal(t, []string{"orders"}, reports[0].RejectedTopics[dynconfig.Acks])
	})
}
