//go:build synctests

package differential_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// step is one event of a situation.
type step struct {
	name string
	key  string // the key of the override that the step changes, if any
	run  func(*run)
}

const (
	interval = 30 * time.Second // between syncs
	window   = 35 * time.Second // the final part of a step, in which clients produce, consume and report
)

// settleTime returns how long the clients may take to reach a steady state after the step.
func (s step) settleTime() time.Duration {
	if s.key == dynconfig.SessionTimeout {
		return 2*interval + time.Minute + 20*time.Second // poll, wait for the other members, and rebalance
	}
	return 2*interval + 5*time.Second
}

// newSteps returns random steps, followed by steps that remove all overrides.
func newSteps(r *rand.Rand, s *situation) []step {
	steps := []step{startOrCloseStep(s.configs[0]), startOrCloseStep(s.configs[1])}
	var targets []target
	for len(steps) < 10 {
		switch n := r.IntN(16); {
		case n < 3:
			steps = append(steps, startOrCloseStep(pick(r, s.configs...)))
		case n < 4:
			node := r.IntN(brokers)
			steps = append(steps, step{name: fmt.Sprint("restart broker ", node), run: func(r *run) { r.cluster().restart(node) }})
		case n < 6 && s.mechanism != "":
			change := step{name: "change the user", run: (*run).changeUser}
			if slices.ContainsFunc(steps, func(earlier step) bool { return earlier.key == dynconfig.SessionTimeout }) {
				change.key = dynconfig.SessionTimeout // the other user may have another timeout
			}
			steps = append(steps, change)
		case n < 8 && s.kind == noGroup:
			steps = append(steps, step{name: "change the cluster", run: (*run).changeCluster})
		case n == 8:
			steps = append(steps, step{name: "deny or allow reports", run: func(r *run) { r.cluster().toggleReports() }})
		case n == 9:
			name := pick(r, topic, overridesTopic)
			steps = append(steps, step{name: "deny " + name + " for an interval", run: func(r *run) { r.denyTopic(name) }})
		case n > 9 && s.transport != "none":
			to := target{pick(r, s.users()[0], pick(r, s.users()...)), pick(r, "", "", "a", "b"), pick(r, dynconfig.Keys()...)}
			if s.isClassicGroup() && r.IntN(3) == 0 {
				to.key = dynconfig.SessionTimeout
			}
			to = pick(r, append([]target{to, to}, targets...)...)
			value := pick(r, overrideValues[to.key]...)
			switch {
			case slices.Contains(targets, to):
				steps = append(steps, pick(r, setStep(to, value), setStep(to, value), removeStep(to)))
			case s.transport == "topics" && r.IntN(4) == 0:
				steps = append(steps, trialSteps(to, value)...)
			default:
				steps = append(steps, setStep(to, value))
				targets = append(targets, to)
			}
		}
	}
	for _, to := range targets {
		steps = append(steps, removeStep(to))
	}
	return steps
}

const startOrClose = "start or close "

func startOrCloseStep(c config) step {
	return step{name: startOrClose + c.id, run: func(r *run) {
		if a := r.apps[c.id]; a != nil {
			a.close()
			delete(r.apps, c.id)
		} else {
			r.apps[c.id] = r.startApp(c)
		}
	}}
}

func setStep(to target, value int) step {
	return step{fmt.Sprint("set ", to, " to ", value), to.key, func(r *run) { r.setOverride(to, value, time.Time{}) }}
}

func removeStep(to target) step {
	return step{fmt.Sprint("remove ", to), to.key, func(r *run) {
		delete(r.overrides, to)
		r.alterOverride(to, admin.Alteration{Delete: []string{to.key}})
	}}
}

// trialSteps returns a step that starts a trial and a step in which the trial expires. The second step
// runs the settle time, the window and 7s after the first, so the trial expires about 3s later.
func trialSteps(to target, value int) []step {
	end := step{"the trial ends", to.key, func(r *run) { delete(r.overrides, to) }}
	return []step{{fmt.Sprint("try ", to, " with ", value), to.key, func(r *run) {
		r.setOverride(to, value, time.Now().Add(end.settleTime()+window+10*time.Second))
	}}, end}
}

// changeUser rotates the credentials. Open connections stay open.
func (r *run) changeUser() { r.userIndex.Store(1 - r.userIndex.Load()) }

// changeCluster moves the clients to the other cluster.
func (r *run) changeCluster() {
	for _, a := range r.apps {
		a.PurgeTopicsFromClient(topic, unreadTopic) // the topics have different IDs in the other cluster
	}
	time.Sleep(window)
	r.cluster().setDown(true, r.cluster().Addrs()...)
	r.clusterIndex = 1 - r.clusterIndex
	r.cluster().setDown(false, r.cluster().Addrs()...)
	for _, a := range r.apps {
		require.NoError(r.t, a.UpdateSeedBrokers(r.cluster().Addrs()...))
	}
	time.Sleep(2 * interval)
	for _, a := range r.apps {
		a.AddConsumeTopics(topic)
	}
}

// denyTopic denies access to a topic for one interval: writes to the application's topic, or reads from any
// other topic.
func (r *run) denyTopic(name string) {
	key := kmsg.Fetch
	if name == topic {
		key = kmsg.Produce
	}
	defer r.cluster().deny(key, name).Remove()
	r.produceAndCommit("denied", interval)
}
