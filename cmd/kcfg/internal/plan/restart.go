package plan

import (
	"slices"
	"sort"
	"strconv"
	"sync"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// restarts returns the forecasts for a client that restarts into a canary, because a restart gives it a new instance ID.
// It returns none if no canary targets the client after the change.
//
// All IDs between two neighboring percentages get the same values, so one ID stands for them. The percentages from
// before the change count too: an ID that is in the earlier canary would hide what a widening adds.
func (f *forecast) restarts() (out []forecast) {
	percents := canaryPercents(f.after, f.times[0])
	if len(percents) == 0 {
		return nil
	}
	percents = append(percents, canaryPercents(f.before, f.times[0])...)
	slices.Sort(percents)
	outside := f.withInstance(instanceSelectedFrom(100), f.after, f.with)
	for _, percent := range slices.Compact(percents) {
		instance := instanceSelectedFrom(percent)
		restarted := *f
		restarted.with = f.withInstance(instance, f.after, f.with)
		restarted.without = f.withInstance(instance, f.before, f.without)
		restarted.outside = outside
		out = append(out, restarted)
	}
	return out
}

// withInstance repeats a client's predictions for another instance ID. The last prediction for a trial without an end
// stays as it is, because it has no canary.
func (f *forecast) withInstance(instance string, all []dynconfig.Override, predictions []prediction) []prediction {
	c := *predictions[0].client
	c.Instance = instance
	return append(predictAt(&c, all, f.times), predictions[len(f.times):]...)
}

// canaryPercents returns the percentage of each running canary.
func canaryPercents(all []dynconfig.Override, now time.Time) (percents []int) {
	for _, o := range all {
		if o.Trial.Running(now) && o.Trial.Percent > 0 {
			percents = append(percents, o.Trial.Percent)
		}
	}
	return percents
}

// instanceSelectedFrom returns an instance ID that a canary of that percentage selects, and no smaller canary. No
// canary has 100%.
func instanceSelectedFrom(percent int) string { return instancesByPercent()[percent] }

var instancesByPercent = sync.OnceValue(func() map[int]string {
	instances := make(map[int]string)
	for i := 0; len(instances) < 100; i++ {
		instance := strconv.Itoa(i)
		selects := func(below int) bool { return (&dynconfig.Trial{Percent: below + 1}).Covers(instance) }
		instances[sort.Search(100, selects)+1] = instance
	}
	return instances
})
