package rules

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/expr-lang/expr/vm"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// Evaluator evaluates a series of reports. The instances of an application usually differ only in their hosts
// and client IDs, so it passes the verdicts on from one instance to the next.
type Evaluator struct {
	set     *Set
	now     time.Time
	machine vm.VM

	lastReport pushconfig.Report
	lastSilent bool
	last       *Client
}

// Evaluator returns an Evaluator that ignores the exceptions that ended before now.
func (s *Set) Evaluator(now time.Time) *Evaluator {
	return &Evaluator{set: s, now: now, machine: vm.VM{MemoryBudget: memoryBudget}}
}

// Evaluate is like [Set.Evaluate] for the result of [FromReport]. Its results share memory, so do not modify them.
func (e *Evaluator) Evaluate(r *pushconfig.Report, silent bool) *Client {
	if e.last != nil && silent == e.lastSilent && differOnlyInInstance(r, &e.lastReport) {
		if c := e.asInstance(r); c != nil {
			return c
		}
	}
	e.lastReport = *r
	e.lastSilent = silent
	e.last = e.set.Evaluate(FromReport(r, silent), e.now)
	return e.last
}

// asInstance returns a copy of the last client with the host and client ID of r, or nil if those can change the owner
// or a verdict.
func (e *Evaluator) asInstance(r *pushconfig.Report) *Client {
	c := *e.last
	c.differences = append(make([]namedValue, 0, len(c.differences)+2), c.differences...)
	c.replaceValue("host", r.Host)
	if r.ClientID != e.lastReport.ClientID {
		c.replaceValue("client.id", r.ClientID)
		if !e.set.matchesAlike(&c, e.last, e.now) || !e.hasSameResults(&c, "client.id") {
			return nil
		}
	}
	if !e.hasSameResults(&c, "host") {
		return nil
	}
	return &c
}

// resultOf has the result of Rule.eval that leads to each verdict.
var resultOf = [...]truth{NoVerdict: unknown, Satisfied: yes, Violated: no, Excused: no}

// hasSameResults reports whether each rule that uses a name has the same result for c as for the last client.
func (e *Evaluator) hasSameResults(c *Client, name string) bool {
	for i := range e.set.Rules {
		if r := &e.set.Rules[i]; r.usesName(name) && r.eval(c, &e.machine) != resultOf[e.last.Verdicts[i]] {
			return false
		}
	}
	return true
}

// matchesAlike reports whether a client has the owner, the exceptions and the hard-coded keys of an evaluated client.
func (s *Set) matchesAlike(c, evaluated *Client, now time.Time) bool {
	for i, verdict := range evaluated.Verdicts {
		rule := s.Rules[i].Name
		if (verdict == Violated || verdict == Excused) && s.findException(c, rule, now) != s.findException(evaluated, rule, now) {
			return false
		}
	}
	return s.findOwner(c) == evaluated.Owner && slices.Equal(c.hardCodedKeys(), evaluated.hardCodedKeys())
}

// replaceValue adds a difference, unless the value is withheld.
func (c *Client) replaceValue(name string, value any) {
	if c.values[name] != nil {
		c.differences = slices.DeleteFunc(c.differences, func(d namedValue) bool { return d.name == name })
		c.differences = append(c.differences, namedValue{name, value})
	}
}

// maxDifferences is enough for the names and override states in which the clients of one library differ.
const maxDifferences = 12

type namedValue struct {
	name  string
	value any
}

// ShareValues saves memory if an evaluated client resembles another, which may be nil. The client then keeps
// only the values that differ. Call it once, before the client is used concurrently.
func (c *Client) ShareValues(similar *Client) {
	if similar == nil || c.differences != nil || len(c.values) != len(similar.values) {
		return
	}
	differences := make([]namedValue, 0, maxDifferences)
	for name, value := range c.values {
		switch other, ok := similar.values[name]; {
		case ok && equalValues(value, other):
		case !ok || len(differences) == maxDifferences:
			return
		default:
			differences = append(differences, namedValue{name, value})
		}
	}
	c.values = similar.values
	c.differences = slices.Clone(differences)
}

func equalValues(x, y any) bool {
	if list, ok := x.([]string); ok {
		other, ok := y.([]string)
		return ok && slices.Equal(list, other)
	}
	return x == y
}

// value returns the value of a name, or nil if it is unknown.
func (c *Client) value(name string) any {
	for _, d := range c.differences {
		if d.name == name {
			return d.value
		}
	}
	return c.values[name]
}

