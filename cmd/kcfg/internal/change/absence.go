package change

import (
	"reflect"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// absence decides whether the watch of a change succeeds although no running client gets that change, as between the
// runs of a job.
type absence struct {
	change   *Change
	isForced bool      // the operator has stated that the target exists
	start    time.Time // of the watch, by the brokers' clock

	hasClient bool // the last read showed a live client that should get the change
	hadClient bool // any read did
}

func newAbsence(c *Change, o *Options, start time.Time) *absence {
	return &absence{change: c, isForced: slices.Contains(o.Force, plan.UnknownTarget), start: start}
}

// note records the rollouts of one read.
func (a *absence) note(rollouts []*fleet.Rollout) {
	a.hasClient = slices.ContainsFunc(rollouts, func(r *fleet.Rollout) bool {
		return r.Clients > r.States[fleet.Silent]+r.States[pushconfig.NotApplicable]
	})
	a.hadClient = a.hadClient || a.hasClient
}

// isHarmless reports whether no client was expected to confirm the rollouts. state must have all reports.
func (a *absence) isHarmless(state *State, rollouts []*fleet.Rollout) bool {
	c := a.change
	hasNoClient := checkHasClient(rollouts) != nil
	if hasNoClient && c.RollsBackClosedClient() {
		return true
	}
	var users []*fleet.Client
	if !c.Restores { // it is for the running clients, and those that have a longer interval can be missing
		users = stoppedUsers(state, rollouts)
	}
	switch {
	case a.hadClient, slices.ContainsFunc(users, func(c *fleet.Client) bool { return a.ranSinceChange(c, rollouts) }):
		return false // the change may be why that client has stopped
	case c.IsEmpty() && slices.ContainsFunc(rollouts, func(r *fleet.Rollout) bool { return r.Trial != nil }),
		c.goal == keepsSuspension && slices.ContainsFunc(c.Overrides, func(o dynconfig.Override) bool { return startsTrial(o, c.State.Now) }):
		return false // a trial without a client tests nothing
	}
	return len(users) > 0 || a.isForced && hasNoClient && !c.IsEmpty()
}

// ranSinceChange reports whether a stopped client ran during the watch. If the command changes nothing, it looks back to
// the earlier change, so that a watch which failed does not pass merely because it is run again.
func (a *absence) ranSinceChange(c *fleet.Client, rollouts []*fleet.Rollout) bool {
	ranSince := func(r *fleet.Rollout) bool { return c.WouldUse(r) && c.At.After(a.change.State.Stored(r.Target()).At) }
	return c.At.After(a.start) || a.change.IsEmpty() && slices.ContainsFunc(rollouts, ranSince)
}

// stoppedUsers returns the stopped applications whose next run would use the result of one of the rollouts.
func stoppedUsers(state *State, rollouts []*fleet.Rollout) []*fleet.Client {
	stopped := fleet.NewScope("", state.Overrides, nil, state.Now).StoppedClients(state.Stopped, nil)
	return slices.DeleteFunc(stopped, func(c *fleet.Client) bool { return !slices.ContainsFunc(rollouts, c.WouldUse) })
}

// startsTrial reports whether a changed override starts a trial, or widens one.
func startsTrial(o dynconfig.Override, now time.Time) bool {
	next, old := o.Trial, o.Before.Trial
	return next != nil && (!old.Running(now) || !reflect.DeepEqual(next.Value, old.Value) || fleet.PercentOf(next) > fleet.PercentOf(old))
}
