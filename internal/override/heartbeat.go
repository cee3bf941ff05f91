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

// interval returns how often the coordinator gets a heartbeat. A session timeout override adds no
// heartbeats: they would keep a throttled member that the same timeout in code evicts.
func (o *Overrides) interval() time.Duration {
	d := o.cl.HeartbeatInterval
	if v, ok := o.value(dynconfig.HeartbeatInterval); ok {
		d = min(d, time.Duration(v)*time.Millisecond)
	}
	return d
}

// NeedsHeartbeats reports whether the client is in a group whose coordinator has to get
// more heartbeats than kgo sends.
func (o *Overrides) NeedsHeartbeats() bool {
	o.Group.mu.Lock()
	defer o.Group.mu.Unlock()
	return o.Group.member && o.interval() < o.cl.HeartbeatInterval
}

// UntilHeartbeat returns how long to wait for the next heartbeat, and counts one that is due as
// sent. None is due while the client joins, or for a member that kgo has given up.
func (o *Overrides) UntilHeartbeat() time.Duration {
	g := &o.Group
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.kgoBeat) > 2*o.cl.HeartbeatInterval {
		return o.interval()
	}
	if throttle := time.Until(g.throttledUntil); throttle > 0 {
		return min(throttle, o.interval())
	}
	wait := time.Until(g.lastBeat.Add(o.interval()))
	if wait <= 0 {
		g.lastBeat = time.Now()
	}
	return wait
}

// AddHeartbeat sends a heartbeat for a member over another client, and makes the member rejoin if the
// group is rebalancing. kgo learns of any other error from its own next heartbeat.
func (o *Overrides) AddHeartbeat(ctx context.Context, member, other *kgo.Client) error {
	before := o.Group.progress()
	req := kmsg.NewPtrHeartbeatRequest()
	req.Group = o.cl.Group
	req.MemberID, req.Generation = member.GroupMetadata()
	if id := kgox.Option[string](member, kgo.InstanceID); id != "" {
		req.InstanceID = &id
	}
	resp, err := req.RequestWith(ctx, other)
	if failed := err != nil; o.beatFailed.Swap(failed) != failed {
		o.cl.OnChange()
	}
	if err != nil {
		return err
	}
	o.Group.throttle(time.Duration(resp.ThrottleMillis) * time.Millisecond)
	if resp.ErrorCode == kerr.IllegalGeneration.Code {
		return nil // a rebalance overtook the heartbeat; the next one has the new generation
	}
	if resp.ErrorCode != kerr.RebalanceInProgress.Code {
		return kerr.ErrorForCode(resp.ErrorCode)
	}
	if o.Group.claimRejoin(before) {
		// One race remains: this goroutine stalls here, kgo starts a join by itself and repeats it
		// (see joins.write), and only then gets our signal. That costs one extra rebalance.
		member.ForceRebalance()
	}
	return nil
}

// throttle pauses the added heartbeats. If the next heartbeat waited inside kgo instead, kgo would
// close the idle connection and send it early on a new one, which extends the member's session.
func (g *Group) throttle(d time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.throttledUntil = time.Now().Add(d)
}

// progress changes whenever kgo sends a group request.
type progress struct {
	kgoBeat   time.Time
	mayRejoin bool
}

func (g *Group) progress() progress {
	g.mu.Lock()
	defer g.mu.Unlock()
	// If kgo's heartbeat is the latest, it left just after ours became due.
	return progress{g.kgoBeat, g.mayRejoin && g.lastBeat.After(g.kgoBeat)}
}

// claimRejoin reports whether to force a rejoin, at most once per generation. If kgo has sent a
// JoinGroup or a heartbeat since our heartbeat left, kgo learns of the rebalance by itself.
func (g *Group) claimRejoin(before progress) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !before.mayRejoin || !g.mayRejoin || !g.kgoBeat.Equal(before.kgoBeat) {
		return false
	}
	g.mayRejoin = false
	g.forced = true
	return true
}
