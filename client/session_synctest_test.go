//go:build synctests

package client_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

// fakeCoordinator records the session timeout of each JoinGroup, and refuses those above maxSessionTimeout.
type fakeCoordinator struct {
	maxSessionTimeout atomic.Int32
	mu                sync.Mutex
	joins             []int32
}

func newFakeCoordinator(c *testcluster.Cluster, limit int32) *fakeCoordinator {
	coordinator := new(fakeCoordinator)
	coordinator.maxSessionTimeout.Store(limit)
	c.ControlKey(kmsg.JoinGroup.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		sessionTimeout := r.(*kmsg.JoinGroupRequest).SessionTimeoutMillis
		coordinator.mu.Lock()
		defer coordinator.mu.Unlock()
		coordinator.joins = append(coordinator.joins, sessionTimeout)
		resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
		resp.ErrorCode = kerr.InvalidSessionTimeout.Code
		return resp, nil, sessionTimeout > coordinator.maxSessionTimeout.Load()
	})
	return coordinator
}

// joinsAfter sleeps for d, and returns the session timeouts of the joins since the previous call.
func (coordinator *fakeCoordinator) joinsAfter(d time.Duration) (joins []int32) {
	time.Sleep(d)
	coordinator.mu.Lock()
	defer coordinator.mu.Unlock()
	joins, coordinator.joins = coordinator.joins, nil
	return joins
}

func TestRefusedSessionTimeoutCostsOneJoinGroupAndIsRetriedLater(t *testing.T) {
	for _, version := range []*kversion.Versions{kversion.V3_2_0(), kversion.Stable()} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, kfake.MaxVersions(version)).Setup(admin.Setup{Interval: minute})
			coordinator := newFakeCoordinator(c, 50_000)
			c.Override(sessionKey, "20000")
			var losses atomic.Int64
			clients, _ := startMembers(c, 1, countLostPartitions(&losses))
			cl := clients[0]
			rejoin := func() []int32 { cl.ForceRebalance(); return coordinator.joinsAfter(time.Second) }
			coordinator.joinsAfter(minute)

			c.Override(sessionKey, "60000")
			assert.Equal(t, []int32{60_000, 20_000}, coordinator.joinsAfter(5*minute), "the member falls back to the previous override")
			assert.Equal(t, "refused 20000", stateOf(cl, sessionKey))
			assert.Equal(t, []int64{60_000}, c.Reports("kgo")[0].Limits.RefusedSessionMillis)
			assert.Equal(t, []int32{20_000}, rejoin())

			coordinator.maxSessionTimeout.Store(60_000)
			c.Override("fetch.min.bytes", "5")
			assert.Empty(t, coordinator.joinsAfter(5*minute), "a change of another key forces no rejoin")
			assert.Equal(t, []int32{60_000}, rejoin(), "after the operator's next change")
			assert.Equal(t, "applied 60000", stateOf(cl, sessionKey))

			coordinator.maxSessionTimeout.Store(50_000)
			assert.Equal(t, []int32{60_000, 20_000}, rejoin())
			coordinator.maxSessionTimeout.Store(60_000)
			assert.Empty(t, coordinator.joinsAfter(time.Hour))
			assert.Equal(t, []int32{60_000}, rejoin(), "with a join that happens anyway")
			assert.Zero(t, losses.Load())
		})
	}
}

func TestOldBrokersGetASessionTimeoutWithoutAForcedJoin(t *testing.T) {
	for _, version := range []*kversion.Versions{kversion.V2_3_0(), kversion.V3_1_0()} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
			coordinator := newFakeCoordinator(c, 50_000)
			clients, _ := startMembers(c, 1, kgo.MaxVersions(version))
			coordinator.joinsAfter(minute)
			c.Override(sessionKey, "60000")
			assert.Empty(t, coordinator.joinsAfter(10*minute))
			assert.Equal(t, "pending 45000", stateOf(clients[0], sessionKey))
			clients[0].ForceRebalance()
			assert.Equal(t, []int32{60_000, 45_000}, coordinator.joinsAfter(time.Second))
		})
	}
}

func TestMemberThatPollsLateCausesNoSecondRebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		_, generation := startMembers(c, 1, kgo.Dialer(c.Net.DialContext))
		late, _ := startMembers(c, 1, kgo.ConnIdleTimeout(15*minute))
		time.Sleep(minute)
		before := generation()
		c.Unreachable.Store(true) // open connections stay open
		c.Override(sessionKey, "20000")
		time.Sleep(4 * minute)
		c.Unreachable.Store(false)
		time.Sleep(10 * minute)
		assert.Equal(t, before+1, generation())
		assert.Equal(t, "pending 45000", stateOf(late[0], sessionKey))
	})
}

