package plan

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// AddFetchWaitNote says how long records can be delayed if the change raises fetch.min.bytes. It is not a warning,
// because fewer and later fetches are the purpose of such a change. But kgo waits ten times as long as Java by default.
func (p *Plan) AddFetchWaitNote(cluster *Cluster) {
	const text = "With a higher fetch.min.bytes, records on a quiet topic arrive up to fetch.max.wait.ms later, which is "
	if !slices.ContainsFunc(p.changed, func(o dynconfig.Override) bool { return o.Key == dynconfig.FetchMinBytes }) {
		return
	}
	isRaised := cluster.Clients == nil && slices.ContainsFunc(p.changed, storesHigherMinBytes)
	var waits []int // of the clients that report one
	for f := range cluster.forecasts(p.changed, dynconfig.FetchMinBytes, dynconfig.FetchMaxWait) {
		if raised, ok := firstHigherMinBytes(&f); ok {
			isRaised = true
			if wait, err := strconv.Atoi(raised.value(dynconfig.FetchMaxWait)); err == nil {
				waits = append(waits, wait)
			}
		}
	}
	switch {
	case !isRaised:
	case len(waits) == 0:
		p.addRiskNotes(text + "5000 ms by default in kgo. No report shows the clients' value.")
	case slices.Min(waits) == slices.Max(waits):
		p.addRiskNotes(fmt.Sprintf("%s%d ms for %s.", text, waits[0], countClients(len(waits))))
	default:
		p.addRiskNotes(fmt.Sprintf("%s%d to %d ms for %s.", text, slices.Min(waits), slices.Max(waits), countClients(len(waits))))
	}
}

// firstHigherMinBytes returns the first prediction in which the change gives a client a higher fetch.min.bytes than it
// has now. That can be when a trial ends. A value of 1 delays no record.
func firstHigherMinBytes(f *forecast) (prediction, bool) {
	const key = dynconfig.FetchMinBytes
	for i, with := range f.with {
		if with.number(key) > max(1, f.without[0].number(key), f.without[i].number(key)) {
			return with, true
		}
	}
	return prediction{}, false
}

// storesHigherMinBytes is for a cluster without reports, where only the previous override is known.
func storesHigherMinBytes(o dynconfig.Override) bool {
	before, _ := strconv.Atoi(newValue(o.Before))
	after, _ := strconv.Atoi(newValue(o.Setting))
	return o.Key == dynconfig.FetchMinBytes && after > max(1, before)
}
