package client

import (
	"math/rand/v2"
	"reflect"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/override"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// overrides holds the overrides for this client, and what it takes to decide about them.
type overrides struct {
	identity control.Identity     // whose they are
	all      []dynconfig.Override // as the cluster has them
	lookedAt time.Time            // when the look began that found them, zero for none
	self     *pushconfig.Report   // the client's description; nil until there is an override

	byOperator bool      // all has a change that may force a join, and is not applied yet
	trialEnd   time.Time // the next one, by the brokers' clock
}

// The members of a group find an operator's change within an interval and lookSlack. Each member
// then waits that long again, plus a random spread, so that the first to rejoin starts the only
// rebalance. The spread is at most one interval, and at most maxRejoinSpread.
const (
	lookSlack       = 5 * time.Second
	maxRejoinSpread = time.Minute - lookSlack
)

// takeOverrides has the client's connections carry overrides. Call it before start.
func (a *agent) takeOverrides() {
	ready := make(chan struct{})
	a.releaseJoin = sync.OnceFunc(func() { close(ready) })
	a.ov = override.New(override.Client{
		Ready: ready, OnChange: a.notify, OnConnLost: a.cl.ForceMetadataRefresh,
		Group:             kgox.Option[string](a.cl, kgo.ConsumerGroup),
		HeartbeatInterval: kgox.Option[time.Duration](a.cl, kgo.HeartbeatInterval),
		FetchMaxWait:      kgox.Option[time.Duration](a.cl, kgo.FetchMaxWait),
		NoAck: a.o.limits.MinAcks == string(NoAck) &&
			kgox.Option[bool](a.cl, kgo.DisableIdempotentWrite) && kgox.Option[kgo.Acks](a.cl, kgo.RequiredAcks) != kgo.NoAck(),
	})
}

// identify notices another user or cluster. The client then drops its overrides and visits soon.
func (a *agent) identify() {
	before := a.identity
	if a.identity = a.ctl.Identity(); a.identity == before {
		return
	}
	a.all, a.lookedAt, a.trialEnd = nil, time.Time{}, time.Time{}
	for _, p := range a.parts() {
		if p.worked || p.err != nil { // the first visit is planned
			p.hurry(time.Now().Add(jitter(busyInterval)))
		}
	}
}

// take takes over what a look has found that began at a time.
func (a *agent) take(all []dynconfig.Override, self pushconfig.Report, began time.Time) {
	if !reflect.DeepEqual(all, a.all) {
		a.ov.Group.RetryRefused()
		// After a late look, the other members may have made the generation for this change.
		late := time.Since(a.lookedAt) > a.interval()+lookSlack && a.ov.Group.JoinedSince(a.lookedAt)
		if a.byOperator = !late; a.reportPart.err != nil {
			a.reportPart.hurry(time.Now())
		}
	}
	if a.all, a.lookedAt = all, began; len(all) > 0 {
		// All of them are for this client, also if it holds its names back or does not know its user.
		self.User, self.ClientID = all[0].Entity.User(), kgox.Option[string](a.cl, kgo.ClientID)
		a.self = &self
	}
}

// apply has requests carry what the overrides say now. It returns when a trial ends and when a
// join is due, zero for never.
func (a *agent) apply(now time.Time) (trialEnd, rejoin time.Time) {
	if a.self == nil {
		return trialEnd, rejoin
	}
	group, brokersNow := &a.ov.Group, a.ctl.Now()
	if a.byOperator || !a.trialEnd.IsZero() && !brokersNow.Before(a.trialEnd) {
		rejoin = now.Add(a.interval() + lookSlack + rand.N(min(a.interval(), maxRejoinSpread)))
	}
	group.Want(sessionTimeouts(*a.self, a.all, brokersNow), rejoin)
	if rejoin = group.Due(now); !rejoin.IsZero() && !now.Before(rejoin) {
		a.cl.ForceRebalance()
	}

	a.self.Limits.RefusedSessionMillis = group.Refused()
	d := dynconfig.Decide(a.self, a.all, brokersNow)
	a.ov.Set(d.Values)
	a.addHeartbeats()
	a.publish(a.states(d, !rejoin.IsZero()))

	if a.byOperator, a.trialEnd = false, d.Next; !d.Next.IsZero() {
		trialEnd = now.Add(d.Next.Sub(brokersNow))
		if trialEnd.Sub(now) > busyInterval { // it may be confirmed just before its end
			a.overridesPart.hurry(trialEnd.Add(-jitter(busyInterval)))
		}
	}
	return trialEnd, rejoin
}

// sessionTimeouts returns the override of the session timeout, and those that take its place in
// turn if the coordinator refuses it.
func sessionTimeouts(self pushconfig.Report, all []dynconfig.Override, now time.Time) (timeouts []int32) {
	for self.Limits.RefusedSessionMillis = nil; ; {
		v, ok := dynconfig.Decide(&self, all, now).Values[dynconfig.SessionTimeout]
		if !ok {
			return timeouts
		}
		timeouts = append(timeouts, v)
		self.Limits.RefusedSessionMillis = append(self.Limits.RefusedSessionMillis, int64(v))
	}
}
