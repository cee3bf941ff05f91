package agent

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// pendingValues holds the overrides that are pending, by key. It is nil if there are none. Its methods are pure.
//
// It follows every change of the states, and not only the reports, because a value can arrive long before the next
// report, as at the end of a trial.
type pendingValues map[string]pendingValue

type pendingValue struct {
	value string
	since time.Time
}

// next returns the overrides that are pending in states. Each keeps its time if it was already pending with that value.
func (p pendingValues) next(states []pushconfig.Override, now time.Time) (next pendingValues) {
	for _, s := range states {
		if s.State != pushconfig.Pending {
			continue
		}
		v, wasPending := p[s.Key]
		if !wasPending || v.value != s.Value {
			v = pendingValue{value: s.Value, since: now}
		}
		if next == nil {
			next = make(pendingValues)
		}
		next[s.Key] = v
	}
	return next
}

// awaitingProduce returns when each value that waits for a produce request became pending, in no particular order.
func (p pendingValues) awaitingProduce() (since []time.Time) {
	for key, v := range p {
		if dynconfig.CarriedBy(key, kmsg.Produce) {
			since = append(since, v.since)
		}
	}
	return since
}

// millis returns the PendingMillis of a report that is written now.
func (p pendingValues) millis(now time.Time) map[string]int64 {
	if len(p) == 0 {
		return nil
	}
	millis := make(map[string]int64, len(p))
	for key, v := range p {
		millis[key] = now.Sub(v.since).Milliseconds()
	}
	return millis
}
