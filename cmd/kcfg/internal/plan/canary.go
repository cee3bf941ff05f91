package plan

import (
	"fmt"
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// outsideCanary returns the targets whose trial must be marked as OutsideCanary, because it gives its value to no client.
//
// That excludes a running trial which has lost its clients. The value may have crashed them, and repeating the command
// must not hide that. A trial that loses live clients only because it is narrowed gets the mark.
func (r *Request) outsideCanary(cluster *Cluster, entities []dynconfig.Entity, percent int) map[dynconfig.Target]bool {
	trials := r.trials(entities, percent)
	hasClient := targetsOf(cluster.reachedBy(trials))
	outside := make(map[dynconfig.Target]bool)
	for _, o := range trials {
		if !hasClient[o.Target()] {
			outside[o.Target()] = true
		}
	}
	var earlier []dynconfig.Override
	for _, o := range cluster.All {
		if outside[o.Target()] && o.Trial != nil && !o.OutsideCanary {
			earlier = append(earlier, dynconfig.Override{Entity: o.Entity, Key: o.Key, Setting: dynconfig.Setting{Trial: o.Trial}})
		}
	}
	if len(earlier) == 0 {
		return outside
	}
	hasLiveClient := targetsOf(slices.DeleteFunc(cluster.reachedBy(earlier), func(c Client) bool { return c.after.Silent }))
	for _, o := range earlier {
		if !hasLiveClient[o.Target()] {
			delete(outside, o.Target())
		}
	}
	return outside
}

// omitInapplicable drops a client's entries, which start at the given index, if they only say that a value is not applicable.
// It reports whether any of the others changes the client's value.
func (p *Plan) omitInapplicable(start int) (changesValue bool) {
	kept := slices.DeleteFunc(p.Clients[start:], func(c Client) bool { return c.State == pushconfig.NotApplicable })
	p.Clients = p.Clients[:start+len(kept)]
	return slices.ContainsFunc(kept, func(c Client) bool { return c.accepts() || c.oldValue != c.newValue })
}

// untestedOutsideCanary returns a warning for each value of promoted trials that no client of any user has tested. The
// trials have had no clients of their own.
//
// A removal gets no warning, because the configured values that it restores differ from client to client.
func untestedOutsideCanary(clients []admin.ClientReport, promoted []dynconfig.Override) (warnings []string) {
	seen := make(map[[2]string]bool)
	for _, o := range promoted {
		value := newValue(o.Setting)
		if value == "" || seen[[2]string{o.Key, value}] {
			continue
		}
		seen[[2]string{o.Key, value}] = true
		if !slices.ContainsFunc(clients, func(c admin.ClientReport) bool { return showsThatValueWorks(&c, o.Key, value) }) {
			warnings = append(warnings, fmt.Sprintf("no live client runs %s, and no other client shows that %s=%s works, so the value is untested",
				trialText(o.Target()), o.Key, value))
		}
	}
	return warnings
}

// showsThatValueWorks reports whether a live client has applied an override with the value, and reports no doubt about it.
func showsThatValueWorks(c *admin.ClientReport, key, value string) bool {
	s := findOverride(c.Overrides, key)
	return !c.Silent && s != nil && s.Value == value && s.State == pushconfig.Applied && !fleet.IsFailing(*s) && s.Reason != control.UntestedReason
}
