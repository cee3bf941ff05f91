package rules

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/pushconfig"
)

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
	if e.usesNames {
		e.keys = append(e.keys, "client.id", "group.id")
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
		r.User, r.ClientID, r.Group = "", "", ""
	}
}

// namesOf is like FromReport, but has only the names that exceptions match.
func namesOf(r *pushconfig.Report) *Client {
	clientID, _ := r.Config("client.id")
	group, _ := r.Config("group.id")
	return &Client{differences: []namedValue{{"user", r.User}, {"client.id", cmp.Or(r.ClientID, clientID)}, {"group.id", cmp.Or(r.Group, group)}}}
}
