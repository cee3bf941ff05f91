package override

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// ClaimUpdate returns the session timeout to send in an update, which changes the timeout without a rebalance
// (KIP-649). It returns 0 if no update is due. Otherwise, the caller must call SendUpdate and FinishUpdate.
func (o *Overrides) ClaimUpdate() (timeout int32) {
	g := &o.Group
	g.mu.Lock()
	defer g.mu.Unlock()
	// Only the end of kgo's heartbeats shows that a static member has left, and an update would extend its session.
	isStable := g.mayRejoin && !g.rejoinForced && time.Since(g.kgoHeartbeatAt) <= o.cfg.HeartbeatInterval
	if !g.mayUpdate || g.updating != 0 || !isStable {
		return 0
	}
	g.mayUpdate = false
	if g.coordinatorAge == sinceKafka35 && (g.needsRejoin() || g.earlierTimeout() != 0) {
		g.updating = g.nextTimeout()
	}
	return g.updating
}

// SendUpdate uses sender to change the session timeout of member.
//
// The JoinGroup has no protocols, so a coordinator without KIP-649 refuses it. A copy of the member's last
// join would be unsafe: it could complete a rebalance before the member has revoked its partitions.
func (o *Overrides) SendUpdate(ctx context.Context, timeout int32, member, sender *kgo.Client) error {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group = o.cfg.Group
	req.MemberID, _ = member.GroupMetadata()
	req.SessionTimeoutMillis = timeout
	if id := kgox.Option[string](member, kgo.InstanceID); id != "" {
		req.InstanceID = &id
	}
	resp, err := req.RequestWith(ctx, sender)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	return o.AddHeartbeat(ctx, member, sender) // restarts the session with the new timeout
}

// FinishUpdate records the result of the claimed update. Unless the update has settled which timeout the
// coordinator enforces, the scheduled rejoin follows.
func (g *Group) FinishUpdate(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	timeout := g.updating
	g.updating = 0
	switch {
	case errors.Is(err, kerr.InconsistentGroupProtocol): // the coordinator lacks KIP-649, and changed nothing
	case errors.Is(err, kerr.InvalidSessionTimeout):
		if slices.Contains(g.overrides, timeout) {
			g.refusedAt[timeout] = time.Now()
			g.mayUpdate = true // with the fallback
		}
	case err == nil && !g.mayUpdate && timeout == g.nextTimeout():
		g.sentTimeout = timeout
		g.firstTimeout = timeout
		g.joinedTimeout = timeout
		g.earlierTimeouts = nil
		g.mayHaveMissed = false
	case timeout != g.sentTimeout:
		// The response was lost, or the overrides changed meanwhile and a join may have overtaken the update.
		if !slices.Contains(g.earlierTimeouts, timeout) {
			g.earlierTimeouts = append(g.earlierTimeouts, timeout)
		}
		g.mayHaveMissed = true
		g.rejoinAt = cmp.Or(g.rejoinAt, time.Now())
	}
	if g.sentTimeout == g.nextTimeout() && !g.mayHaveMissed {
		g.rejoinAt = time.Time{} // or the next try of a refused timeout would force a rejoin
	}
}
