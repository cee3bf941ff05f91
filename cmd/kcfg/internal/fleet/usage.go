package fleet

import (
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Usage is what the running and stopped clients of an override show beside the progress of its rollout.
type Usage struct {
	// Configured counts the clients by the value in their code, most frequent first, unless that value is the override's.
	Configured []Count
	// LastRun is the newest report of a stopped application that has used the override, or nil.
	LastRun *admin.ClientReport
}

// UsageOf returns the usage of each rollout. stopped is the result of [Census].
func UsageOf(rollouts []*Rollout, stopped []admin.ClientReport) []Usage {
	index, stoppedOf := NewRolloutIndex(rollouts), make(map[*Rollout][]*admin.ClientReport)
	for i := range stopped {
		for r := range index.Addressing(&stopped[i].Report) {
			stoppedOf[r] = append(stoppedOf[r], &stopped[i])
		}
	}
	all := make([]Usage, len(rollouts))
	for i, r := range rollouts {
		if !r.Removed() && !r.Suspended {
			all[i] = r.usage(stoppedOf[r])
		}
	}
	return all
}

// usage is about the trial if the override has one.
func (r *Rollout) usage(stopped []*admin.ClientReport) (u Usage) {
	origin, trialOrigin := r.Origins()
	var value string
	if r.Trial != nil {
		value, origin = trialValue(r.Trial), trialOrigin
	} else {
		value = *r.Standing
	}
	counts := make(map[string]int)
	count := func(c *pushconfig.Report) {
		if configured, _ := c.Config(r.Key); configured != "" && rules.CanonicalValue(r.Key, configured) != value {
			counts[configured]++
		}
	}
	for _, c := range r.Recipients {
		count(&c.Report)
	}
	isUse := func(s pushconfig.Override) bool {
		return s.Key == r.Key && s.Entity == levelOf(r.Entity) && s.Value == value && s.State == pushconfig.Applied
	}
	for _, c := range stopped {
		count(&c.Report)
		isNewest := u.LastRun == nil || c.At.After(u.LastRun.At)
		if isNewest && c.At.After(origin.At) && slices.ContainsFunc(c.Overrides, isUse) {
			u.LastRun = c
		}
	}
	u.Configured = sortedCounts(counts)
	return u
}
