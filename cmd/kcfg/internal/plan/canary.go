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
// If that is true of all trials, none gets the mark, so that a watch and a confirmation object.
//
// A running trial gets no mark if one of its clients is in trouble, or if it was stored with clients and has lost them
// all. The value may have stopped or crashed them, and repeating or narrowing the canary must not hide that.
func (r *Request) outsideCanary(cluster *Cluster, entities []dynconfig.Entity, percent int) map[dynconfig.Target]bool {
	trials := r.trials(entities, percent)
	hasClient := targetsOf(r.unmasked(cluster, trials))
	if len(hasClient) == 0 {
		return nil
	}
	outside := make(map[dynconfig.Target]bool)
	for _, o := range trials {
		if !hasClient[o.Target()] {
			outside[o.Target()] = true
		}
	}
	var earlier []dynconfig.Override
	wasOutside := make(map[dynconfig.Target]bool)
	for _, o := range cluster.All {
		if outside[o.Target()] && o.Trial != nil {
			earlier = append(earlier, dynconfig.Override{Entity: o.Entity, Key: o.Key, Setting: dynconfig.Setting{Trial: o.Trial}})
			wasOutside[o.Target()] = o.OutsideCanary
		}
	}
	if len(earlier) == 0 {
		return outside
	}
	leaving := r.unmasked(cluster, earlier)
	hasLeavingClient := targetsOf(leaving)
	isTroubled := make(map[string]bool) // by instance
	for i := range cluster.Clients {
		if c := &cluster.Clients[i]; c.Silent || reportsRejection(c) {
			isTroubled[c.Instance] = true
		}
	}
	hasTroubledClient := targetsOf(slices.DeleteFunc(leaving, func(c Client) bool { return !isTroubled[c.Instance] }))
	for t, was := range wasOutside {
		if hasTroubledClient[t] || !was && !hasLeavingClient[t] {
			delete(outside, t)
		}
	}
	return outside
}

// unmasked returns the clients that trials of the request's entities reach, unless the override of a client's ID wins.
func (r *Request) unmasked(cluster *Cluster, trials []dynconfig.Override) []Client {
	stored := newIndex(cluster.All)
	return slices.DeleteFunc(cluster.reachedBy(trials), func(c Client) bool {
		s := findOverride(predict(c.after, stored.targeting(c.after), cluster.Now).Overrides, c.Key)
		return r.ClientID == nil && s != nil && s.Entity == "client-id" && s.State == pushconfig.Applied
	})
}

// omitInapplicable drops a client's entries, which start at the given index, if they only say that a value is not applicable.
// It reports whether any of the others changes the client's value.
func (p *Plan) omitInapplicable(start int) (changesValue bool) {
	kept := slices.DeleteFunc(p.Clients[start:], func(c Client) bool { return c.State == pushconfig.NotApplicable })
	p.Clients = p.Clients[:start+len(kept)]
	return slices.ContainsFunc(kept, func(c Client) bool { return c.accepts() || c.oldValue != c.newValue })
}

// untestedOutsideCanary returns an objection to each value of promoted trials that no client of any user has tested. The
// trials have no clients of their own. before has the overrides before the promotion.
func untestedOutsideCanary(clients []admin.ClientReport, before index, promoted []dynconfig.Override) (out Findings) {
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
			out.Block(untestedTrial, "no live client runs "+trialText(o.Target())+", and no other client shows that the change works, so it is untested")
		}
	}
	return out
}

// showsThatValueWorks reports whether a live client has applied an override with the value, and reports no doubt about it.
func showsThatValueWorks(c *admin.ClientReport, key, value string) bool {
	s := findOverride(c.Overrides, key)
	return !c.Silent && s != nil && s.Value == value && s.State == pushconfig.Applied && !fleet.IsFailing(*s) && s.Reason != control.UntestedReason
}
