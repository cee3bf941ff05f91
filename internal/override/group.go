package override

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// refusedPause is how long joins leave out a session timeout that the coordinator refused. Its
// limits may change.
const refusedPause = time.Hour

// Group is the client's membership in a classic group, as its requests tell it. It decides which
// session timeout a JoinGroup carries, and when the client joins for one. Session timeouts are
// in milliseconds.
type Group struct {
	mu sync.Mutex

	want    []int32             // the overrides, the best first
	refused map[int32]time.Time // by the coordinator, and when
	due     time.Time           // when to force a join, zero for never

	member bool
	// These are about the last JoinGroup.
	own, carried int32
	joined       time.Time
	oldBroker    bool // before Kafka 3.2: it reads the session timeout only of a new member

	kgoBeat  time.Time // kgo's last heartbeat or SyncGroup; zero during a join
	lastBeat time.Time // the same, or the last heartbeat that was added; zero for no member
	// mayRejoin is set from the SyncGroup response until the next JoinGroup or forced rejoin.
	mayRejoin bool
	forced    bool // we have called ForceRebalance since the last JoinGroup
	// throttledUntil is when the throttle in the response to the last added heartbeat ends.
	throttledUntil time.Time
}

// SetOverrides sets the session timeouts for the next joins, the best first. If they are other ones than
// before, a join is due at the given time, unless one happens sooner. A zero time is never.
func (g *Group) SetOverrides(timeouts []int32, due time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if slices.Equal(timeouts, g.want) {
		return
	}
	g.want, g.due = timeouts, time.Time{}
	clear(g.refused)
	if g.member && g.carried != g.next() && !g.oldBroker {
		g.due = due
	}
}

// RejoinDue returns when the client has to join again, zero for never. It returns a time that has come
// only once.
func (g *Group) RejoinDue(now time.Time) (due time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.member {
		return due
	}
	if due = g.due; !now.Before(due) {
		g.forced = g.forced || !due.IsZero()
		g.due = time.Time{}
	}
	return due
}

// JoinedSince reports whether the client has sent a JoinGroup since a time.
func (g *Group) JoinedSince(t time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.joined.Before(t)
}

// OverriddenSessionTimeout returns the timeout that the member's last JoinGroup carried, and false if
// that was the configured timeout or the client is not a member.
func (g *Group) OverriddenSessionTimeout() (timeout time.Duration, overridden bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Duration(g.carried) * time.Millisecond, g.member && g.carried != g.own
}

// Synced notes a SyncGroup response. Until then, some brokers answer heartbeats with
// REBALANCE_IN_PROGRESS for the rebalance that the member has already joined.
func (g *Group) Synced() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mayRejoin = true
}

// RefusedTimeouts returns the session timeouts that the coordinator has refused.
func (g *Group) RefusedTimeouts() (timeouts []int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, v := range slices.Sorted(maps.Keys(g.refused)) {
		timeouts = append(timeouts, int64(v))
	}
	return timeouts
}

// RetryRefused has the next join try what the coordinator has refused. It forces no join.
func (g *Group) RetryRefused() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for v := range g.refused {
		g.refused[v] = time.Time{}
	}
}

// next returns the session timeout for the next JoinGroup. g.mu is held.
func (g *Group) next() int32 {
	for _, v := range g.want {
		if time.Since(g.refused[v]) >= refusedPause {
			return v
		}
	}
	return g.own
}

// startJoin stops further forced rejoins, and reports whether there was one since the last JoinGroup.
func (g *Group) startJoin() (forced bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	forced = g.forced
	g.forced, g.mayRejoin, g.due = false, false, time.Time{}
	return forced
}

// join notes a JoinGroup, and returns the session timeout that it has to carry.
func (g *Group) join(own int32, version int16) int32 {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.member, g.own, g.joined, g.oldBroker = true, own, time.Now(), version < 9
	g.carried, g.due, g.kgoBeat = g.next(), time.Time{}, time.Time{}
	return g.carried
}

// refuse notes that the coordinator refused the session timeout of the last JoinGroup.
func (g *Group) refuse() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.refused[g.carried] = time.Now()
	g.carried = g.next()
}

// beat notes a heartbeat or SyncGroup of kgo, and returns true for the first one after a join.
func (g *Group) beat() (first bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	first = g.kgoBeat.IsZero()
	// A LeaveGroup before it was an admin's request about another member.
	g.member, g.kgoBeat, g.lastBeat = g.carried != 0, time.Now(), time.Now()
	delete(g.refused, g.carried)
	return first
}

// leave notes that the client is no member of a classic group, and returns whether it was one.
func (g *Group) leave() (was bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	was, g.member, g.kgoBeat, g.lastBeat = g.member, false, time.Time{}, time.Time{}
	return was
}
