package plan

import (
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// outsideCanary returns the targets whose trial must be marked as OutsideCanary, because it gives its value to no client.
//
// A running trial that has had clients gets the mark only if it loses them by being narrowed, and none of them is in
// trouble. Otherwise, the value may have crashed or stopped them, and another command must not hide that.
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
	troubled := *cluster
	troubled.Clients = slices.DeleteFunc(slices.Clone(cluster.Clients), func(c admin.ClientReport) bool { return !c.Silent && !reportsRejection(&c) })
	hadClient, hasTroubledClient := targetsOf(cluster.reachedBy(earlier)), targetsOf(troubled.reachedBy(earlier))
	for _, o := range earlier {
		if !hadClient[o.Target()] || hasTroubledClient[o.Target()] {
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
// trials have no clients of their own. before has the overrides before the promotion.
func untestedOutsideCanary(clients []admin.ClientReport, before index, promoted []dynconfig.Override) (warnings []string) {
	seen := make(map[[2]string]bool)
	for _, o := range promoted {
		value := newValue(o.Setting)
		if seen[[2]string{o.Key, value}] {
			continue
		}
		seen[[2]string{o.Key, value}] = true
		hasPermanentValue := func(other dynconfig.Override) bool { return other.Key == o.Key && other.Standing != nil }
		hasTested := func(c admin.ClientReport) bool { // a removal is tested only by a client that had a value to lose
			return showsThatValueWorks(&c, o.Key, value) && (value != "" || slices.ContainsFunc(before.targeting(&c), hasPermanentValue))
		}
		if !slices.ContainsFunc(clients, hasTested) {
			warnings = append(warnings, "no live client runs "+trialText(o.Target())+", and no other client shows that the change works, so it is untested")
		}
	}
	return warnings
}

// showsThatValueWorks reports whether a live client has applied an override with the value, and reports no doubt about it.
func showsThatValueWorks(c *admin.ClientReport, key, value string) bool {
	s := findOverride(c.Overrides, key)
	return !c.Silent && s != nil && s.Value == value && s.State == pushconfig.Applied && !fleet.IsFailing(*s) && s.Reason != control.UntestedReason
}
