package plan

import (
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// trialOrigin returns who began the stored trial of a target, and when. Resizing or extending a trial keeps its origin.
func (cluster *Cluster) trialOrigin(t dynconfig.Target) dynconfig.Origin {
	stored := cluster.Stored(t)
	_, origin := stored.Origins()
	return origin
}

// fellSilentSince reports whether a client is silent, and was not yet silent at a time. A last report from just before
// that time proves nothing, because a value can crash a client before the client reports it.
func (cluster *Cluster) fellSilentSince(c *admin.ClientReport, since time.Time) bool {
	interval := max(time.Duration(c.IntervalMillis)*time.Millisecond, cluster.PollInterval())
	return c.Silent && (since.IsZero() || since.Sub(c.At)/2 < interval)
}

// trialsWithoutEffect returns a function that reports whether a promoted trial has tested nothing, because its clients had
// its value anyway. The trials of one command count together: one user's client tests a value for all users, and a key
// that changes no client even when it is permanent may accompany one that does.
func (p *Plan) trialsWithoutEffect(cluster *Cluster, before index) func(dynconfig.Override) bool {
	type command struct {
		at         int64
		key, value string // both empty for all keys
	}
	commandOf := func(o dynconfig.Override) command {
		return command{cluster.trialOrigin(o.Target()).At.UnixNano(), o.Key, newValue(o.Before)}
	}
	var running []dynconfig.Override
	for _, overrides := range before {
		for _, o := range overrides {
			if o.Trial.Running(cluster.Now) {
				running = append(running, dynconfig.Override{Entity: o.Entity, Key: o.Key, Before: o.Setting})
			}
		}
	}
	hasEffect := make(map[command]bool)
	isWithoutEffect := func(o dynconfig.Override) bool { return !hasEffect[commandOf(o)] }
	for c := range clientsInTrials(cluster, before, running) {
		if isWithoutEffect(c.promotion) && runsTrial(c.report, c.promotion) && c.changesValue(before, cluster.Now) {
			tested := commandOf(c.promotion)
			hasEffect[tested], hasEffect[command{at: tested.at}] = true, true
		}
	}
	changesKey := make(map[string]bool)
	for _, c := range p.Clients {
		changesKey[c.Key] = changesKey[c.Key] || c.oldValue != c.newValue
	}
	return func(o dynconfig.Override) bool {
		return isWithoutEffect(o) && (changesKey[o.Key] || !hasEffect[command{at: commandOf(o).at}])
	}
}

// startedOutside objects to each promoted canary that leaves out a client which has started since the canary began. A
// client that the value crashes gets a new instance ID with each restart, until it is outside the canary and looks healthy.
func startedOutside(cluster *Cluster, before index, promoted []dynconfig.Override) (out Findings) {
	clientCounts := make(map[dynconfig.Target]int)
	x := fleet.NewOverrideIndex(promoted)
	for i := range cluster.Clients {
		c := &cluster.Clients[i]
		for _, o := range x.MayTarget(&c.Report) {
			canary := dynconfig.Override{Entity: o.Entity, Key: o.Key, Setting: o.Before}
			began := cluster.trialOrigin(o.Target()).At
			// Since is from the client's clock, and At from the brokers'.
			if canary.Trial == nil || began.IsZero() || !c.Since.After(began) || !c.At.After(began) || canary.InTrial(&c.Report, cluster.Now) {
				continue
			}
			selected := *c // a canary of whole groups ignores the instance ID, and so still leaves this client out
			selected.Instance = instanceSelectedFrom(1)
			s := findOverride(predict(&selected, before.targeting(c), cluster.Now).Overrides, o.Key)
			if canary.InTrial(&selected.Report, cluster.Now) && slices.Contains(c.Accepts, o.Key) &&
				s != nil && comesFrom(s, o.Entity) && s.State == pushconfig.Applied {
				clientCounts[o.Target()]++
			}
		}
	}
	for trial, n := range clientCounts {
		out.Block(newClient, output.Plural(n, "client")+" started outside "+trialText(trial)+" since it began, as a crashed client does; "+
			"go on only if no client in the trial has exited, as after a scale-up")
	}
	return out
}
