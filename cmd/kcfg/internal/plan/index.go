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
