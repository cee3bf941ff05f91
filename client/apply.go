package client

import (
	"math/rand/v2"
	"reflect"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// overrides holds the overrides for this client, and what it takes to decide about them.
type overrides struct {
	identity control.Identity     // whose they are
	all      []dynconfig.Override // as the cluster has them
	lookedAt time.Time            // when the look began that found them, zero for none
	self     *pushconfig.Report   // the client's description; nil until there is an override

	changedAt time.Time // of a change that may force a join and is not applied yet; zero for none
	trialEnd  time.Time // the next one, by the brokers' clock
}

// The members of a group find an operator's change within an interval and lookSlack. Each member
// waits that long after the change, plus a random spread, so that the first to rejoin starts the only
// rebalance. The spread is at most one interval, and at most maxRejoinSpread.
const (
	lookSlack       = 5 * time.Second
	maxRejoinSpread = time.Minute - lookSlack
)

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

// take stores the result of a poll. stored is when the broker stored the latest change, or zero.
func (a *agent) take(all []dynconfig.Override, self pushconfig.Report, began, stored time.Time) {
	if !reflect.DeepEqual(all, a.all) {
		a.ov.Group.RetryRefused()
		a.changedAt = a.rejoinCountsFrom(stored)
		if a.reportPart.err != nil {
			a.reportPart.hurry(time.Now())
		}
	}
	a.all, a.lookedAt = all, began
	if len(all) > 0 {
		// All of them are for this client, also if it holds its names back or does not know its user.
		self.User, self.ClientID = all[0].Entity.User(), kgox.Option[string](a.cl, kgo.ClientID)
		a.self = &self
	}
}

// rejoinCountsFrom returns when the wait before a rejoin starts, for a change that a poll has just
// found. It returns zero if the change must not force a rejoin.
func (a *agent) rejoinCountsFrom(stored time.Time) time.Time {
	now := time.Now()
	late := now.Sub(a.lookedAt) > a.interval()+lookSlack
	switch {
	case late && a.ov.Group.JoinedSince(a.lookedAt):
		return time.Time{} // the other members may have rebalanced for this change already
	case late || a.overridesPart.err != nil:
		return now // the outage may have delayed the other members too
	case stored.Before(a.lookedAt.Add(-lookSlack)) || stored.After(now):
		return now // unknown, or committed so late that the previous poll missed it
	}
	return stored
}

// apply has requests carry what the overrides say now. It returns when a trial ends and when a
// join is due, zero for never.
func (a *agent) apply(now time.Time) (trialEnd, rejoin time.Time) {
	if a.self == nil {
		return trialEnd, rejoin
	}
	group, brokersNow := &a.ov.Group, a.ctl.Now()
	if !a.trialEnd.IsZero() && !brokersNow.Before(a.trialEnd) {
		a.changedAt = now
	}
	if !a.changedAt.IsZero() {
		rejoin = a.changedAt.Add(a.interval() + lookSlack + rand.N(min(a.interval(), maxRejoinSpread)))
	}
	group.SetOverrides(sessionTimeouts(*a.self, a.all, brokersNow), rejoin)
	if rejoin = group.RejoinDue(now); !rejoin.IsZero() && !now.Before(rejoin) {
		a.cl.ForceRebalance()
	}

	a.self.Limits.RefusedSessionMillis = group.RefusedTimeouts()
	d := dynconfig.Decide(a.self, a.all, brokersNow)
	configuredCodec, _ := a.self.Config(dynconfig.CompressionType)
	a.ov.SetCodec(d.Values, configuredCodec)
	a.ov.Set(d.Values)
	a.addHeartbeats()
	a.publish(a.states(d, !rejoin.IsZero()))

	a.changedAt, a.trialEnd = time.Time{}, d.Next
	if !d.Next.IsZero() {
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
