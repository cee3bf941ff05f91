package override

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kcfg-go/kcfg/pushconfig"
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

	isMember   bool
	isStatic   bool // the client has a group instance ID
	isRedpanda bool

	// firstTimeout is the session timeout that the coordinator uses if it ignores those of later joins: the
	// timeout of the member ID's first join, or of the last join on Kafka 3.5 or later.
	firstTimeout int32
	// isNewMember is set from a JoinGroup without a member ID until the SyncGroup that completes the join.
	isNewMember bool

	// These fields describe the last JoinGroup.
	configuredTimeout int32 // the session timeout that kgo wrote
	sentTimeout       int32 // the session timeout that was sent or, after a refusal, will be sent next
	joinedAt          time.Time
	coordinatorAge    brokerAge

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
	if g.isMember && g.sentTimeout != g.nextTimeout() && !g.timeoutIsFixed() {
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

// SetCluster records the cluster's ID, which identifies Redpanda.
func (g *Group) SetCluster(id string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.isRedpanda = strings.HasPrefix(id, "redpanda.")
}

// timeoutIsFixed reports whether the coordinator is known to ignore the session timeout of a member that
// rejoins. Redpanda has old request versions, but has accepted that timeout since October 2024. The caller
// holds g.mu.
func (g *Group) timeoutIsFixed() bool { return g.coordinatorAge == beforeKafka32 && !g.isRedpanda }

// ShortestSessionTimeout returns the shortest timeout that the coordinator may be enforcing, and false if
// that is the configured timeout or the client is not a member.
func (g *Group) ShortestSessionTimeout() (timeout time.Duration, overridden bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	shortest := g.firstTimeout
	if !g.timeoutIsFixed() {
		shortest = min(shortest, g.sentTimeout)
	}
	if g.isStatic && g.coordinatorAge != sinceKafka35 {
		// The member may have inherited the timeout of an earlier process with the same instance ID.
		shortest = min(shortest, g.configuredTimeout)
	}
	return time.Duration(shortest) * time.Millisecond, g.isMember && shortest != g.configuredTimeout
}

// Synced records a SyncGroup response, after which an added heartbeat may force a rejoin. Before that
// response, some brokers answer heartbeats with REBALANCE_IN_PROGRESS for the rebalance that the member has
// already joined.
func (g *Group) Synced() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mayRejoin = true
}

// UpdateLimits sets the fields of limits that depend on the coordinator.
func (g *Group) UpdateLimits(limits *pushconfig.Limits) {
	g.mu.Lock()
	defer g.mu.Unlock()
	limits.RefusedSessionMillis = nil
	for _, v := range slices.Sorted(maps.Keys(g.refusedAt)) {
		limits.RefusedSessionMillis = append(limits.RefusedSessionMillis, int64(v))
	}
	mayKeepFirst := g.isMember && g.coordinatorAge != sinceKafka35
	limits.FirstSessionMillis = 0
	if mayKeepFirst {
		limits.FirstSessionMillis = g.firstTimeout
	}
	limits.FixedSession = mayKeepFirst && g.timeoutIsFixed()
	limits.StaticMember = mayKeepFirst && g.isStatic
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
func (g *Group) recordJoin(configured int32, memberID string, age brokerAge) int32 {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.isMember = true
	g.configuredTimeout = configured
	g.joinedAt = time.Now()
	g.coordinatorAge = age
	g.isNewMember = g.isNewMember || memberID == ""
	g.useNextTimeout()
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
	g.useNextTimeout()
}

// useNextTimeout selects the session timeout of the current join. The caller holds g.mu.
func (g *Group) useNextTimeout() {
	g.sentTimeout = g.nextTimeout()
	if g.isNewMember || g.coordinatorAge == sinceKafka35 {
		g.firstTimeout = g.sentTimeout
	}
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
	g.isNewMember = false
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
