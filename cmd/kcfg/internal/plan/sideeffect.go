package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// sideEffects returns the harms beyond the plan's objections, which must be in its findings already.
func (p *Plan) sideEffects(cluster *Cluster, set *rules.Set) Findings {
	_, codecs := p.weakerCodecs()
	out := slices.Concat(p.promotionFindings(cluster), codecs, p.failingValues(cluster))
	for _, rule := range p.unmaskedRules(set, cluster.Now) {
		out.Block(newViolation, unmaskedText(rule))
	}
	if p.stalledFetches > 0 {
		out.Block(stalledFetch, "for "+output.Plural(p.stalledFetches, "client")+", fetch.min.bytes would exceed the partition limit (max.partition.fetch.bytes, or fetch.max.bytes if lower), "+
			"so a fetch of few partitions waits for fetch.max.wait.ms even if the consumer lags")
	}
	if p.setsZeroMinBytes(cluster.Now) {
		out.Block(busyFetch, "fetch.min.bytes=0 makes brokers answer every fetch at once, so an idle consumer fetches in a busy loop; "+
			"use fetch.min.bytes=1 to get records as soon as they arrive")
	}
	out = append(out, p.addedHarm(cluster, set, slices.Concat(p.Findings, out))...)
	return out.sorted()
}

// failingValues objects to each value with which brokers already reject a client's batches, as when a failing trial is
// confirmed or widened.
func (p *Plan) failingValues(cluster *Cluster) (out Findings) {
	troubledOf := indexClients(cluster.Clients, reportsRejection)
	for _, o := range p.changed {
		if fleet.IsOutsideCanary(o) { // the trial gives its value to no client, so it causes no failure
			continue
		}
		var failures []fleet.Failure
		rejected := 0 // a quiet producer alternates between both states, and the moment of the command must not decide
		for _, c := range troubledOf(o.Entity) {
			switch s := liveState(c, o); {
			case s == nil || s.InForce != newValue(o.Setting):
			case fleet.IsFailing(*s):
				failures = append(failures, fleet.FailureOf(&c.Report, &fleet.KeyState{Override: *s}))
			case fleet.WasRejected(*s):
				rejected++
			}
		}
		if rejected > 0 {
			out.Block(failingValue, fmt.Sprintf(`brokers rejected a batch of %s with %s=%s for %s, and no later batch shows that the value works; `+
				`run "kcfg status" for the error`, output.Plural(rejected, "client"), o.Key, newValue(o.Setting), EntityText(o.Entity)))
		}
		for _, f := range fleet.MergeFailures(failures) {
			nextStep := `run "kcfg status" for the next step` // the value may already be rolled back
			if newValue(o.Before) == newValue(o.Setting) && !cluster.Header.Suspended {
				nextStep = f.NextStep()
			}
			out.Block(failingValue, fmt.Sprintf("%s=%s for %s is failing on %s with %s; %s",
				o.Key, newValue(o.Setting), EntityText(o.Entity), output.Plural(f.Clients, "client"), f.Cause(), nextStep))
		}
	}
	return out
}

// isRejected reports whether brokers reject the batches that have a client's value, or have rejected the last one.
func isRejected(s pushconfig.Override) bool { return fleet.IsFailing(s) || fleet.WasRejected(s) }

func reportsRejection(c *admin.ClientReport) bool {
	return slices.ContainsFunc(c.Overrides, isRejected)
}

// liveState returns what a live client that o may target reports for o's key, or nil.
func liveState(c *admin.ClientReport, o dynconfig.Override) *pushconfig.Override {
	if c.Silent || !fleet.MayTarget(o.Entity, &c.Report) {
		return nil
	}
	return findOverride(c.Overrides, o.Key)
}

// setsZeroMinBytes reports whether the plan makes fetch.min.bytes=0 permanent, or extends that override to more clients.
func (p *Plan) setsZeroMinBytes(now time.Time) bool {
	storesZero := func(o dynconfig.Override) bool {
		becomesPermanent := orEmpty(o.Standing) == "0" && orEmpty(o.Before.Standing) != "0"
		if !o.Before.Trial.Running(now) {
			o.Before.Trial = nil
		}
		return o.Key == dynconfig.FetchMinBytes && (becomesPermanent || zeroPercent(o.Setting) > zeroPercent(o.Before) || editsFallbackToZero(o))
	}
	getsZero := func(c Client) bool { // as when a removal uncovers the user's override
		return c.Key == dynconfig.FetchMinBytes && c.Value == "0" && c.newValue == "0" && c.oldValue != "0"
	}
	return slices.ContainsFunc(p.changed, storesZero) || slices.ContainsFunc(p.Clients, getsZero)
}

func stallsMore(with, other prediction) bool { return fetchExcess(with) > fetchExcess(other) }

// fetchExcess returns by how many bytes a client's fetch.min.bytes exceeds its partition limit. It returns 0 if the
// limit is unknown.
func fetchExcess(p prediction) int {
	minBytes := p.number(dynconfig.FetchMinBytes)
	limit := min(cmp.Or(p.number(dynconfig.MaxPartitionFetchBytes), minBytes), cmp.Or(p.number(dynconfig.FetchMaxBytes), minBytes))
	return max(0, minBytes-limit)
}
