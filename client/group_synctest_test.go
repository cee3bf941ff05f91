//go:build synctests

package client_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// rareFetches keeps idle consumers cheap in tests that simulate a long time.
var rareFetches = kgo.FetchMaxWait(2 * minute)

// members makes a group and returns its generation.
func members(c *testcluster.Cluster, n int, opts ...kgo.Opt) (out []*client.Client, generation func() int32) {
	for range n {
		cl := c.Client(append([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), rareFetches}, opts...))
		go testcluster.Poll(cl.Client)
		out = append(out, cl)
	}
	return out, func() int32 {
		_, g := out[0].GroupMetadata()
		return g
	}
}

func sessionOf(r *kmsg.JoinGroupRequest) int32 { return r.SessionTimeoutMillis }

func TestANewSessionTimeoutTakesOneRebalanceWithinAnIntervalAndAMinute(t *testing.T) {
	for _, n := range []int{1, 2, 5} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
			cls, generation := members(c, n)
			time.Sleep(5 * minute)
			before := generation()
			require.Positive(t, before)
			c.Override("session.timeout.ms", "20000")
			time.Sleep(3*minute + 10*time.Second)
			assert.Equal(t, before+1, generation(), "one rebalance for %d members", n)
			time.Sleep(5 * minute)
			assert.Equal(t, before+1, generation())
			for _, cl := range cls {
				o, _ := cl.Status().Override("session.timeout.ms")
				assert.Equal(t, pushconfig.Applied, o.State, o.Reason)
			}
			c.Override("session.timeout.ms", "")
			time.Sleep(5 * minute)
			assert.Equal(t, before+2, generation(), "and one for the way back")
		})
	}
}

func TestAShortIntervalShortensTheWaitBeforeTheRejoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: time.Second})
		session := last(c, kmsg.JoinGroup, sessionOf)
		_, generation := members(c, 2)
		time.Sleep(10 * time.Second)
		for _, change := range []struct {
			value string
			want  int
		}{{"20000", 20_000}, {"", 45_000}} {
			before := generation()
			c.Override("session.timeout.ms", change.value)
			time.Sleep(8 * time.Second) // three intervals and the slack
			assert.EqualValues(t, change.want, session.Load())
			time.Sleep(10 * time.Second)
			assert.Equal(t, before+1, generation())
		}
	})
}

func TestTheFirstJoinHasTheOverride(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Override("session.timeout.ms", "20000")
		session := last(c, kmsg.JoinGroup, sessionOf)
		_, generation := members(c, 1)
		time.Sleep(4 * time.Second)
		assert.EqualValues(t, 1, generation())
		assert.EqualValues(t, 20_000, session.Load())
	})
}

func TestASessionTimeoutThatTheBrokersRefuseIsTriedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		cls, generation := members(c, 1, kgo.HeartbeatInterval(15*time.Second))
		time.Sleep(minute)
		before := generation()
		c.Override("session.timeout.ms", "1700000") // above group.max.session.timeout.ms of kfake
		time.Sleep(130 * minute)                    // a refusal is remembered for an hour
		assert.Equal(t, before+1, generation(), "it joined again, with its own")
		o, _ := cls[0].Status().Override("session.timeout.ms")
		assert.Equal(t, pushconfig.Refused, o.State)
		assert.Contains(t, o.Reason, "group.max.session.timeout.ms")
	})
}

func TestHeartbeatsFollowTheOverrideThroughRebalances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		var beats atomic.Int64
		c.ControlKey(kmsg.Heartbeat.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			beats.Add(1)
			return nil, nil, false
		})
		cls, generation := members(c, 1)
		time.Sleep(minute)
		a := generation()
		c.Override("heartbeat.interval.ms", "500")
		time.Sleep(2 * minute)
		for range 3 {
			cls[0].ForceRebalance()
			time.Sleep(10 * time.Second)
			before := beats.Load()
			time.Sleep(minute)
			assert.InDelta(t, 130, beats.Load()-before, 12) // with those of kgo
		}
		assert.Equal(t, a+3, generation())
		c.Override("heartbeat.interval.ms", "")
		time.Sleep(2 * minute)
		before := beats.Load()
		time.Sleep(minute)
		assert.InDelta(t, 20, beats.Load()-before, 2)
	})
}

// lost counts the topics of which members lose partitions.
func lost(n *atomic.Int64) kgo.Opt {
	return kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, m map[string][]int32) { n.Add(int64(len(m))) })
}

