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
	// Overrides cause the violation at clients whose code satisfies the rule, as key=value.
	Overrides []string `json:"causedByOverrides,omitempty"`

	Checked   int              `json:"-"` // clients that the rule applies to
	Instances []string         `json:"-"` // clients that violate it
	InCode    bool             `json:"-"` // a client would violate it without overrides
	Excuse    *rules.Exception `json:"-"` // of a client that would otherwise violate it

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
			at := slices.IndexFunc(c.Checked.Excuses, func(e *rules.Exception) bool { return e.Rule == r.Name })
			effective.Excuse = c.Checked.Excuses[at]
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
		v.Fixes = with(v.Fixes, r.FixFor(c.Checked))
		return
	}
	for _, o := range c.Overrides {
		if o.InForce != o.Own && r.Uses(o.Key) {
			v.Overrides = with(v.Overrides, o.Key+"="+o.InForce)
		}
	}
}
