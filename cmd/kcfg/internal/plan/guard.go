package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// The guards, as --force names them.
const (
	unknownTarget = "unknown-target"
	refusedByAll  = "refused-by-all"
	acksZero      = "acks-0"
	lateHeartbeat = "late-heartbeat"
	newViolation  = "violation"
	weakerCodec   = "weaker-compression"
)

// Guards returns the names of all guards.
func Guards() []string {
	return []string{unknownTarget, refusedByAll, acksZero, lateHeartbeat, newViolation, weakerCodec}
}

// Objection is a guard's reason to block a plan.
type Objection struct {
	Guard string `json:"guard"`
	Why   string `json:"why"`
}

// IsRefusedByAll reports whether the Objections show that no client would use any part of the change.
func (p *Plan) IsRefusedByAll() bool {
	isRefusal := func(o Objection) bool { return o.Guard == refusedByAll }
	changes := func(c Client) bool { return c.accepts() || c.oldValue != c.newValue }
	return slices.ContainsFunc(p.Objections, isRefusal) && !slices.ContainsFunc(p.Clients, changes)
}

// Check runs the guards on the plan and returns their objections, sorted by guard.
func (p *Plan) Check(set *rules.Set, now time.Time) (out []Objection) {
	clientCounts := make(map[Objection]int) // the number of clients that each objection applies to
	used := make(map[string]bool)           // by key: some client uses the new value
	reason := make(map[string]string)       // by key: the first reason that a client gives
	if !p.IsUndo {
		out = slices.Clone(p.invalidPairs)
	}
	blockedCodecs, _ := p.weakerCodecs()
	for _, why := range blockedCodecs {
		out = append(out, Objection{weakerCodec, why})
	}
	for _, c := range p.changed {
		if c.Key == dynconfig.Acks && (zeroPercent(c.Setting) > zeroPercent(c.Before) || editsFallbackToZero(c)) {
			out = append(out, Objection{acksZero, "with acks=0, records are lost without an error when a partition leader changes"})
		}
	}
	if p.lateHeartbeats > 0 {
		clientCounts[Objection{lateHeartbeat, "heartbeat.interval.ms would be more than a third of session.timeout.ms, now or after a trial, and one late heartbeat could end a session"}] = p.lateHeartbeats
	}
	comparer := newRuleComparer(set, now)
	checked := make(map[*admin.ClientReport]bool)
	for _, c := range p.Clients {
		used[c.Key] = used[c.Key] || p.alreadyApplied[c.Key] || c.accepts()
		reason[c.Key] = cmp.Or(reason[c.Key], c.Reason)
		// Check the rules once per client, and never block a return to the configured value.
		if checked[c.after] || c.Value == "" {
			continue
		}
		checked[c.after] = true
		for _, r := range comparer.newErrors(&c) {
			if !c.onlyRollsBack(r) {
				clientCounts[Objection{newViolation, violationText(r)}]++
			}
		}
	}
	for o, n := range clientCounts {
		out = append(out, Objection{o.Guard, "for " + countClients(n) + ", " + o.Why})
	}
	for key, isUsed := range used {
		if !isUsed {
			out = append(out, Objection{refusedByAll, "no client would use " + key + ": " + reason[key]})
		}
	}
	slices.SortFunc(out, func(x, y Objection) int { return cmp.Or(cmp.Compare(x.Guard, y.Guard), cmp.Compare(x.Why, y.Why)) })
	return slices.Compact(out)
}

func violationText(r *rules.Rule) string {
	return "the change violates the rule " + r.Name + ". " + r.Why
}

// onlyRollsBack reports whether the change returns a key of a rule to the client's configured value, and overrides no
// other key of that rule.
func (c *Client) onlyRollsBack(r *rules.Rule) (rollsBack bool) {
	before, after := prediction{c.before, c.before.Overrides}, prediction{c.after, c.after.Overrides}
	for _, key := range dynconfig.AllKeys() {
		switch {
		case before.state(key).Value == after.state(key).Value || !r.DependsOnOverride(key):
		case after.state(key).Value != "":
			return false
		default:
			rollsBack = true
		}
	}
	return rollsBack
}

