package plan

import (
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// index holds overrides by entity, so that the cost of a client does not depend on the overrides of others.
type index map[dynconfig.Entity][]dynconfig.Override

func newIndex(all []dynconfig.Override) index {
	x := make(index)
	for _, o := range all {
		x.put(o)
	}
	return x
}

// put adds o, or replaces the override of the same entity and key.
func (x index) put(o dynconfig.Override) {
	others := slices.DeleteFunc(x[o.Entity], func(other dynconfig.Override) bool { return other.Key == o.Key })
	x[o.Entity] = append(others, o)
}

// targeting returns the overrides that target a client.
func (x index) targeting(c *admin.ClientReport) (out []dynconfig.Override) {
	for _, e := range fleet.EntitiesOf(&c.Report) {
		out = append(out, x[e]...)
	}
	return out
}

// number returns the value of a numeric key for an entity, or else for its user, and whether changes newly
// set that value. The value is 0 if the key is not overridden.
func (x index) number(e dynconfig.Entity, key string, changes index) (n int32, isNew bool) {
	for _, o := range slices.Concat(x[e], x[dynconfig.User(e.User())]) {
		if value := newValue(o.Setting); o.Key == key && value != "" {
			n, _ = dynconfig.Parse(key, value)
			return n, slices.ContainsFunc(changes[o.Entity], func(c dynconfig.Override) bool { return c.Key == key && newValue(c.Before) != value })
		}
	}
	return 0, false
}

// clientsOf returns, for each override, the clients that it may target and that match selects, in their order.
func clientsOf(overrides []dynconfig.Override, clients []admin.ClientReport, match func(*admin.ClientReport) bool) [][]*admin.ClientReport {
	out := make([][]*admin.ClientReport, len(overrides))
	x := fleet.NewOverrideIndex(overrides)
	for i := range clients {
		if c := &clients[i]; match(c) {
			for j := range x.MayTarget(&c.Report) {
				out[j] = append(out[j], c)
			}
		}
	}
	return out
}

// beforeAndAfter returns the cluster's overrides before and after the given changes.
func (cluster *Cluster) beforeAndAfter(changed []dynconfig.Override) (before, after index) {
	before, after = newIndex(cluster.All), newIndex(cluster.All)
	for _, o := range changed {
		after.put(o)
		o.Setting = o.Before
		before.put(o)
	}
	return before, after
}
