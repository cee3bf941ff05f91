package plan

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// split separates the changed overrides that only roll something back from the others. A rollback is an undo, reduces a
// trial, removes a value during a suspension, or removes or permanently replaces a failing value.
func (p *Plan) split(cluster *Cluster) (forward, rollbacks []dynconfig.Override) {
	if p.IsUndo {
		return nil, p.changed
	}
	failing := sync.OnceValue(func() map[dynconfig.Target]bool { return p.failingTargets(cluster) })
	for _, o := range p.changed {
		removes := newValue(o.Setting) == "" && (o.Standing == nil || keepsPermanentValue(o))
		replaces := o.Trial == nil && orEmpty(o.Standing) != orEmpty(o.Before.Standing)
		switch {
		case p.IsConfirm:
			forward = append(forward, o)
		case cluster.reducesTrial(o), removes && cluster.Header.Suspended, (removes || replaces) && failing()[o.Target()]:
			rollbacks = append(rollbacks, o)
		default:
			forward = append(forward, o)
		}
	}
	return forward, rollbacks
}

func keepsPermanentValue(o dynconfig.Override) bool {
	return orEmpty(o.Standing) == orEmpty(o.Before.Standing) && orEmpty(o.Fallback) == orEmpty(o.Before.Fallback)
}

// reducesTrial reports whether all that a change does is to end, shorten or narrow a running trial.
func (cluster *Cluster) reducesTrial(o dynconfig.Override) bool {
	old, next := o.Before.Trial, o.Trial
	switch {
	case !old.Running(cluster.Now) || !keepsPermanentValue(o):
		return false
	case next == nil:
		return true
	case orEmpty(next.Value) != orEmpty(old.Value) || percentOf(next) > percentOf(old):
		return false
	case old.Until.IsZero() || next.Until.IsZero():
		return old.Until.IsZero()
	case !next.Until.After(old.Until):
		return true
	}
	// An operator narrows a canary by repeating its command, and the same --for then moves the end.
	const writeDelay = time.Minute // between the time from which the old end was computed and the old trial's origin
	origin := cluster.trialOrigin(o.Target())
	return percentOf(next) < percentOf(old) && !origin.At.IsZero() && next.Until.Sub(cluster.Now) <= old.Until.Sub(origin.At)+writeDelay
}

func percentOf(t *dynconfig.Trial) int { return cmp.Or(t.Percent, 100) }

// failingTargets returns the changed targets that had a value with which brokers reject batches. A silent client
// counts, because the outage may have stopped its reports.
func (p *Plan) failingTargets(cluster *Cluster) map[dynconfig.Target]bool {
	troubledOf := indexClients(cluster.Clients, reportsRejection)
	targets := make(map[dynconfig.Target]bool)
	for _, o := range p.changed {
		oldValues := []string{newValue(o.Before), orEmpty(o.Before.Standing), orEmpty(o.Before.Fallback)}
		for _, c := range troubledOf(o.Entity) {
			s := findOverride(c.Overrides, o.Key)
			if s == nil || !isRejected(*s) {
				continue
			}
			if value := cmp.Or(s.InForce, s.Value); value != "" && value != newValue(o.Setting) && slices.Contains(oldValues, value) {
				targets[o.Target()] = true
			}
		}
	}
	return targets
}
