package admin

import (
	"slices"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// unseenChanges holds what was written since Change.Seen.
type unseenChanges struct {
	header *dynconfig.Event    // the latest change of the header, or nil
	byUser map[string][]record // the overrides that were written after that change, latest event first
}

func changesSince(history []dynconfig.Event, seen int64) unseenChanges {
	unseen := unseenChanges{byUser: make(map[string][]record)}
	for i := range slices.Backward(history) {
		e := &history[i]
		if seen <= 0 || e.ID < seen {
			break
		}
		if e.Header != nil {
			unseen.header = e
			break
		}
		for j := range e.Overrides {
			user := e.Overrides[j].Entity.User()
			unseen.byUser[user] = append(unseen.byUser[user], record{e, &e.Overrides[j]})
		}
	}
	return unseen
}

// checkConflict returns a *cfgerrors.ConflictError for the latest event that changed the header, or changed the key
// of o for some of the same clients.
func (unseen unseenChanges) checkConflict(o dynconfig.Override) error {
	// The session timeout and the heartbeat interval must fit each other, so a change to either one conflicts
	// with the other.
	pairedKey := map[string]string{dynconfig.SessionTimeout: dynconfig.HeartbeatInterval, dynconfig.HeartbeatInterval: dynconfig.SessionTimeout}
	covers := func(x, y dynconfig.Entity) bool { return x == y || x == dynconfig.User(y.User()) }
	for _, r := range unseen.byUser[o.Entity.User()] {
		other := r.override
		if (covers(other.Entity, o.Entity) || covers(o.Entity, other.Entity)) && (other.Key == o.Key || other.Key == pairedKey[o.Key]) {
			return conflictError(r.event, *other)
		}
	}
	if unseen.header != nil {
		return conflictError(unseen.header, o)
	}
	return nil
}

func conflictError(e *dynconfig.Event, o dynconfig.Override) error {
	return &cfgerrors.ConflictError{Entity: o.Entity.String(), Key: o.Key, Change: e.ID, By: e.By}
}
