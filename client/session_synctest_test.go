//go:build synctests

package client_test

import (
	"strings"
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
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

// coordinator refuses session timeouts above a limit that can change.
type coordinator struct {
	limit atomic.Int32
	mu    sync.Mutex
	joins []int32
}

func newCoordinator(c *testcluster.Cluster, limit int32) *coordinator {
	co := new(coordinator)
	co.limit.Store(limit)
	c.ControlKey(kmsg.JoinGroup.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		session := r.(*kmsg.JoinGroupRequest).SessionTimeoutMillis
		co.mu.Lock()
		defer co.mu.Unlock()
		co.joins = append(co.joins, session)
		resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
		resp.ErrorCode = kerr.InvalidSessionTimeout.Code
		return resp, nil, session > co.limit.Load()
	})
	return co
}

// after waits, and returns the session timeouts of the joins since the last call.
func (co *coordinator) after(d time.Duration) (joins []int32) {
	time.Sleep(d)
	co.mu.Lock()
	defer co.mu.Unlock()
	joins, co.joins = co.joins, nil
	return joins
}

// stateOf returns the state of an override and the value in force.
func stateOf(cl *client.Client, key string) string {
	o, _ := cl.Status().Override(key)
	return strings.TrimSpace(string(o.State) + " " + o.InForce)
}

const sessionKey = dynconfig.SessionTimeout

func TestARefusedSessionTimeoutCostsOneJoinGroupAndIsNotRefusedForEver(t *testing.T) {
	for _, version := range []*kversion.Versions{kversion.V3_2_0(), kversion.Stable()} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, kfake.MaxVersions(version)).Setup(admin.Setup{Interval: minute})
			co := newCoordinator(c, 50_000)
			c.Override(sessionKey, "20000")
			var n atomic.Int64
			cls, _ := members(c, 1, lost(&n))
			cl := cls[0]
			rejoin := func() []int32 { cl.ForceRebalance(); return co.after(time.Second) }
			co.after(minute)

			c.Override(sessionKey, "60000")
			assert.Equal(t, []int32{60_000, 20_000}, co.after(5*minute), "the value before it stays")
			assert.Equal(t, "refused 20000", stateOf(cl, sessionKey))
			assert.Equal(t, []int64{60_000}, c.Reports("kgo")[0].Limits.RefusedSessionMillis)
			assert.Equal(t, []int32{20_000}, rejoin())

			co.limit.Store(60_000)
			c.Override("fetch.min.bytes", "5")
			assert.Empty(t, co.after(5*minute), "another key makes no generation")
			assert.Equal(t, []int32{60_000}, rejoin(), "after the operator's next change")
			assert.Equal(t, "applied 60000", stateOf(cl, sessionKey))

			co.limit.Store(50_000)
			assert.Equal(t, []int32{60_000, 20_000}, rejoin())
			co.limit.Store(60_000)
			assert.Empty(t, co.after(time.Hour))
			assert.Equal(t, []int32{60_000}, rejoin(), "with a join that happens anyway")
			assert.Zero(t, n.Load())
		})
	}
}

func TestOldBrokersGetASessionTimeoutWithoutAForcedJoin(t *testing.T) {
	for _, version := range []*kversion.Versions{kversion.V2_3_0(), kversion.V3_1_0()} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
			co := newCoordinator(c, 50_000)
			cls, _ := members(c, 1, kgo.MaxVersions(version))
			co.after(minute)
			c.Override(sessionKey, "60000")
			assert.Empty(t, co.after(10*minute))
			assert.Equal(t, "pending 45000", stateOf(cls[0], sessionKey))
			cls[0].ForceRebalance()
			assert.Equal(t, []int32{60_000, 45_000}, co.after(time.Second))
		})
	}
}

