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
	// Overrides lists, as key=value, the overrides that cause the violation in clients whose code satisfies
	// the rule.
	Overrides []string `json:"causedByOverrides,omitempty"`

	Checked   int              `json:"-"` // clients that the rule applies to
	Instances []string         `json:"-"` // the clients that violate the rule
	InCode    bool             `json:"-"` // some client would violate the rule without overrides too
	Excuse    *rules.Exception `json:"-"` // the exception of a client that would otherwise violate the rule

	keys []string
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
			effective.add(c, r, inCode)
		case verdict == rules.Excused:
			excuse := slices.IndexFunc(c.Checked.Excuses, func(e *rules.Exception) bool { return e.Rule == r.Name })
			effective.Excuse = c.Checked.Excuses[excuse]
		case inCode:
			masked.add(c, r, true)
		}
	}
	return effective, masked
}

func (v *Violation) add(c *Client, r *rules.Rule, inCode bool) {
	v.Clients++
	v.Instances = append(v.Instances, c.Instance)
	if inCode {
		v.InCode = true
		v.Fixes = appendDistinct(v.Fixes, r.FixFor(c.Checked))
		return
	}
	for _, o := range c.Overrides {
		if o.InForce != o.Own && r.Uses(o.Key) {
			v.Overrides = appendDistinct(v.Overrides, o.Key+"="+o.InForce)
		}
	}
}
