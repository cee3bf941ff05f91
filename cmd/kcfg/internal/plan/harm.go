package plan

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// harm is one way in which a change can leave a client worse off.
type harm struct {
	guard   string   // the guard whose --force accepts the harm
	keys    []string // the keys that the harm depends on
	effect  string   // completes a sentence whose subject is the values of those keys
	isNamed bool     // the plan already has an objection or a warning about this harm
	isWorse func(with, without prediction) bool
}

// finding is a harm as it affects a client.
type finding struct {
	harm        *harm
	when        string
	values      string
	isConfirmed bool // the client has the harm in a trial whose value becomes permanent
}

// afterCanary is the time of a harm that begins only when a trial without an end is over.
const afterCanary = "beyond the end of a canary"

// WarnOfAddedHarm returns sorted warnings about the clients that the change leaves worse off, now or when a trial
// ends. The guards miss these, because most of them compare only the present.
//
// A harm that the operator has accepted, by forcing its guard or by making the value of its trial permanent, is added
// to the plan's notes instead. A harm that the plan already names is omitted, so set Objections and Unmasked first.
func (p *Plan) WarnOfAddedHarm(cluster *Cluster, set *rules.Set, forced []string) (warnings []Warning) {
	var harms []harm
	var keys []string
	for _, h := range p.harms(set, cluster.Now) {
		if !h.isNamed && len(influencing(p.changed, h.keys)) > 0 {
			harms = append(harms, h)
			keys = append(keys, h.keys...)
		}
	}
	clientCounts := make(map[finding]int)
	for f := range cluster.forecasts(p.changed, keys...) {
		for i := range harms {
			if found, ok := harms[i].find(&f); ok {
				clientCounts[found]++
			}
		}
	}
	var notes []string
	findings := slices.Collect(maps.Keys(clientCounts))
	for found, n := range clientCounts {
		switch text := countClients(n) + ", " + found.when + ", " + found.values + " " + found.harm.effect; {
		case slices.ContainsFunc(findings, found.repeats):
		case found.isConfirmed:
			notes = append(notes, "For "+text+". This is accepted, because the change makes the value of a trial permanent.")
		case slices.Contains(forced, found.harm.guard):
			notes = append(notes, "For "+text+". This is accepted by --force "+found.harm.guard+".")
		default:
			warnings = append(warnings, Warning{"for " + text, found.harm.guard})
		}
	}
	slices.Sort(notes)
	p.addRiskNotes(notes...)
	slices.SortFunc(warnings, func(x, y Warning) int { return strings.Compare(x.String(), y.String()) })
	return warnings
}

// find returns the first time at which a client has the harm. It prefers a time at which the harm is not confirmed.
//
// The client must be worse off than it would be without the change, both then and at every later time. Comparing only
// equal times would object to shortening a trial, whose harm merely comes sooner. Comparing with the present, or with
// the worst time, would miss a temporary harm that becomes permanent.
func (h *harm) find(f *forecast) (first finding, ok bool) {
	for i, with := range f.with {
		if !h.isWorseThanAll(with, f.without[i:]) {
			continue
		}
		found := finding{harm: h, when: f.when(i), values: h.values(with)}
		found.isConfirmed = h.usesConfirmedValue(f, with) && !h.isWorseThanAll(with, f.without[:i])
		if !found.isConfirmed {
			return found, true
		}
		if !ok {
			first, ok = found, true
		}
	}
	return first, ok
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
		return hasValue && slices.Contains(h.keys, o.Key) && promotesTrial(o, f.times[0])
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
	switch i {
	case 0:
		return "as soon as the change is effective"
	case len(f.times):
		return afterCanary
	}
	return "from " + f.times[i].UTC().Format(time.RFC3339)
}

// repeats reports whether a finding without a definite time adds nothing to another, which is usually about the
// clients outside the canary.
func (f finding) repeats(other finding) bool {
	return f.when == afterCanary && other.when != afterCanary && f.harm == other.harm
}

func (p *Plan) harms(set *rules.Set, now time.Time) []harm {
	objects := func(guard string) bool {
		return slices.ContainsFunc(p.Objections, func(o Objection) bool { return o.Guard == guard })
	}
	_, codecWarnings := p.weakerCodecs()
	harms := []harm{{
		guard:   acksZero,
		keys:    []string{dynconfig.Acks},
		effect:  "would lose records without an error when a partition leader changes",
		isNamed: objects(acksZero),
		isWorse: func(with, without prediction) bool {
			return with.value(dynconfig.Acks) == "0" && without.value(dynconfig.Acks) != "0"
		},
	}, {
		guard:   lateHeartbeat,
		keys:    []string{dynconfig.HeartbeatInterval, dynconfig.SessionTimeout},
		effect:  "would make the interval more than a third of the timeout, so one late heartbeat could end a session",
		isNamed: objects(lateHeartbeat),
		isWorse: func(with, without prediction) bool {
			return lateness(with) > max(1, lateness(without), lateness(with.configured()))
		},
	}, {
		guard:   weakerCodec,
		keys:    []string{dynconfig.CompressionType},
		effect:  "would compress less than the codec without this change, so batches may fail with MESSAGE_TOO_LARGE",
		isNamed: objects(weakerCodec) || len(codecWarnings) > 0,
		isWorse: func(with, without prediction) bool {
			const key = dynconfig.CompressionType
			return with.value(key) != with.configured().value(key) && codecStrength[with.value(key)] < codecStrength[without.value(key)]
		},
	}}
	for i := range set.Rules {
		if r := &set.Rules[i]; r.Severity == "error" {
			harms = append(harms, p.ruleHarm(set, r, now))
		}
	}
	return harms
}

// ruleHarm returns the harm of violating a rule.
func (p *Plan) ruleHarm(set *rules.Set, r *rules.Rule, now time.Time) harm {
	namesRule := func(o Objection) bool { return strings.HasSuffix(o.Why, violationText(r)) }
	evaluator := set.RuleEvaluator(r, now)
	return harm{
		guard:   newViolation,
		keys:    slices.DeleteFunc(dynconfig.AllKeys(), func(key string) bool { return !r.DependsOnOverride(key) }),
		effect:  "would violate the rule " + r.Name,
		isNamed: slices.ContainsFunc(p.Objections, namesRule) || slices.Contains(p.Unmasked, r.Name),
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
