package rules

import (
	"slices"

	"github.com/expr-lang/expr/vm"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// Undecided is a rule of severity error that applies to a client, but has no verdict.
type Undecided struct {
	Rule *Rule
	// Missing lists the required names whose values are unknown. It is empty if a value could not be parsed.
	Missing []string
	Excuse  *Exception // nil if no exception covers the client
}

// Undecided returns the rules of severity error whose When is true for an evaluated client, and whose Require is
// unknown. An unknown When does not count, because it is how a rule selects the clients that have a certain key.
// Nor does a rule apply if it only misses keys that the client cannot have, such as the linger.ms of a consumer.
func (c *Client) Undecided() (all []Undecided) {
	machine := vm.VM{MemoryBudget: memoryBudget}
	for i, verdict := range c.Verdicts {
		r := &c.set.Rules[i]
		if verdict != NoVerdict || r.Severity != "error" || r.when.eval(c, &machine) != yes || r.require.eval(c, &machine) != unknown {
			continue
		}
		absent := slices.DeleteFunc(slices.Clone(r.Keys), func(name string) bool { return c.value(name) != nil })
		missing := slices.DeleteFunc(slices.Clone(absent), c.cannotHave)
		if len(absent) == 0 || len(missing) > 0 {
			slices.Sort(missing)
			all = append(all, Undecided{r, slices.Compact(missing), c.set.findException(c, r.Name, c.evaluatedAt)})
		}
	}
	return all
}

// cannotHave reports whether name is a Kafka key that has no effect on a client of this kind, or with this kind of group.
func (c *Client) cannotHave(name string) bool {
	if slices.Contains(ClassicGroupKeys, name) && (c.value("inGroup") == false || !IsClassic(c.stringValue("group.protocol"))) {
		return true
	}
	kinds := pushconfig.KindsOf(name)
	for attribute, kind := range kindAttributes {
		if kinds.Has(kind) && c.value(attribute) == true {
			return false
		}
	}
	return kinds != 0
}
