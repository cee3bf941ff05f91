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
	key  string // of the override that it changes, if it does
	do   func(*run)
}

const (
	interval = 30 * time.Second // of looks and reports
	window   = 35 * time.Second // ends a step: the clients produce, consume and report
)

// settle returns how long the clients may take to come to rest.
func (s step) settle() time.Duration {
	if s.key == dynconfig.SessionTimeout {
		return 2*interval + time.Minute + 20*time.Second // a look, the wait for the others, a rebalance
	}
	return 2*interval + 5*time.Second
}

// newSteps returns random steps, and then those that remove all overrides.
func newSteps(r *rand.Rand, s *situation) []step {
	steps := []step{startOrClose(s.configs[0]), startOrClose(s.configs[1])}
	var targets []target
	for len(steps) < 10 {
		switch n := r.IntN(16); {
		case n < 3:
			steps = append(steps, startOrClose(pick(r, s.configs...)))
		case n < 4:
			node := r.IntN(brokers)
			steps = append(steps, step{name: fmt.Sprint("restart broker ", node), do: func(r *run) { r.cluster().restart(node) }})
		case n < 6 && s.mechanism != "":
			steps = append(steps, step{name: "change the user", do: (*run).changeUser})
		case n < 8 && s.kind == noGroup:
			steps = append(steps, step{name: "change the cluster", do: (*run).changeCluster})
		case n == 8:
			steps = append(steps, step{name: "deny or allow reports", do: func(r *run) { r.cluster().toggleReports() }})
		case n == 9:
			name := pick(r, topic, overridesTopic)
			steps = append(steps, step{name: "deny " + name + " for an interval", do: func(r *run) { r.deny(name) }})
		case n > 9 && s.transport != "none":
			to := target{pick(r, s.users()[0], pick(r, s.users()...)), pick(r, "", "", "a", "b"), pick(r, dynconfig.Keys()...)}
			if s.classic() && r.IntN(3) == 0 {
				to.key = dynconfig.SessionTimeout
			}
			to = pick(r, append([]target{to, to}, targets...)...)
			value := pick(r, overrideValues[to.key]...)
			switch {
			case slices.Contains(targets, to):
				steps = append(steps, pick(r, set(to, value), set(to, value), remove(to)))
			case s.transport == "topics" && r.IntN(4) == 0:
				steps = append(steps, trial(to, value)...)
			default:
				steps, targets = append(steps, set(to, value)), append(targets, to)
			}
		}
	}
	for _, to := range targets {
		steps = append(steps, remove(to))
	}
	return steps
}

func startOrClose(c config) step {
	return step{name: "start or close " + c.id, do: func(r *run) {
		if a := r.apps[c.id]; a != nil {
			a.close()
			delete(r.apps, c.id)
		} else {
			r.apps[c.id] = r.start(c)
		}
	}}
}

func set(to target, value int) step {
	return step{fmt.Sprint("set ", to, " to ", value), to.key, func(r *run) { r.set(to, value, time.Time{}) }}
}

func remove(to target) step {
	return step{fmt.Sprint("remove ", to), to.key, func(r *run) {
		delete(r.overrides, to)
		r.alter(to, admin.Alteration{Delete: []string{to.key}})
	}}
}

// trial returns a step that starts a trial, and one in which it ends by itself.
func trial(to target, value int) []step {
	end := step{"the trial ends", to.key, func(r *run) { delete(r.overrides, to) }}
	return []step{{fmt.Sprint("try ", to, " with ", value), to.key, func(r *run) {
		r.set(to, value, time.Now().Add(end.settle()+window+10*time.Second))
	}}, end}
}

// changeUser rotates the credentials. Connections that are open stay so.
func (r *run) changeUser() { r.userIndex.Store(1 - r.userIndex.Load()) }

// changeCluster moves the clients to the other cluster.
func (r *run) changeCluster() {
	for _, a := range r.apps {
		a.PurgeTopicsFromClient(topic, unreadTopic) // they have other ids there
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

// deny takes away a right for an interval: to write the clients' topic, or to read another.
func (r *run) deny(name string) {
	key := kmsg.Fetch
	if name == topic {
		key = kmsg.Produce
	}
	defer r.cluster().deny(key, name).Remove()
	r.produce("denied", interval)
}