// The values are the same in the code, or less dangerous.
func TestNoOverrideOfTheGroupPutsAMemberOut(t *testing.T) {
	for _, o := range [][]string{
		{"session.timeout.ms", "1800000", "heartbeat.interval.ms", "600000"}, // rarer than the rebalance timeout
		{"session.timeout.ms", "6000"},
		{"heartbeat.interval.ms", "44000"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, kfake.GroupMaxSessionTimeout(30*minute)).Setup(admin.Setup{Interval: minute}) // as Kafka
			_, err := c.Admin.AlterOverrides(t.Context(), admin.Change{}, set(dynconfig.User("ANONYMOUS"), o...))
			require.NoError(t, err)
			var n atomic.Int64
			members(c, 2, lost(&n))
			time.Sleep(4 * minute)
			members(c, 1, lost(&n))
			time.Sleep(12 * minute) // longer than the longest heartbeat interval
			assert.Zero(t, n.Load(), "%v", o)
			assert.Len(t, c.GroupInfo("g").Members, 3, "%v", o)
		})
	}
}

// Brokers before 4.0 make a classic group for a client that asks for KIP-848.
func TestAGroupWithoutAnOverrideDoesNotRebalance(t *testing.T) {
	for _, version := range []*kversion.Versions{kversion.V3_9_0(), kversion.Stable()} {
		for _, opts := range [][]kgo.Opt{{kgo.ServerSideBalancer()}, {kgo.Balancers(kgo.RangeBalancer())}, {kgo.InstanceID("first")}} {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t, kfake.MaxVersions(version)).Setup(admin.Setup{})
				_, generation := members(c, 1, opts...)
				members(c, 1, append(opts, kgo.InstanceID("second"))...)
				time.Sleep(4 * minute)
				before := generation()
				require.Positive(t, before)
				time.Sleep(20 * minute) // four intervals; a rejoin waits for three at most
				assert.Equal(t, before, generation())
			})
		}
	}
}

func TestWhatHasNoSessionTimeoutGetsNone(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{
		"not in a consumer group": {kgo.ConsumeTopics("orders")},
		"transactional":           {kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("g"), kgo.TransactionalID("t")},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
			cl := c.Client(opts)
			go testcluster.Poll(cl.Client)
			time.Sleep(minute)
			_, before := cl.GroupMetadata()
			c.Override("session.timeout.ms", "20000")
			time.Sleep(10 * minute)
			o, _ := cl.Status().Override("session.timeout.ms")
			assert.Equal(t, pushconfig.NotApplicable, o.State, "%s: %s", name, o.Reason)
			_, generation := cl.GroupMetadata()
			assert.Equal(t, before, generation, name)
		})
	}
}

// The coordinator keeps the session timeout of the last join.
func TestARemovedSessionTimeoutIsShownUntilTheNextJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: 10 * minute})
		c.Override("session.timeout.ms", "20000")
		cls, generation := members(c, 1)
		time.Sleep(minute)
		before := generation()
		c.Override("session.timeout.ms", "")
		require.NoError(t, cls[0].Refresh(t.Context()))
		o, _ := cls[0].Status().Override("session.timeout.ms")
		assert.Equal(t, []any{pushconfig.Pending, "20000", "45000"}, []any{o.State, o.InForce, o.Own})
		time.Sleep(12 * minute)
		assert.Empty(t, cls[0].Status().Overrides)
		assert.Equal(t, before+1, generation())
	})
}

// A change of user or a late look is no change by an operator.
func TestOnlyAnOperatorMakesANewGeneration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.Unreachable.Store(true) // for the first looks: the members join without them
		var cls []*client.Client
		for range 2 {
			cl := c.Client([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), rareFetches})
			cls = append(cls, cl)
			go testcluster.Poll(cl.Client)
		}
		c.Override("session.timeout.ms", "20000")
		var blocked atomic.Bool
		blocked.Store(true)
		c.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			if f := r.(*kmsg.FetchRequest); f.SessionEpoch == -1 && blocked.Load() { // one of ours
				resp := r.ResponseKind().(*kmsg.FetchResponse)
				resp.ErrorCode = 56 // KAFKA_STORAGE_ERROR
				return resp, nil, true
			}
			return nil, nil, false
		})
		c.Unreachable.Store(false)
		time.Sleep(5 * minute)
		_, before := cls[0].GroupMetadata()
		require.Positive(t, before)
		blocked.Store(false)
		time.Sleep(15 * minute)
		_, after := cls[0].GroupMetadata()
		assert.Equal(t, before, after, "found by a look that came late")
		o, _ := cls[0].Status().Override("session.timeout.ms")
		assert.Equal(t, pushconfig.Pending, o.State, o.Reason)
	})
}