func TestMemberRejoinsOnlyIfTheDesiredSessionTimeoutStillDiffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		coordinator := newFakeCoordinator(c, 50_000)
		clients, _ := startMembers(c, 1)
		coordinator.joinsAfter(minute)
		for _, value := range []string{"20000", "", "45000"} {
			c.Override(sessionKey, value)
			require.NoError(t, clients[0].Refresh(t.Context()))
		}
		assert.Empty(t, coordinator.joinsAfter(5*minute), "the override was reverted before the rejoin")

		startTrial(c, sessionKey, "", dynconfig.Trial{Value: new("20000"), Until: time.Now().Add(10 * minute)})
		assert.Equal(t, []int32{20_000, 45_000}, coordinator.joinsAfter(15*minute), "a trial begins and ends")

		startTrial(c, sessionKey, "", dynconfig.Trial{Value: new("20000"), Until: time.Now().Add(10 * minute)})
		time.Sleep(10*minute - time.Second)
		c.Override(sessionKey, "20000")
		assert.Equal(t, []int32{20_000}, coordinator.joinsAfter(5*minute), "the trial was confirmed in its last second")
	})
}

func TestExtraHeartbeatsContinueUntilTheMemberLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.Override(sessionKey, "6000")
		c.Override(dynconfig.HeartbeatInterval, "2000")
		var beats atomic.Int32
		recordLast(c, kmsg.Heartbeat, func(r *kmsg.HeartbeatRequest) int32 {
			assert.Equal(t, new("static"), r.InstanceID)
			return beats.Add(1)
		})
		beatsPerMinute := func() int32 {
			time.Sleep(minute)
			beats.Store(0)
			time.Sleep(minute)
			return beats.Load()
		}
		clients, generation := startMembers(c, 1, kgo.HeartbeatInterval(5900*time.Millisecond), kgo.InstanceID("static"))
		assert.InDelta(t, 31, beatsPerMinute(), 1) // about one heartbeat every 2s
		_, err := kadm.NewClient(clients[0].Client).LeaveGroup(t.Context(), kadm.LeaveGroup("g").InstanceIDs("another"))
		require.NoError(t, err)
		assert.InDelta(t, 31, beatsPerMinute(), 1, "after the client removed another member")
		for _, addr := range c.ListenAddrs() {
			c.Net.Break(addr)
		}
		assert.InDelta(t, 31, beatsPerMinute(), 1, "on new connections")
		assert.EqualValues(t, 1, generation())
		clients[0].LeaveGroup()
		assert.Zero(t, beatsPerMinute())
	})
}

func TestHeartbeatsCountAsAppliedOnlyWhileTheyArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key = dynconfig.HeartbeatInterval
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		coordinator := newFakeCoordinator(c, 0)
		c.Override(key, "1000")
		clients, _ := startMembers(c, 1)
		stateAfterAMinute := func() string { time.Sleep(minute); return stateOf(clients[0], key) }
		assert.Equal(t, "pending 3000", stateAfterAMinute(), "every join is refused")
		coordinator.maxSessionTimeout.Store(45_000)
		assert.Equal(t, "applied 1000", stateAfterAMinute())
		c.Unreachable.Store(true)
		for _, addr := range c.ListenAddrs() {
			c.Net.Break(addr)
		}
		assert.Equal(t, "pending 3000", stateAfterAMinute())
		c.Unreachable.Store(false)
		assert.Equal(t, "applied 1000", stateAfterAMinute())
		clients[0].LeaveGroup()
		assert.Equal(t, "not applicable 3000", stateAfterAMinute())
	})
}

func TestRemovingAnotherMemberDoesNotCancelTheRejoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		clients, _ := startMembers(c, 1)
		time.Sleep(minute)
		c.Override(sessionKey, "20000")
		require.NoError(t, clients[0].Refresh(t.Context()))
		_, err := kadm.NewClient(clients[0].Client).LeaveGroup(t.Context(), kadm.LeaveGroup("g").InstanceIDs("another"))
		require.NoError(t, err)
		time.Sleep(3 * minute)
		assert.Equal(t, "applied 20000", stateOf(clients[0], sessionKey))
	})
}
