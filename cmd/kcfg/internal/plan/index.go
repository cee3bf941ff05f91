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

// indexClients returns a function that lists, in their order, the clients that match selects and that an entity may target.
// It keeps no list for each entity, because a client that withholds its user would be in all of them.
func indexClients(clients []admin.ClientReport, match func(*admin.ClientReport) bool) func(dynconfig.Entity) []*admin.ClientReport {
	byUser := make(map[string][]int) // positions in clients
	var anyUser []int
	for i := range clients {
		switch c := &clients[i]; {
		case !match(c):
		case fleet.WithholdsUser(&c.Report):
			anyUser = append(anyUser, i)
		default:
			byUser[c.User] = append(byUser[c.User], i)
		}
	}
	return func(e dynconfig.Entity) (out []*admin.ClientReport) {
		positions := slices.Concat(byUser[e.User()], anyUser)
		slices.Sort(positions)
		for _, i := range positions {
			if fleet.MayTarget(e, &clients[i].Report) {
				out = append(out, &clients[i])
			}
		}
		return out
	}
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
