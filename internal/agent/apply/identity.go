package apply

import (
	"cmp"
	"time"

	"github.com/kcfg-go/kcfg/internal/control"
)

// This file decides what happens to the overrides when the client's user or cluster changes.

// keepAfterMove is how long a client keeps the previous cluster's overrides while it cannot poll the new cluster. A
// standby usually has the same overrides, and may be electing leaders just after a failover. The time is limited, because
// no operator of the new cluster could remove the overrides, and further moves do not extend it.
const keepAfterMove = time.Minute

// IdentityChanged makes the next poll count as the client's first. Until then, the client keeps its overrides, unless
// its user is unknown, or it has left a cluster whose ID was unknown.
func (a *Applier) IdentityChanged(previous, current control.Identity) {
	a.client.Overrides.Group.SetRedpanda(control.IsRedpanda(current.Cluster))
	a.polledAt = time.Time{}
	if current.User == "" || previous.Cluster == "" && current.Cluster != "" {
		a.Drop()
	}
}

// ClusterChanged follows IdentityChanged after a move. It limits how long the overrides are kept, and forgets what the
// previous brokers have said about them.
func (a *Applier) ClusterChanged(t Time) {
	if len(a.polled) > 0 {
		a.keptUntil = cmp.Or(a.keptUntil, t.Now.Add(keepAfterMove))
	}
	a.client.Overrides.ForgetResponses()
	a.client.Overrides.Group.ForgetRefusals(rejoinTime(t.Now, time.Time{}, t.Interval))
}

// Drop forgets the overrides. The next Apply returns the client to its configured values.
func (a *Applier) Drop() {
	a.polled = nil
	a.nextTrialEnd = time.Time{}
	a.keptUntil = time.Time{}
}
