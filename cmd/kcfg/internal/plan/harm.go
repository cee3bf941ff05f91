package plan

import (
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// harm is one way in which a change can leave a client worse off.
type harm struct {
	guard   string   // the guard whose --force accepts the harm
	keys    []string // the keys that the harm depends on
	effect  string   // completes a sentence whose subject is the values of those keys
	isWorse func(with, without prediction) bool
}

// harmCase is a harm as it affects a client.
type harmCase struct {
	harm         *harm
	when         string
	values       string
	isConfirmed  bool // the client has the harm in a trial whose value becomes permanent
	needsRestart bool // the client has the harm if it restarts into a canary
}

// afterCanary is the time of a harm that begins only when a trial without an end is over.
const afterCanary = "beyond the end of a canary"

// afterRestart is the time of a harm that begins only when a client gets an instance ID that a canary selects.
const afterRestart = "after a restart into a canary"

// addedHarm returns the findings about the clients that the change leaves worse off: now, when a trial ends, or after a
// restart into a canary. The other checks miss these, because most of them compare only the present.
//
// It omits a harm that named already has. Making the value of a trial permanent accepts that trial's harm, which is
// then a note.
func (p *Plan) addedHarm(cluster *Cluster, set *rules.Set, named Findings) (out Findings) {
	var harms []*harm
	var keys []string
	for _, h := range unnamedHarms(set, cluster.Now, named) {
		if len(influencing(p.changed, h.keys)) > 0 {
			harms = append(harms, &h)
			keys = append(keys, h.keys...)
		}
	}
	clientCounts := make(map[harmCase]int)
	countHarms(clientCounts, harms, cluster.forecasts(p.changed, keys...))
	if len(cluster.Stopped) > 0 {
		stopped := &Cluster{Overrides: cluster.Overrides, Clients: cluster.Stopped, Now: cluster.Now}
		violations := slices.DeleteFunc(slices.Clone(harms), func(h *harm) bool { return h.guard != newViolation })
		countHarms(clientCounts, violations, stopped.forecasts(p.changed, keys...))
	}
	for _, found := range withoutRepeats(slices.Collect(maps.Keys(clientCounts))) {
		text := output.Plural(clientCounts[found], "client") + ", " + found.when + ", " + found.values + " " + found.harm.effect
		if found.isConfirmed {
			out.NoteRisk("For " + text + ". This is accepted, because the change makes the value of a trial permanent.")
		} else {
			out.Block(found.harm.guard, "for "+text)
		}
	}
	return out.sorted()
}

func countHarms(clientCounts map[harmCase]int, harms []*harm, forecasts iter.Seq[forecast]) {
	for f := range forecasts {
		restarts := f.restarts()
		for _, h := range harms {
			if found, ok := h.find(f); ok {
				clientCounts[found]++
			}
			if found, ok := h.find(restarts...); ok {
				clientCounts[found]++
			}
		}
	}
}

// find returns the first time at which a client has the harm in any of its forecasts, which all have the same times. It
// prefers a time at which the harm is not confirmed.
func (h *harm) find(forecasts ...forecast) (first harmCase, ok bool) {
	if len(forecasts) == 0 {
		return first, false
	}
	for i := range forecasts[0].with {
		for j := range forecasts {
			found, isAdded := h.findAt(&forecasts[j], i)
			if isAdded && !found.isConfirmed {
				return found, true
			}
			if isAdded && !ok {
				first, ok = found, true
			}
		}
	}
	return first, ok
}

// findAt reports whether the change adds the harm to a forecast's prediction with index i.
//
// The client must be worse off than it would be without the change, both then and at every later time. Comparing only
// equal times would object to shortening a trial, whose harm merely comes sooner. Comparing with the present, or with
// the worst time, would miss a temporary harm that becomes permanent.
//
// The present is compared only with the present, because a client loses its protection at once, even if it would have
// lost it later anyway.
//
// After a restart, the client must also be worse off than outside the canaries. Otherwise, confirming a canary would be
// blocked for an ID that lacks its value so far, merely because a larger canary selects that ID.
func (h *harm) findAt(f *forecast, i int) (harmCase, bool) {
	with, needsRestart := f.with[i], f.outside != nil
	without := f.without[i:]
	if i == 0 {
		without = without[:1]
	}
	if !h.isWorseThanAll(with, without) || needsRestart && !h.isWorseThanAll(with, f.outside[i:i+1]) {
		return harmCase{}, false
	}
	// A canary that keeps running is not confirmed, even if a confirmed trial has the same value.
	usesConfirmed := h.usesConfirmedValue(f, with) && (!needsRestart || h.usesConfirmedValue(f, f.outside[i]))
	return harmCase{
		harm: h, when: f.when(i), values: h.values(with), needsRestart: needsRestart,
		isConfirmed: usesConfirmed && !h.isWorseThanAll(with, f.without[:i]),
	}, true
}

func (h *harm) isWorseThanAll(with prediction, others []prediction) bool {
	isSame := func(other prediction) bool { // cheaper than evaluating a rule
		return !slices.ContainsFunc(h.keys, func(key string) bool { return with.state(key) != other.state(key) })
	}
	isAsBad := func(other prediction) bool { return !h.isWorse(with, other) }
	return !slices.ContainsFunc(others, isSame) && !slices.ContainsFunc(others, isAsBad)
}

// usesConfirmedValue reports whether a prediction takes one of the harm's keys from a trial that the change makes
// permanent. The trial of a removal does not count, because "apply --prune" makes it permanent without anyone having
// decided that.
func (h *harm) usesConfirmedValue(f *forecast, with prediction) bool {
	return slices.ContainsFunc(f.changes, func(o dynconfig.Override) bool {
		state := with.state(o.Key)
		hasValue := o.Standing != nil && (state.Value == *o.Standing || state.InForce == *o.Standing)
		return hasValue && slices.Contains(h.keys, o.Key) && fleet.StepOf(o, f.times[0]) == fleet.StepConfirms
	})
}

// values formats the client's values of the harm's keys.
func (h *harm) values(p prediction) string {
	var pairs []string
	for _, key := range h.keys {
		if value := p.value(key); value != "" {
			pairs = append(pairs, key+"="+output.Quote(value))
		}
	}
	return strings.Join(pairs, " with ")
}

// when describes the time of a forecast's prediction with index i.
func (f *forecast) when(i int) string {
	switch {
	case i == len(f.times):
		return afterCanary
	case i == 0 && f.outside != nil:
		return afterRestart
	case i == 0:
		return "as soon as the change is effective"
	}
	from := "from " + f.times[i].UTC().Format(time.RFC3339)
	if f.outside != nil {
		return from + " and " + afterRestart
	}
	return from
}

// withoutRepeats drops the cases that add nothing to another harmCase of the same harm.
func withoutRepeats(cases []harmCase) []harmCase {
	type kind struct {
		harm        *harm
		isConfirmed bool
	}
	hasTime := make(map[*harm]bool)
	for _, f := range cases {
		hasTime[f.harm] = hasTime[f.harm] || !f.needsRestart && f.when != afterCanary
	}
	// A harmCase with a definite time is usually about the clients outside the canary.
	cases = slices.DeleteFunc(cases, func(f harmCase) bool { return f.when == afterCanary && hasTime[f.harm] })

	// A restart matters only to a harm that is not named without one. A confirmation accepts the harm only for its own
	// clients, so its note does not replace a guard.
	isNamed := make(map[kind]bool)
	for _, f := range cases {
		if !f.needsRestart {
			isNamed[kind{f.harm, f.isConfirmed}] = true
		}
	}
	return slices.DeleteFunc(cases, func(f harmCase) bool {
		return f.needsRestart && (isNamed[kind{f.harm, false}] || isNamed[kind{f.harm, f.isConfirmed}])
	})
}

// unnamedHarms returns the known harms about which named has no finding.
func unnamedHarms(set *rules.Set, now time.Time, named Findings) []harm {
	harms := []harm{{
		guard:  acksZero,
		keys:   []string{dynconfig.Acks},
		effect: "would lose records without an error when a partition leader changes",
		isWorse: func(with, without prediction) bool {
			return with.value(dynconfig.Acks) == "0" && without.value(dynconfig.Acks) != "0"
		},
	}, {
		guard:  lateHeartbeat,
		keys:   []string{dynconfig.HeartbeatInterval, dynconfig.SessionTimeout},
		effect: "would make the interval more than a third of the timeout, so one late heartbeat could end a session",
		isWorse: func(with, without prediction) bool {
			return lateness(with) > max(1, lateness(without), lateness(with.configured()))
		},
	}, {
		guard:  weakerCodec,
		keys:   []string{dynconfig.CompressionType},
		effect: "would compress less than the codec without this change, so batches may fail with MESSAGE_TOO_LARGE",
		isWorse: func(with, without prediction) bool {
			const key = dynconfig.CompressionType
			return with.value(key) != with.configured().value(key) && codecStrength[with.value(key)] < codecStrength[without.value(key)]
		},
	}}
	harms = slices.DeleteFunc(harms, func(h harm) bool { return named.hasGuard(h.guard) })
	for i := range set.Rules {
		r := &set.Rules[i]
		namesRule := func(f Finding) bool {
			return strings.HasSuffix(f.Text, violationText(r)) || f.Text == unmaskedText(r.Name)
		}
		if r.Severity == "error" && !slices.ContainsFunc(named, namesRule) {
			harms = append(harms, ruleHarm(set, r, now))
		}
	}
	return harms
}

// ruleHarm returns the harm of violating a rule.
func ruleHarm(set *rules.Set, r *rules.Rule, now time.Time) harm {
	evaluator := set.RuleEvaluator(r, now)
	return harm{
		guard:  newViolation,
		keys:   slices.DeleteFunc(dynconfig.AllKeys(), func(key string) bool { return !r.DependsOnOverride(key) }),
		effect: "would violate the rule " + r.Name,
		isWorse: func(with, without prediction) bool {
			c := with.client
			return evaluator.Violates(&c.Report, with.states, c.Silent) && !evaluator.Violates(&c.Report, without.states, c.Silent)
		},
	}
}

// lateness returns the heartbeat interval in thirds of the session timeout, so that heartbeats are late above 1. It
// returns 0 if either value is unknown.
func lateness(p prediction) float64 {
	session := p.number(dynconfig.SessionTimeout)
	if session <= 0 {
		return 0
	}
	return 3 * float64(p.number(dynconfig.HeartbeatInterval)) / float64(session)
}
