package override

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// refusedRetryDelay is how long a session timeout is skipped after the coordinator has refused it. The
// timeout is then tried again, because the brokers' limits may have changed.
const refusedRetryDelay = time.Hour

// Group tracks the client's membership in a classic consumer group by observing its requests. It decides
// which session timeout a JoinGroup carries, and when the client must rejoin to change that timeout. Session
// timeouts are in milliseconds.
type Group struct {
	mu sync.Mutex

	overrides []int32             // the session timeouts to try, highest precedence first
	refusedAt map[int32]time.Time // when the coordinator refused each session timeout
	rejoinAt  time.Time           // when to force a rejoin, or zero for never

	isMember bool

	// These fields describe the last JoinGroup.
	configuredTimeout int32 // the session timeout that kgo wrote
	sentTimeout       int32 // the session timeout that was sent or, after a refusal, will be sent next
	joinedAt          time.Time
	oldBroker         bool // before Kafka 3.2, a broker reads the session timeout only when a new member joins

	// kgoHeartbeatAt is when kgo last sent a Heartbeat or SyncGroup. It is zero during a join.
	kgoHeartbeatAt time.Time
	// lastHeartbeatAt is like kgoHeartbeatAt, but also counts added heartbeats and is not reset by a join.
	// It is zero if the client is not a member.
	lastHeartbeatAt time.Time
	// mayRejoin is set from the SyncGroup response until the next JoinGroup or successful claimRejoin.
	mayRejoin bool
	// rejoinForced is set if kcfg has called ForceRebalance since the last JoinGroup.
	rejoinForced bool
	// throttledUntil is when the throttle in the response to the last added heartbeat ends.
	throttledUntil time.Time
}

// SetOverrides sets the session timeouts that later joins try, highest precedence first. If the list has
// changed and the member now needs a different timeout, SetOverrides schedules a rejoin at due. Any join
// before then cancels that rejoin. No rejoin is scheduled if due is zero, or if the broker is too old to
// change the timeout of an existing member.
func (g *Group) SetOverrides(timeouts []int32, due time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if slices.Equal(timeouts, g.overrides) {
		return
	}
	g.overrides = timeouts
	g.rejoinAt = time.Time{}
	clear(g.refusedAt)
	if g.isMember && g.sentTimeout != g.nextTimeout() && !g.oldBroker {
		g.rejoinAt = due
	}
}

// RejoinDue returns the time of the scheduled rejoin, or zero if there is none. Once that time has been
// reached, RejoinDue returns it only once, and the caller must call ForceRebalance.
func (g *Group) RejoinDue(now time.Time) (due time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.isMember {
		return due
	}
	due = g.rejoinAt
	if !now.Before(due) {
		g.rejoinForced = g.rejoinForced || !due.IsZero()
		g.rejoinAt = time.Time{}
	}
	return due
}

// JoinedSince reports whether the client has sent a JoinGroup at or after t.
func (g *Group) JoinedSince(t time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.joinedAt.Before(t)
}

// OverriddenSessionTimeout returns the timeout that the member's last JoinGroup carried, and false if
// that was the configured timeout or the client is not a member.
func (g *Group) OverriddenSessionTimeout() (timeout time.Duration, overridden bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Duration(g.sentTimeout) * time.Millisecond, g.isMember && g.sentTimeout != g.configuredTimeout
}

// Synced records a SyncGroup response, after which an added heartbeat may force a rejoin. Before that
// response, some brokers answer heartbeats with REBALANCE_IN_PROGRESS for the rebalance that the member has
// already joined.
func (g *Group) Synced() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mayRejoin = true
}

// RefusedTimeouts returns the session timeouts that the coordinator has refused.
func (g *Group) RefusedTimeouts() (timeouts []int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, v := range slices.Sorted(maps.Keys(g.refusedAt)) {
		timeouts = append(timeouts, int64(v))
	}
	return timeouts
}

// RetryRefused lets the next join try the refused session timeouts again. It does not force a rejoin.
func (g *Group) RetryRefused() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for v := range g.refusedAt {
		g.refusedAt[v] = time.Time{}
	}
}

// nextTimeout returns the session timeout for the next JoinGroup: the first override that was not refused
// recently, or else the configured timeout. The caller holds g.mu.
func (g *Group) nextTimeout() int32 {
	for _, v := range g.overrides {
		if time.Since(g.refusedAt[v]) >= refusedRetryDelay {
			return v
		}
	}
	return g.configuredTimeout
}

// startJoin is called when kgo writes a JoinGroup. It cancels the scheduled rejoin, keeps added heartbeats
// from forcing a rejoin, and reports whether kcfg has forced a rejoin since the previous JoinGroup.
func (g *Group) startJoin() (forced bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	forced = g.rejoinForced
	g.rejoinForced = false
	g.mayRejoin = false
	g.rejoinAt = time.Time{}
	return forced
}

// recordJoin records that a JoinGroup is being sent, and returns the session timeout that it must carry.
func (g *Group) recordJoin(configured int32, version int16) int32 {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.isMember = true
	g.configuredTimeout = configured
	g.joinedAt = time.Now()
	g.oldBroker = version < 9 // Kafka 3.2 added JoinGroup version 9
	g.sentTimeout = g.nextTimeout()
	g.rejoinAt = time.Time{}
	g.kgoHeartbeatAt = time.Time{}
	return g.sentTimeout
}

// recordRefusal records that the coordinator refused the session timeout of the last JoinGroup, and falls
// back to the next timeout.
func (g *Group) recordRefusal() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.refusedAt[g.sentTimeout] = time.Now()
	g.sentTimeout = g.nextTimeout()
}

// recordHeartbeat records that kgo sent a Heartbeat or SyncGroup, and reports whether it is the first since
// the client joined.
func (g *Group) recordHeartbeat() (first bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	first = g.kgoHeartbeatAt.IsZero()
	// If the client has joined before, this request shows that it is still a member. Any LeaveGroup since
	// then was an admin request that removed another member.
	g.isMember = g.sentTimeout != 0
	g.kgoHeartbeatAt = time.Now()
	g.lastHeartbeatAt = time.Now()
	delete(g.refusedAt, g.sentTimeout)
	return first
}

// recordLeave records that the client is no longer a member of a classic group, and reports whether it was a
// member.
func (g *Group) recordLeave() (wasMember bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	wasMember = g.isMember
	g.isMember = false
	g.kgoHeartbeatAt = time.Time{}
	g.lastHeartbeatAt = time.Time{}
	return wasMember
}
