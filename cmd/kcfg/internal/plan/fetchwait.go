package plan

import (
	"fmt"
	"slices"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// addFetchWaitNote says how long records can be delayed if the change raises fetch.min.bytes. It is not a guard,
// because fewer and later fetches are the purpose of such a change. But kgo waits ten times as long as Java by default.
func (p *Plan) addFetchWaitNote(cluster *Cluster) {
	const text = "With a higher fetch.min.bytes, records on a quiet topic arrive up to fetch.max.wait.ms later, which is "
	if !slices.ContainsFunc(p.changed, func(o dynconfig.Override) bool { return o.Key == dynconfig.FetchMinBytes }) {
		return
	}
	var isRaised, hasClients bool
	var waits []int // of the clients that report one
	for f := range cluster.forecasts(p.changed, dynconfig.FetchMinBytes, dynconfig.FetchMaxWait) {
		wait, ok := longestWaitIfRaised(&f)
		isRaised, hasClients = isRaised || ok, true
		if wait > 0 {
			waits = append(waits, wait)
		}
	}
	if !hasClients || p.Uncertain > 0 {
		isRaised = isRaised || cluster.storesHigherMinBytes(p.changed)
	}
	switch {
	case !isRaised:
	case len(waits) == 0:
		p.Findings.noteRisk(text + "5000 ms by default in kgo. No report shows the clients' value.")
	case slices.Min(waits) == slices.Max(waits):
		p.Findings.noteRisk(fmt.Sprintf("%s%d ms for %s.", text, waits[0], output.Plural(len(waits), "client")))
	default:
		p.Findings.noteRisk(fmt.Sprintf("%s%d to %d ms for %s.", text, slices.Min(waits), slices.Max(waits), output.Plural(len(waits), "client")))
	}
}

// longestWaitIfRaised reports whether the change gives a client a higher fetch.min.bytes than it has now, which can be
// when a trial ends. It also returns the client's longest fetch.max.wait.ms with that value, or 0 if it is unknown.
func longestWaitIfRaised(f *forecast) (wait int, isRaised bool) {
	const key = dynconfig.FetchMinBytes
	for i, with := range f.with {
		if with.number(key) > max(1, f.without[0].number(key), f.without[i].number(key)) { // 1 delays no record
			wait, isRaised = max(wait, with.number(dynconfig.FetchMaxWait)), true
		}
	}
	return wait, isRaised
}

// storesHigherMinBytes compares only the overrides, for the clients that no report shows.
func (cluster *Cluster) storesHigherMinBytes(changed []dynconfig.Override) bool {
	before, after := cluster.beforeAndAfter(changed)
	return slices.ContainsFunc(changed, func(o dynconfig.Override) bool {
		old, _ := before.number(o.Entity, dynconfig.FetchMinBytes, nil)
		next, _ := after.number(o.Entity, dynconfig.FetchMinBytes, nil)
		return next > max(1, old)
	})
}