// invalidPairs objects to each entity for which a new value leaves the heartbeat interval at or above the
// session timeout. It needs no reports, so it also works on the RPC transport and while no client runs. It skips the
// entities of the planned clients, whose reports show a refusal.
func invalidPairs(after, changes index, planned []Client) (out []Objection) {
	isShown := make(map[dynconfig.Entity]bool)
	for _, c := range planned {
		if c.Key == dynconfig.SessionTimeout || c.Key == dynconfig.HeartbeatInterval {
			for _, e := range fleet.EntitiesOf(&c.before.Report) {
				isShown[e] = true
			}
		}
	}
	for e := range after {
		if isShown[e] {
			continue
		}
		session, setsSession := after.number(e, dynconfig.SessionTimeout, changes)
		heartbeat, setsHeartbeat := after.number(e, dynconfig.HeartbeatInterval, changes)
		if session > 0 && heartbeat >= session && (setsSession || setsHeartbeat) {
			out = append(out, Objection{refusedByAll, fmt.Sprintf("clients of %s would refuse the pair: %s=%d is not below %s=%d",
				EntityText(e), dynconfig.HeartbeatInterval, heartbeat, dynconfig.SessionTimeout, session)})
		}
	}
	return out
}

// editsFallbackToZero reports whether an unchanged permanent value gets the fallback 0.
func editsFallbackToZero(o dynconfig.Override) bool {
	sameValue := orEmpty(o.Standing) == orEmpty(o.Before.Standing)
	return sameValue && orEmpty(o.Fallback) == "0" && orEmpty(o.Before.Fallback) != "0"
}

// zeroPercent returns the percentage of clients to which a setting gives the value 0.
func zeroPercent(s dynconfig.Setting) (percent int) {
	isZero := func(v *string) bool { return v != nil && *v == "0" }
	trialPercent := 0
	if s.Trial != nil {
		trialPercent = cmp.Or(s.Trial.Percent, 100)
		if isZero(s.Trial.Value) {
			percent = trialPercent
		}
	}
	if isZero(s.Standing) {
		percent += 100 - trialPercent
	}
	return percent
}

// heartbeatBecomesLate reports whether a change makes a client's heartbeats late at one of the given times, for which
// with has the predictions. A heartbeat that is also late with the configured values does not count.
func heartbeatBecomesLate(with []prediction, before []dynconfig.Override, times []time.Time) bool {
	for i, p := range with {
		if lateness(p) > 1 && lateness(p.configured()) <= 1 && lateness(predictAt(p.client, before, times)[i]) <= 1 {
			return true
		}
	}
	return false
}

// ruleComparer compares the verdicts of a series of clients before and after a change.
type ruleComparer struct {
	set           *rules.Set
	before, after *rules.Evaluator
}

func newRuleComparer(set *rules.Set, now time.Time) ruleComparer {
	return ruleComparer{set, set.Evaluator(now), set.Evaluator(now)}
}

// newErrors returns the rules of severity error that a client violates only after the change.
func (rc ruleComparer) newErrors(c *Client) (out []*rules.Rule) {
	before := rc.before.Evaluate(&c.before.Report, c.before.Silent).Verdicts
	after := rc.after.Evaluate(&c.after.Report, c.after.Silent).Verdicts
	for i := range rc.set.Rules {
		if r := &rc.set.Rules[i]; r.Severity == "error" && after[i] == rules.Violated && before[i] != rules.Violated {
			out = append(out, r)
		}
	}
	return out
}

// UnmaskedRules returns the rules of severity error that clients violate once they return to their
// configured values. No guard checks this, because a rollback must always be possible.
func (p *Plan) UnmaskedRules(set *rules.Set, now time.Time) (names []string) {
	comparer := newRuleComparer(set, now)
	for _, c := range p.Clients {
		canUnmask := func(r rules.Rule) bool { return r.Severity == "error" && r.Requires(c.Key) }
		if c.Value != "" || !slices.ContainsFunc(set.Rules, canUnmask) {
			continue
		}
		for _, r := range comparer.newErrors(&c) {
			if r.Requires(c.Key) && !slices.Contains(names, r.Name) {
				names = append(names, r.Name)
			}
		}
	}
	return names
}

func countClients(n int) string {
	if n == 1 {
		return "1 client"
	}
	return strconv.Itoa(n) + " clients"
}
