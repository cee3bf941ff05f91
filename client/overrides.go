package client

import (
	"cmp"
	"math/rand/v2"
	"reflect"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// overrideInputs holds the overrides that target this client, and the data needed to evaluate them.
type overrideInputs struct {
	identity        control.Identity     // the cluster and user that polledOverrides belong to
	polledOverrides []dynconfig.Override // the result of the last successful poll
	polledAt        time.Time            // when that poll started; zero if there was none
	description     *pushconfig.Report   // the result of describe; nil until a poll finds an override
	// potentialConfigs are the configs that the client has once it produces and is a member of a classic group.
	potentialConfigs []sensitive.Clean

	// changedAt is when the overrides changed, for a change that updateEffectiveValues has yet to process. The
	// wait before a rejoin starts then. If it is zero, the wait starts when the change is processed.
	changedAt time.Time
	// slowPollsUntil is when the other members have learned that the interval was shortened. Until then,
	// they may not have seen a change, so no wait before a rejoin ends earlier.
	slowPollsUntil time.Time
	// nextTrialEnd is when the next trial expires by the brokers' clock, or zero if no trial expires.
	nextTrialEnd time.Time
}

// Every member of a group sees an operator's change within one interval plus pollSlack. Each member waits
// that long after the change, plus a random spread, so that the first member to rejoin starts the only
// rebalance. The spread is at most one interval, and at most maxRejoinSpread.
const (
	pollSlack       = 5 * time.Second
	maxRejoinSpread = control.MaxRejoinDelay - pollSlack
)

// updateIdentity checks whether the client's user or cluster has changed. If so, it drops the polled
// overrides and schedules an early sync. The caller must hold a.mu.
func (a *agent) updateIdentity() {
	before := a.identity
	a.identity = a.control.Identity()
	if a.identity == before {
		return
	}
	if a.overrider != nil {
		a.overrider.Group.SetRedpanda(control.IsRedpanda(a.identity.Cluster))
	}
	a.polledOverrides = nil
	a.polledAt = time.Time{}
	a.nextTrialEnd = time.Time{}
	for _, t := range a.tasks() {
		if t.hasRun() {
			t.runNoLaterThan(time.Now().Add(jitter(fastSyncInterval)))
		}
	}
}

// storeOverrides stores the result of a poll for updateEffectiveValues. appendTime is when the broker stored
// the latest change, or zero if that is unknown. The caller must hold a.mu.
func (a *agent) storeOverrides(polled []dynconfig.Override, description pushconfig.Report, pollStart, appendTime time.Time) {
	if !reflect.DeepEqual(polled, a.polledOverrides) {
		// After an operator's change, retry refused session timeouts and a failed report.
		a.overrider.Group.RetryRefused()
		a.changedAt = a.changeTime(appendTime)
		if a.reportTask.lastErr != nil {
			a.reportTask.runNoLaterThan(time.Now())
		}
	}
	a.polledOverrides = polled
	a.polledAt = pollStart
	a.slowPollsUntil = a.control.SlowPollsUntil(a.createdAt)
	if len(polled) > 0 {
		a.setDescription(description, polled[0].Entity.User())
	}
}

// setDescription stores the description against which overrides are evaluated. A poll returns only overrides
// that target this client, so both names are filled in, even if the client withholds its client ID or does not
// know its user.
func (a *agent) setDescription(description pushconfig.Report, user string) {
	if a.description == nil || a.description.Kind != description.Kind {
		a.potentialConfigs, _ = sensitive.Filter(a.configSource.Classic().Collect(description.Kind | pushconfig.Producer)...)
	}
	description.User = user
	description.ClientID = kgox.Option[string](a.cl, kgo.ClientID)
	a.description = &description
}

// potentialDescription describes the client as a producer and classic member, whether or not it is either.
// The values of overrides follow this description, so that the first Produce and the first JoinGroup carry them.
func (a *agent) potentialDescription() pushconfig.Report {
	potential := *a.description
	potential.Kind |= pushconfig.Producer
	potential.Configs = a.potentialConfigs
	return potential
}

// changeTime returns when the wait before a rejoin starts, for a change that a poll has just found.
func (a *agent) changeTime(appendTime time.Time) time.Time {
	now := time.Now()
	switch {
	case now.Sub(a.polledAt) > a.interval()+pollSlack || a.pollTask.lastErr != nil:
		return now // the poll is late or the first, and the outage may have delayed the other members too
	case appendTime.Before(a.polledAt.Add(-pollSlack)) || appendTime.After(now):
		return now // appendTime is unknown, or the change was committed so late that the previous poll missed it
	}
	return appendTime
}

// rejoinTime returns when a member rejoins for a change that was made at changedAt.
func (a *agent) rejoinTime(changedAt time.Time) time.Time {
	allPolled := timex.Latest(changedAt.Add(a.interval()), a.slowPollsUntil)
	return allPolled.Add(pollSlack + rand.N(min(a.interval(), maxRejoinSpread)))
}

// updateEffectiveValues evaluates the polled overrides, passes the resulting values to the overrider and
// publishes the state of each override. It also forces a rejoin if one is due. The caller must hold a.mu.
//
// It returns when the next trial expires and when the member must rejoin, both by the local clock. A zero
// time means never.
func (a *agent) updateEffectiveValues(now time.Time) (trialEnd, rejoinAt time.Time) {
	if a.description == nil {
		return trialEnd, rejoinAt
	}
	if a.isOutdated(usageOf(a.description)) {
		a.setDescription(a.describe(), a.description.User)
	}
	group := &a.overrider.Group
	brokerTime := a.control.Now()
	if !a.nextTrialEnd.IsZero() && !brokerTime.Before(a.nextTrialEnd) {
		a.changedAt = now // an expired trial counts as a change
	}
	group.SetOverrides(sessionTimeouts(a.potentialDescription(), a.polledOverrides, brokerTime), a.rejoinTime(cmp.Or(a.changedAt, now)))
	a.startSessionUpdate()
	rejoinAt = group.RejoinDue(now)
	if !rejoinAt.IsZero() && !now.Before(rejoinAt) {
		a.cl.ForceRebalance()
	}

	group.UpdateLimits(&a.description.Limits)
	decision := dynconfig.Decide(a.description, a.polledOverrides, brokerTime)
	potential := a.potentialDescription()
	values := dynconfig.Decide(&potential, a.polledOverrides, brokerTime).Values
	configuredCodec, _ := potential.Config(dynconfig.CompressionType)
	a.overrider.SetCodec(values, configuredCodec)
	a.overrider.Set(values)
	a.startHeartbeats()
	a.publishStates(a.overrideStates(decision))

	a.changedAt = time.Time{}
	a.nextTrialEnd = decision.Next
	if !decision.Next.IsZero() {
		trialEnd = now.Add(decision.Next.Sub(brokerTime))
		if trialEnd.Sub(now) > fastSyncInterval {
			// Poll shortly before the trial expires, in case an operator has confirmed it by then.
			a.pollTask.runNoLaterThan(trialEnd.Add(-jitter(fastSyncInterval)))
		}
	}
	return trialEnd, rejoinAt
}

// sessionTimeouts returns the overridden session timeouts in the order in which a join should try them: first
// the winning override, then the value to fall back to each time the coordinator refuses one.
func sessionTimeouts(description pushconfig.Report, overrides []dynconfig.Override, now time.Time) (timeouts []int32) {
	description.Limits.RefusedSessionMillis = nil
	for {
		timeout, ok := dynconfig.Decide(&description, overrides, now).Values[dynconfig.SessionTimeout]
		if !ok {
			return timeouts
		}
		timeouts = append(timeouts, timeout)
		// Pretend that the coordinator refused this timeout, so that Decide returns the next fallback.
		description.Limits.RefusedSessionMillis = append(description.Limits.RefusedSessionMillis, int64(timeout))
	}
}
