package client

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/override"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// overrideStates compares a decision with the values that the client's requests carry, and returns the state
// of each override. An accepted override is pending until a request carries its value, or not applicable if
// the overrider gives a reason why requests cannot carry the value.
func (a *agent) overrideStates(decision dynconfig.Decision) []pushconfig.Override {
	states := decision.States
	for i, s := range states {
		states[i] = a.effectiveState(s, decision.Values)
		if states[i].InForce != s.Own {
			states[i].Problem = a.overrider.Outcome(s.Key).Problem
		}
	}
	// After a session timeout override is removed, the coordinator may keep using its value. Show the key for
	// as long as there is something to explain.
	const key = dynconfig.SessionTimeout
	_, _, isMember := a.overrider.Effective(key)
	configured, hasConfigured := a.description.Config(key)
	if isMember && hasConfigured && !slices.ContainsFunc(states, func(s pushconfig.Override) bool { return s.Key == key }) {
		removed := pushconfig.Override{Key: key, State: pushconfig.Applied, InForce: configured, Own: configured}
		if s := a.effectiveState(removed, decision.Values); s != removed {
			return append(states, s)
		}
	}
	return states
}

// effectiveState corrects the decided state of one key with the value that is effective.
func (a *agent) effectiveState(s pushconfig.Override, values map[string]int32) pushconfig.Override {
	if s.Own == "" { // the key does not apply to the client as it is described
		return s
	}
	limits := a.description.Limits
	value, reason, hasEffectiveValue := a.overrider.Effective(s.Key)
	if s.Key == dynconfig.SessionTimeout && limits.FixedSession && reason == "" {
		return dynconfig.Enforced(limits, s) // what later joins carry makes no difference
	}
	want, overridden := values[s.Key]
	if !overridden {
		want, _ = dynconfig.Parse(s.Key, s.Own)
	}
	s.InForce = s.Own
	if hasEffectiveValue {
		s.InForce = dynconfig.Text(s.Key, value)
	}
	awaitingRequest := hasEffectiveValue && value != want || overridden && !hasEffectiveValue
	switch {
	case s.State != pushconfig.Applied || !awaitingRequest: // the state from Decide is correct
	case reason != "":
		s.State = pushconfig.NotApplicable
		s.Reason = reason
		return s
	default:
		s.State = pushconfig.Pending
		s.Reason = pendingReason(s.Key, hasEffectiveValue)
	}
	return dynconfig.Enforced(limits, s)
}

// pendingReason explains what a pending override of key is waiting for. A session timeout has an effective
// value only while the client is a member of its group.
func pendingReason(key string, hasEffectiveValue bool) string {
	switch {
	case dynconfig.CarriedBy(key, kmsg.Produce):
		return "waiting for the next produce request"
	case key == dynconfig.HeartbeatInterval:
		return "waiting for the client to join its group and for kcfg to reach the coordinator"
	case dynconfig.CarriedBy(key, kmsg.Fetch):
		return "waiting for the next fetch request"
	case !hasEffectiveValue:
		return "waiting for the client to join its group; kgo joins once it finds one of the topics to consume"
	}
	return "waiting for the next group join, which is due within one interval plus one minute"
}

// publishStates stores the override states in the status. For each override that changed or was removed, it
// logs a message and queues the Changed hook. Any change also starts a period of fast syncs. The caller must
// hold a.mu.
func (a *agent) publishStates(states []pushconfig.Override) {
	var before []pushconfig.Override
	a.updateStatus(func(s *Status) {
		before = s.Overrides
		s.Overrides = states
	})
	a.logProblems(before, states)
	var changed []pushconfig.Override
	for _, o := range states {
		previous := findState(before, o.Key)
		previous.Problem = o.Problem // a problem is not a change of the override
		if previous != o {
			changed = append(changed, o)
		}
	}
	for _, o := range before {
		if !slices.ContainsFunc(states, func(s pushconfig.Override) bool { return s.Key == o.Key }) {
			changed = append(changed, pushconfig.Override{Key: o.Key, InForce: o.Own, Own: o.Own})
		}
	}
	for _, o := range changed {
		state := o.State
		if state == "" {
			state = "removed"
		}
		level := kgo.LogLevelInfo
		if o.Reason == override.UnreadableReason {
			level = kgo.LogLevelWarn
		}
		a.log(level, "kcfg: override "+string(state), "key", o.Key, "value", o.Value, "set for", o.Entity, "in force", o.InForce, "own", o.Own, "reason", o.Reason)
		queueHook(a, a.opts.hooks.Changed, o)
	}
	if len(changed) > 0 {
		a.fastSyncUntil = time.Now().Add(fastSyncDuration)
	}
}
