package override

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// heartbeatInterval returns the time between heartbeats: the configured interval, or the override if that is
// shorter. A session timeout override does not shorten the interval. Extra heartbeats would keep a throttled
// member in its group, although the same timeout configured in the application would get it evicted.
func (o *Overrides) heartbeatInterval() time.Duration {
	d := o.cfg.HeartbeatInterval
	if v, ok := o.value(dynconfig.HeartbeatInterval); ok {
		d = min(d, time.Duration(v)*time.Millisecond)
	}
	return d
}

// NeedsHeartbeats reports whether the client is a group member and an override requires more heartbeats than
// kgo sends.
func (o *Overrides) NeedsHeartbeats() bool {
	o.Group.mu.Lock()
	defer o.Group.mu.Unlock()
	return o.Group.isMember && o.heartbeatInterval() < o.cfg.HeartbeatInterval
}

// UntilHeartbeat returns how long to wait before adding a heartbeat. If the result is not positive, the
// heartbeat counts as sent and the caller must send it. No heartbeat is due while the client is joining or
// throttled, or once kgo has stopped sending its own heartbeats.
func (o *Overrides) UntilHeartbeat() time.Duration {
	g := &o.Group
	g.mu.Lock()
	defer g.mu.Unlock()
	// If kgo's next heartbeat is overdue, kgo is joining, waits for a response or has left the group. A static
	// member leaves without a request, so nothing else shows that it has left.
	if time.Since(g.kgoHeartbeatAt) > o.cfg.HeartbeatInterval {
		return o.heartbeatInterval()
	}
	if throttle := time.Until(g.throttledUntil); throttle > 0 {
		return min(throttle, o.heartbeatInterval())
	}
	wait := time.Until(g.lastHeartbeatAt.Add(o.heartbeatInterval()))
	if wait <= 0 {
		g.lastHeartbeatAt = time.Now()
	}
	return wait
}

// AddHeartbeat uses sender to send a heartbeat on behalf of member, and makes member rejoin if the group is
// rebalancing. Other errors are not passed to member, which learns of them from its own next heartbeat.
func (o *Overrides) AddHeartbeat(ctx context.Context, member, sender *kgo.Client) error {
	before := o.Group.snapshot()
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group = o.cfg.Group
	req.MemberID, req.Generation = member.GroupMetadata()
	if id := kgox.Option[string](member, kgo.InstanceID); id != "" {
		req.InstanceID = &id
	}
	resp, err := req.RequestWith(ctx, sender)
	if failed := err != nil; o.heartbeatFailed.Swap(failed) != failed {
		o.cfg.OnChange()
	}
	if err != nil {
		return err
	}
	o.Group.throttle(time.Duration(resp.ThrottleMillis) * time.Millisecond)
	if resp.ErrorCode == kerr.IllegalGeneration.Code {
		return nil // a rebalance finished first; the next heartbeat carries the new generation
	}
	if resp.ErrorCode != kerr.RebalanceInProgress.Code {
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	if o.Group.claimRejoin(before) {
		// One race remains: this goroutine stalls here, kgo starts a join by itself and restarts it (see
		// joinConn.write), and only then receives our signal. That costs one extra rebalance.
		member.ForceRebalance()
	}
	return nil
}

// throttle pauses the added heartbeats for d. If the next heartbeat waited out the throttle inside kgo
// instead, kgo would close the idle connection and send the heartbeat early on a new connection. That would
// extend the session of a member that the broker has throttled.
func (g *Group) throttle(d time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.throttledUntil = time.Now().Add(d)
}

// groupSnapshot is the state of the Group just before an added heartbeat is sent. claimRejoin uses it to
// detect whether kgo has sent a group request since.
type groupSnapshot struct {
	kgoHeartbeatAt time.Time
	mayRejoin      bool
}

func (g *Group) snapshot() groupSnapshot {
	g.mu.Lock()
	defer g.mu.Unlock()
	// UntilHeartbeat has just set lastHeartbeatAt. Unless that time is after kgoHeartbeatAt, kgo has sent a
	// heartbeat since. kgo learns of a rebalance from its own heartbeat, so ours must not force a rejoin.
	return groupSnapshot{g.kgoHeartbeatAt, g.mayRejoin && g.lastHeartbeatAt.After(g.kgoHeartbeatAt)}
}

// claimRejoin reports whether to force a rejoin, at most once per generation. If kgo has sent a
// JoinGroup or a heartbeat since the snapshot, kgo learns of the rebalance by itself.
func (g *Group) claimRejoin(before groupSnapshot) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !before.mayRejoin || !g.mayRejoin || !g.kgoHeartbeatAt.Equal(before.kgoHeartbeatAt) {
		return false
	}
	g.mayRejoin = false
	g.rejoinForced = true
	return true
}
