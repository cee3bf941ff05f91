package fleet

import (
	"cmp"
	"slices"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
)

// Violation is the result of one rule for one application. Clients is 0 if no client violates it.
type Violation struct {
	Rule     string   `json:"rule"`
	Severity string   `json:"severity"`
	Why      string   `json:"why"`
	Require  string   `json:"require"`
	Fixes    []string `json:"fix"` // the lines to change, for each library in use
	Clients  int      `json:"clients"`
	// Overrides lists, as key=value, the overrides that must be removed to end the violation.
	Overrides []string `json:"causedByOverrides,omitempty"`

	Checked   int              `json:"-"` // clients that the rule applies to
	Instances []string         `json:"-"` // the clients that violate the rule
	InCode    bool             `json:"-"` // some client's code must change
	Excuse    *rules.Exception `json:"-"` // the exception of a client that would otherwise violate the rule

	keys      []string
	lastFixed *rules.Client // the last client whose fix was added to Fixes
}

// Check returns the result of rule i for the effective values, and the violations in the
// application's code that overrides mask.
func (a *Application) Check(set *rules.Set, i int) (effective, masked Violation) {
	r := &set.Rules[i]
	effective = Violation{Rule: r.Name, Severity: r.Severity, Why: r.Why, Require: r.Require, keys: r.Keys}
	masked = effective
	for _, c := range a.Members {
		verdict := c.Checked.Verdicts[i]
		inCode := cmp.Or(c.configured, c.Checked).Verdicts[i] == rules.Violated
		if verdict != rules.NoVerdict {
			effective.Checked++
		}
		switch {
		case verdict == rules.Violated:
			effective.add(c, r, inCode, c.overridesToRemove(set, r, inCode))
		case verdict == rules.Excused:
			excuse := slices.IndexFunc(c.Checked.Excuses, func(e *rules.Exception) bool { return e.Rule == r.Name })
			effective.Excuse = c.Checked.Excuses[excuse]
		case inCode:
			masked.add(c, r, true, nil)
		}
	}
	return effective, masked
}

func (v *Violation) add(c *Client, r *rules.Rule, inCode bool, overrides []string) {
	v.Clients++
	v.Instances = append(v.Instances, c.Instance)
	if inCode || len(overrides) == 0 {
		v.InCode = true
		if configured := cmp.Or(c.configured, c.Checked); !configured.NeedsSameFixes(v.lastFixed) {
			v.Fixes = appendDistinct(v.Fixes, r.FixFor(configured))
			v.lastFixed = configured
		}
	}
	for _, o := range overrides {
		v.Overrides = appendDistinct(v.Overrides, o)
	}
}

// overridesToRemove returns, as key=value, the overrides to remove so that the client satisfies r. inCode says
// whether the configured values violate r too.
func (c *Client) overridesToRemove(set *rules.Set, r *rules.Rule, inCode bool) (out []string) {
	for _, o := range c.Overrides {
		if o.InForce == o.Own {
			continue
		}
		// If r requires only the overridden key, no change of the code can satisfy r while the override is set.
		decidesAlone := r.Requires(o.Key) && len(r.Keys) == 1
		if decidesAlone || !inCode && r.Uses(o.Key) && !c.masksViolation(set, o.Key) {
			out = append(out, o.Key+"="+o.InForce)
		}
	}
	return out
}

// masksViolation reports whether the override of a key repairs a violation in the client's code, as acks=all
// does for a producer with acks=1. Removing such an override would bring that violation back.
func (c *Client) masksViolation(set *rules.Set, key string) bool {
	for i := range set.Rules {
		if c.configured.Verdicts[i] == rules.Violated && c.Checked.Verdicts[i] != rules.Violated && set.Rules[i].Requires(key) {
			return true
		}
	}
	return false
}