func TestAMemberThatLooksLateMakesNoSecondGeneration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		_, generation := members(c, 1, kgo.Dialer(c.Net.DialContext))
		late, _ := members(c, 1, kgo.ConnIdleTimeout(15*minute))
		time.Sleep(minute)
		before := generation()
		c.Unreachable.Store(true) // the connections that it has stay
		c.Override(sessionKey, "20000")
		time.Sleep(4 * minute)
		c.Unreachable.Store(false)
		time.Sleep(10 * minute)
		assert.Equal(t, before+1, generation())
		assert.Equal(t, "pending 45000", stateOf(late[0], sessionKey))
	})
}

func TestOnlyWhatIsStillWantedMakesAJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		co := newCoordinator(c, 50_000)
		cls, _ := members(c, 1)
		co.after(minute)
		for _, value := range []string{"20000", "", "45000"} {
			c.Override(sessionKey, value)
			require.NoError(t, cls[0].Refresh(t.Context()))
		}
		assert.Empty(t, co.after(5*minute), "it was taken back in time")

		startTrial(c, sessionKey, "", dynconfig.Trial{Value: new("20000"), Until: time.Now().Add(10 * minute)})
		assert.Equal(t, []int32{20_000, 45_000}, co.after(15*minute), "a trial begins and ends")

		startTrial(c, sessionKey, "", dynconfig.Trial{Value: new("20000"), Until: time.Now().Add(10 * minute)})
		time.Sleep(10*minute - time.Second)
		c.Override(sessionKey, "20000")
		assert.Equal(t, []int32{20_000}, co.after(5*minute), "it was confirmed in its last second")
	})
}

func TestAddedHeartbeatsContinueUntilTheMemberLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.Override(sessionKey, "6000")
		c.Override(dynconfig.HeartbeatInterval, "2000")
		var beats atomic.Int32
		last(c, kmsg.Heartbeat, func(r *kmsg.HeartbeatRequest) int32 {
			assert.Equal(t, new("static"), r.InstanceID)
			return beats.Add(1)
		})
		inAMinute := func() int32 {
			time.Sleep(minute)
			beats.Store(0)
			time.Sleep(minute)
			return beats.Load()
		}
		cls, generation := members(c, 1, kgo.HeartbeatInterval(5900*time.Millisecond), kgo.InstanceID("static"))
		assert.InDelta(t, 31, inAMinute(), 1)
		_, err := kadm.NewClient(cls[0].Client).LeaveGroup(t.Context(), kadm.LeaveGroup("g").InstanceIDs("another"))
		require.NoError(t, err)
		assert.InDelta(t, 31, inAMinute(), 1, "it removed another member")
		for _, addr := range c.ListenAddrs() {
			c.Net.Break(addr)
		}
		assert.InDelta(t, 31, inAMinute(), 1, "on new connections")
		assert.EqualValues(t, 1, generation())
		cls[0].LeaveGroup()
		assert.Zero(t, inAMinute())
	})
}

func TestHeartbeatsCountAsAppliedOnlyWhileTheyArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key = dynconfig.HeartbeatInterval
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		co := newCoordinator(c, 0)
		c.Override(key, "1000")
		cls, _ := members(c, 1)
		later := func() string { time.Sleep(minute); return stateOf(cls[0], key) }
		assert.Equal(t, "pending 3000", later(), "every join is refused")
		co.limit.Store(45_000)
		assert.Equal(t, "applied 1000", later())
		c.Unreachable.Store(true)
		for _, addr := range c.ListenAddrs() {
			c.Net.Break(addr)
		}
		assert.Equal(t, "pending 3000", later())
		c.Unreachable.Store(false)
		assert.Equal(t, "applied 1000", later())
		cls[0].LeaveGroup()
		assert.Equal(t, "not applicable 3000", later())
	})
}

func TestRemovingAnotherMemberCancelsNoJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		cls, _ := members(c, 1)
		time.Sleep(minute)
		c.Override(sessionKey, "20000")
		require.NoError(t, cls[0].Refresh(t.Context()))
		_, err := kadm.NewClient(cls[0].Client).LeaveGroup(t.Context(), kadm.LeaveGroup("g").InstanceIDs("another"))
		require.NoError(t, err)
		time.Sleep(3 * minute)
		assert.Equal(t, "applied 20000", stateOf(cls[0], sessionKey))
	})
}
