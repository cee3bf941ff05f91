package control

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Leaders move at every broker restart, so a failure on a cached route says little about the cluster. The functions
// in this file decide when a route is outdated, and when a request is worth repeating on a new route.

// FollowLeaders runs a client's task. If the task fails on a cached route, and a leader has moved since, it runs the
// task once more and returns only that result. The repeat gets its own Session, because a poll and a report overlap.
func (s *Session) FollowLeaders(ctx context.Context, task func(*Session) error) error {
	err := task(s)
	if s.discovered || !s.route.mayExplain(ctx, err) {
		return err
	}
	fresh := s.NewSession()
	defer fresh.CloseConns()
	if fresh.route == s.route && fresh.Discover(ctx, QueryOne) != nil { // otherwise, the other task has found a new route
		return err
	}
	if fresh.route.hasSameLeaders(s.route) {
		return err
	}
	return task(fresh)
}

// shouldReread is FollowLeaders for operators' reads, which keep their Session. It reports whether a read that began
// with the cached route failed because that route, or the route that the read discovered, is outdated.
func (s *Session) shouldReread(ctx context.Context, cached *route, err error) bool {
	if s.route != cached { // a broker may have answered with old epochs, and the next discovery asks another
		return errors.Is(err, kerr.FencedLeaderEpoch) && ctx.Err() == nil
	}
	if errors.Is(err, ErrNoBroker) || !cached.mayExplain(ctx, err) {
		return false
	}
	s.CloseConns() // the next leader may have restarted since its connection was last used
	if errors.Is(err, kerr.UnknownTopicID) || errors.Is(err, kerr.UnknownTopicOrPartition) || errors.Is(err, kerr.NotLeaderForPartition) {
		return true // the topic has a new ID or a new leader, which the next read discovers
	}
	return s.discoverAndSyncClock(ctx) == nil && !s.route.hasSameLeaders(cached)
}

// mayExplain reports whether a moved leader can be the cause of err, and there is time left to find out. Any
// transient error qualifies, because a broker that has stopped cannot say that it is no longer the leader.
func (r *route) mayExplain(ctx context.Context, err error) bool {
	return IsTransient(err) && ctx.Err() == nil && r.transport() == Topics
}

// hasSameLeaders compares the leaders and leader epochs of the topics that both routes have.
func (r *route) hasSameLeaders(other *route) bool {
	same := func(a, b *topic) bool {
		return a == nil || b == nil || slices.Equal(a.leaders, b.leaders) && slices.Equal(a.epochs, b.epochs)
	}
	return same(r.reports, other.reports) && same(r.overrides, other.overrides)
}

// hasLostLeader reports whether the overrides topic's leader has left the application's list of brokers. A leader
// that is cut off from its controller keeps answering with old records, so only that list shows the fault.
func (r *route) hasLostLeader(known []kmsg.MetadataResponseBroker) bool {
	lacksLeader := r.isLeaderMissingFrom(known)
	if len(known) > 0 && !lacksLeader {
		r.leaderNeverListed.Store(false)
	}
	return lacksLeader && !r.leaderNeverListed.Load()
}

// isLeaderMissingFrom reports whether a list of brokers lacks the overrides topic's leader. An empty list says nothing.
func (r *route) isLeaderMissingFrom(known []kmsg.MetadataResponseBroker) bool {
	return r.overrides != nil && len(known) > 0 && !slices.ContainsFunc(known, func(b kmsg.MetadataResponseBroker) bool {
		return address(b.Host, b.Port) == r.overrides.leaders[0]
	})
}
