package plan

import (
	"fmt"
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// CheckRemovalTarget returns an error if a request only removes overrides, for an entity that neither a report nor the
// history names. The history lets a job repeat its removal after the application has stopped.
func (r *Request) CheckRemovalTarget(cluster *Cluster, e dynconfig.Entity, history []dynconfig.Event, forced []string) error {
	_, hasID := e.ClientID()
	names := func(o dynconfig.Override) bool { return o.Entity == e || !hasID && o.Entity.User() == e.User() }
	switch {
	case len(r.Set) > 0, r.AllUsers, cluster.Clients == nil, slices.Contains(forced, unknownTarget):
	case hasClient(e, cluster.Clients), slices.ContainsFunc(cluster.All, names):
	case slices.ContainsFunc(history, func(event dynconfig.Event) bool { return slices.ContainsFunc(event.Overrides, names) }):
	default:
		return fmt.Errorf("nothing was changed: there is no override to remove, and %s%s\nIf the name is right, add --force %s",
			cluster.unreadCaveat(), newKnownClients(cluster.Clients).explainNoMatch(e), unknownTarget)
	}
	return nil
}

// MissedRemoval returns an error if the request removes nothing for one of its deleted keys, and another override sets that
// key for some of the same clients. It compares overrides instead of reports, because those clients may not be running, or
// their overrides may be suspended.
func (r *Request) MissedRemoval(cluster *Cluster, alterations []admin.Alteration) error {
	if r.ClientID != nil && (r.Percent > 0 || r.Duration > 0) { // such a trial wins over the user's override
		return nil
	}
	named, users := make(map[dynconfig.Entity]bool), make(map[string]bool)
	for _, alt := range alterations {
		named[alt.Entity], users[alt.Entity.User()] = true, true
	}
	step := "add its --client-id"
	if r.ClientID != nil {
		step = "pass its --user without --client-id, which affects all clients of that user"
	}
	for _, key := range r.Delete {
		if slices.ContainsFunc(cluster.All, func(o dynconfig.Override) bool { return o.Key == key && named[o.Entity] }) {
			continue
		}
		for _, o := range cluster.All {
			_, hasID := o.Entity.ClientID()
			overlaps := users[o.Entity.User()] && hasID != (r.ClientID != nil)
			if o.Key == key && overlaps && (o.Standing != nil || newValue(o.Setting) != "") {
				return fmt.Errorf("--delete %s removes nothing, because clients get that key from the override for %s; "+
					"to remove that override, %s", key, EntityText(o.Entity), step)
			}
		}
	}
	return nil
}
