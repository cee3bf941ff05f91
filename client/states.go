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

// states returns the states of the overrides, with what requests carry.
func (a *agent) states(d dynconfig.Decision, rejoins bool) []pushconfig.Override {
	for i := range d.States {
		s := &d.States[i]
		value, why, carried := a.ov.Effective(s.Key)
		want, overridden := d.Values[s.Key]
		if !overridden {
			want, _ = dynconfig.Parse(s.Key, s.Own)
		}
		s.InForce = s.Own
		if carried {
			s.InForce = dynconfig.Text(s.Key, value)
		}
		waits := carried && value != want || overridden && !carried
		switch {
		case s.State != pushconfig.Applied || !waits:
		case why != "":
			s.State, s.Reason = pushconfig.NotApplicable, why
		default:
			s.State, s.Reason = pushconfig.Pending, waitsFor(s.Key, rejoins)
		}
	}
	// The coordinator keeps a session timeout whose override was removed until the next join.
	const key = dynconfig.SessionTimeout
	value, _, member := a.ov.Effective(key)
	own, told := a.self.Config(key)
	if member && told && dynconfig.Text(key, value) != own && !slices.ContainsFunc(d.States, func(s pushconfig.Override) bool { return s.Key == key }) {
		return append(d.States, pushconfig.Override{Key: key, State: pushconfig.Pending, InForce: dynconfig.Text(key, value), Own: own, Reason: waitsFor(key, rejoins)})
	}
	return d.States
}

// waitsFor returns what an override waits for.
func waitsFor(key string, rejoins bool) string {
	switch {
	case dynconfig.CarriedBy(key, kmsg.Produce):
		return "waiting for the next produce request"
	case key == dynconfig.HeartbeatInterval:
		return "waiting for the client to join its group and for kcfg to reach the coordinator"
	case dynconfig.CarriedBy(key, kmsg.Fetch):
		return "waiting for the next fetch request"
	case !rejoins:
		return "waiting for the next group join"
	}
	return "waiting for the next group join, which is due within one interval plus one minute"
}

// publish tells the application what has changed.
func (a *agent) publish(states []pushconfig.Override) {
	var before []pushconfig.Override
	a.change(func(s *Status) { before, s.Overrides = s.Overrides, states })
	var changed []pushconfig.Override
	for _, o := range states {
		if !slices.Contains(before, o) {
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
		queueHook(a, a.o.hooks.Changed, o)
	}
	if len(changed) > 0 {
		a.busyUntil = time.Now().Add(busyFor)
	}
}