// environment returns a map that has the client's values for at least the given names. It must not be modified.
func (c *Client) environment(names []string) map[string]any {
	if !slices.ContainsFunc(c.differences, func(d namedValue) bool { return slices.Contains(names, d.name) }) {
		return c.values
	}
	env := make(map[string]any, len(names))
	for _, name := range names {
		env[name] = c.value(name)
	}
	return env
}

func (c *Client) cloneValues() map[string]any {
	values := maps.Clone(c.values)
	for _, d := range c.differences {
		values[d.name] = d.value
	}
	return values
}

// DependsOnOverride reports whether an override of a key can change the rule's verdict.
func (r *Rule) DependsOnOverride(key string) bool { return r.Uses(key) || r.usesName("overrides") }

// usesName is like Uses, for the name of a value, which can also be an attribute.
func (r *Rule) usesName(name string) bool {
	return slices.Contains(r.when.names, name) || slices.Contains(r.require.names, name)
}

// RuleEvaluator is an Evaluator for one rule. It reads only the part of a report that the rule depends on, so clients
// share a verdict even if each has its own client ID.
type RuleEvaluator struct {
	set, only *Set // only has just the rule, and no exceptions, because they depend on the client's names
	rule      *Rule
	now       time.Time
	keys      []string // the configs that the rule depends on
	usesNames bool     // the rule depends on the user, the client ID or the group
	usesGroup bool     // also set for the keys that FromReport drops without a group
	// evaluators has an Evaluator for each combination of override values, because callers alternate between a few.
	evaluators map[string]*Evaluator
}

// RuleEvaluator returns a RuleEvaluator for one of the set's rules. It ignores the exceptions that ended before now.
func (s *Set) RuleEvaluator(r *Rule, now time.Time) *RuleEvaluator {
	e := &RuleEvaluator{set: s, only: &Set{Rules: []Rule{*r}, Owners: s.Owners}, rule: r, now: now, evaluators: make(map[string]*Evaluator)}
	for _, name := range slices.Concat(r.when.names, r.require.names) {
		e.keys = append(e.keys, strings.TrimSuffix(strings.TrimPrefix(name, `config("`), `")`))
	}
	e.usesNames = slices.ContainsFunc([]string{"user", "client.id", "group.id", "inGroup", "owner"}, r.usesName)
	e.usesGroup = e.usesNames || slices.ContainsFunc(ClassicGroupKeys, r.usesName)
	if e.usesNames {
		e.keys = append(e.keys, "client.id")
	}
	if e.usesGroup {
		e.keys = append(e.keys, "group.id")
	}
	return e
}

// Violates reports whether a client would violate the rule if it reported the given overrides.
func (e *RuleEvaluator) Violates(r *pushconfig.Report, overrides []pushconfig.Override, silent bool) bool {
	part := *r
	part.Overrides = overrides
	if !strings.Contains(r.Software, "java") { // hardCodedKeys reads more of a Java client
		e.dropUnused(&part)
	}
	var values strings.Builder
	for _, o := range part.Overrides {
		values.WriteString(o.Value + ",")
	}
	evaluator := e.evaluators[values.String()]
	if evaluator == nil {
		evaluator = e.only.Evaluator(e.now)
		e.evaluators[values.String()] = evaluator
	}
	return evaluator.Evaluate(&part, silent).Verdicts[0] == Violated && e.set.findException(namesOf(r), e.rule.Name, e.now) == nil
}

// dropUnused removes from a copy of a report what the rule does not depend on.
func (e *RuleEvaluator) dropUnused(r *pushconfig.Report) {
	configs, overrides := r.Configs, r.Overrides
	r.Configs, r.Overrides = nil, nil
	for _, config := range configs {
		if slices.Contains(e.keys, config.Entry().Key) {
			r.Configs = append(r.Configs, config)
		}
	}
	for _, o := range overrides {
		if e.rule.DependsOnOverride(o.Key) {
			r.Overrides = append(r.Overrides, o)
		}
	}
	if !e.usesNames {
		r.User, r.ClientID = "", ""
	}
	if !e.usesGroup {
		r.Group = ""
	}
}

// namesOf is like FromReport, but has only the names that exceptions match.
func namesOf(r *pushconfig.Report) *Client {
	clientID, _ := r.Config("client.id")
	group, _ := r.Config("group.id")
	return &Client{differences: []namedValue{{"user", r.User}, {"client.id", cmp.Or(r.ClientID, clientID)}, {"group.id", cmp.Or(r.Group, group)}}}
}
