//go:build synctests

package client_test

import (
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

func TestANewSessionTimeoutTakesOneRebalanceWithinAnIntervalAndAMinute(t *testing.T) {
	for _, n := range []int{1, 2, 5} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
			clients, generation := startMembers(c, n)
			time.Sleep(5 * minute)
			before := generation()
			require.Positive(t, before)
			c.Override("session.timeout.ms", "20000")
			time.Sleep(3*minute + 10*time.Second)
			assert.Equal(t, before+1, generation(), "one rebalance for %d members", n)
			time.Sleep(5 * minute)
			assert.Equal(t, before+1, generation())
			for _, cl := range clients {
				o, _ := cl.Status().Override("session.timeout.ms")
				assert.Equal(t, pushconfig.Applied, o.State, o.Reason)
			}
			c.Override("session.timeout.ms", "")
			time.Sleep(5 * minute)
			assert.Equal(t, before+2, generation(), "one more rebalance after the removal")
		})
	}
}

func TestAShortIntervalShortensTheWaitBeforeTheRejoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: time.Second})
		sessionTimeout := recordLast(c, kmsg.JoinGroup, sessionTimeoutOf)
		_, generation := startMembers(c, 2)
		time.Sleep(10 * time.Second)
		for _, change := range []struct {
			value string
			want  int
		}{{"20000", 20_000}, {"", 45_000}} {
			before := generation()
			c.Override("session.timeout.ms", change.value)
			time.Sleep(8 * time.Second) // three intervals plus pollSlack
			assert.EqualValues(t, change.want, sessionTimeout.Load())
			time.Sleep(10 * time.Second)
			assert.Equal(t, before+1, generation())
		}
	})
}

func TestFirstJoinCarriesTheOverride(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Override("session.timeout.ms", "20000")
		sessionTimeout := recordLast(c, kmsg.JoinGroup, sessionTimeoutOf)
		_, generation := startMembers(c, 1)
		time.Sleep(4 * time.Second)
		assert.EqualValues(t, 1, generation())
		assert.EqualValues(t, 20_000, sessionTimeout.Load())
	})
}

func TestASessionTimeoutThatTheBrokersRefuseIsTriedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		clients, generation := startMembers(c, 1, kgo.HeartbeatInterval(15*time.Second))
		time.Sleep(minute)
		before := generation()
		c.Override("session.timeout.ms", "1700000") // above kfake's group.max.session.timeout.ms
		time.Sleep(130 * minute)                    // a refusal is remembered for an hour
		assert.Equal(t, before+1, generation(), "the member rejoined with its configured timeout")
		o, _ := clients[0].Status().Override("session.timeout.ms")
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
		clients, generation := startMembers(c, 1)
		time.Sleep(minute)
		initial := generation()
		c.Override("heartbeat.interval.ms", "500")
		time.Sleep(2 * minute)
		for range 3 {
			clients[0].ForceRebalance()
			time.Sleep(10 * time.Second)
			before := beats.Load()
			time.Sleep(minute)
			assert.InDelta(t, 130, beats.Load()-before, 12) // 120 per minute at 500ms, plus up to 20 from kgo
		}
		assert.Equal(t, initial+3, generation())
		c.Override("heartbeat.interval.ms", "")
		time.Sleep(2 * minute)
		before := beats.Load()
		time.Sleep(minute)
		assert.InDelta(t, 20, beats.Load()-before, 2) // only kgo's heartbeats, one every 3s
	})
}

// An override must be no more dangerous than the same value set in code.
func TestExtremeGroupOverridesDoNotEvictAMember(t *testing.T) {
	for _, o := range [][]string{
		{"session.timeout.ms", "1800000", "heartbeat.interval.ms", "600000"}, // longer than the rebalance timeout
		{"session.timeout.ms", "6000"},
		{"heartbeat.interval.ms", "44000"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, kfake.GroupMaxSessionTimeout(30*minute)).Setup(admin.Setup{Interval: minute}) // Kafka's default
			_, err := c.Admin.AlterOverrides(t.Context(), admin.Change{}, setAlteration(dynconfig.User("ANONYMOUS"), o...))
			require.NoError(t, err)
			var losses atomic.Int64
			startMembers(c, 2, countLostPartitions(&losses))
			time.Sleep(4 * minute)
			startMembers(c, 1, countLostPartitions(&losses))
			time.Sleep(12 * minute) // longer than the longest heartbeat interval
			assert.Zero(t, losses.Load(), "%v", o)
			assert.Len(t, c.GroupInfo("g").Members, 3, "%v", o)
		})
	}
}

// On brokers before 4.0, a client that asks for KIP-848 joins a classic group.
func TestAGroupWithoutAnOverrideDoesNotRebalance(t *testing.T) {
	for _, version := range []*kversion.Versions{kversion.V3_9_0(), kversion.Stable()} {
		for _, opts := range [][]kgo.Opt{{kgo.ServerSideBalancer()}, {kgo.Balancers(kgo.RangeBalancer())}, {kgo.InstanceID("first")}} {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t, kfake.MaxVersions(version)).Setup(admin.Setup{})
				_, generation := startMembers(c, 1, opts...)
				startMembers(c, 1, append(opts, kgo.InstanceID("second"))...)
				time.Sleep(4 * minute)
				before := generation()
				require.Positive(t, before)
				time.Sleep(20 * minute) // four intervals; a rejoin would happen within three
				assert.Equal(t, before, generation())
			})
		}
	}
}

func TestSessionTimeoutIsNotApplicableToGrouplessOrTransactionalClients(t *testing.T) {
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
		clients, generation := startMembers(c, 1)
		time.Sleep(minute)
		before := generation()
		c.Override("session.timeout.ms", "")
		require.NoError(t, clients[0].Refresh(t.Context()))
		o, _ := clients[0].Status().Override("session.timeout.ms")
		assert.Equal(t, []any{pushconfig.Pending, "20000", "45000"}, []any{o.State, o.InForce, o.Own})
		time.Sleep(12 * minute)
		assert.Empty(t, clients[0].Status().Overrides)
		assert.Equal(t, before+1, generation())
	})
}

func TestDelayedFirstPollCausesOneRebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.Unreachable.Store(true) // the first polls fail, so the members join without overrides
		var clients []*client.Client
		for range 2 {
			cl := c.Client([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), rareFetches})
			clients = append(clients, cl)
			go testcluster.Poll(cl.Client)
		}
		c.Override("session.timeout.ms", "20000")
		var failPolls atomic.Bool
		failPolls.Store(true)
		c.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			if f := r.(*kmsg.FetchRequest); f.SessionEpoch == -1 && failPolls.Load() { // kcfg fetches without a session
				resp := r.ResponseKind().(*kmsg.FetchResponse)
				resp.ErrorCode = 56 // KAFKA_STORAGE_ERROR
				return resp, nil, true
			}
			return nil, nil, false
		})
		c.Unreachable.Store(false)
		time.Sleep(5 * minute)
		_, before := clients[0].GroupMetadata()
		require.Positive(t, before)
		failPolls.Store(false)
		time.Sleep(15 * minute)
		_, after := clients[0].GroupMetadata()
		assert.Equal(t, before+1, after)
		for _, cl := range clients {
			assert.Equal(t, "applied 20000", stateOf(cl, sessionKey))
		}
	})
}
