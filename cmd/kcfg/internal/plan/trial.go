package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// TrialEnd is what some clients do when a trial ends.
type TrialEnd struct {
	At      time.Time `json:"at"`
	Key     string    `json:"key"`
	From    string    `json:"from"`
	To      string    `json:"to"`
	Clients int       `json:"clients"`
}

// trialEnds returns what the clients of a change do when trials end, also those that run already:
// one of them may hide the change until then.
func trialEnds(cluster *Cluster, changed []dynconfig.Override) (out []TrialEnd) {
	after := cluster.with(changed, false)
	moments, counts := cluster.decisionTimes(after), make(map[TrialEnd]int)
	for _, c := range cluster.Clients {
		if !slices.ContainsFunc(changed, func(o dynconfig.Override) bool { return matches(&c, o.Entity) }) {
			continue
		}
		for i, at := range moments[1:] {
			then := decide(&c, after, at).States
			for _, was := range decide(&c, after, moments[i]).States {
				if to := cmp.Or(find(then, was.Key), &pushconfig.Override{InForce: was.Own}).InForce; to != was.InForce {
					counts[TrialEnd{At: at, Key: was.Key, From: was.InForce, To: to}]++
				}
			}
		}
	}
	for e, n := range counts {
		e.Clients = n
		out = append(out, e)
	}
	slices.SortFunc(out, func(x, y TrialEnd) int {
		return cmp.Or(x.At.Compare(y.At), cmp.Compare(x.Key, y.Key), cmp.Compare(x.From, y.From), cmp.Compare(x.To, y.To))
	})
	return out
}

// wholeGroup says so if a trial reaches a group that alone is more than the percentage of all.
func wholeGroup(reached, all []Client, percent int) string {
	for _, key := range []string{dynconfig.SessionTimeout, dynconfig.HeartbeatInterval} {
		total, members := 0, make(map[string]int)
		for _, c := range all {
			if c.Key == key {
				total++
				members[c.Group]++
			}
		}
		for _, c := range reached {
			if n := members[c.Group]; c.Key == key && n > (total*percent+99)/100 {
				name := output.Quote(c.Group)
				if c.Withheld.Group != "" {
					name = "the set of groups with withheld names"
				}
				return fmt.Sprintf("a trial always includes a whole group: %s has %d of the %d clients, more than the requested %d%%", name, n, total, percent)
			}
		}
	}
	return ""
}

// trialDeadline returns when the trial ends, or zero. Its duration starts when it is effective.
func (r *Request) trialDeadline(cluster *Cluster) (until time.Time, err error) {
	if r.Duration == 0 {
		return until, nil
	}
	if least := 3 * cluster.Header.Interval(); r.Duration < least {
		return until, fmt.Errorf("--for must be at least %v, because clients poll for overrides every %v", least, cluster.Header.Interval())
	}
	for _, key := range r.keys() {
		until = later(until, cluster.EffectiveBy(key).Add(r.Duration))
	}
	return until, nil
}

// trialSize returns the percentage to store, and a question if the trial is larger than requested.
func (r *Request) trialSize(cluster *Cluster, entities []dynconfig.Entity) (percent int, question string, err error) {
	if r.Percent == 0 {
		return 0, "", nil
	}
	all := r.reached(cluster, entities, 0)
	if reached := r.reached(cluster, entities, r.Percent); len(reached) > 0 {
		return r.Percent, wholeGroup(reached, all, r.Percent), nil
	}
	least := sort.Search(100, func(percent int) bool { return percent > 0 && len(r.reached(cluster, entities, percent)) > 0 })
	if least == 100 {
		if slices.ContainsFunc(entities, func(e dynconfig.Entity) bool { return hasClient(e, cluster.Clients) }) {
			return 0, "", errors.New("no client would apply the change at any --percent; use --dry-run without --percent to see why")
		}
		return r.Percent, "", nil
	}
	question = wholeGroup(r.reached(cluster, entities, least), all, r.Percent)
	if question == "" {
		return 0, "", fmt.Errorf("--percent %d selects no client; use at least %d", r.Percent, least)
	}
	return least, question + fmt.Sprintf(". Groups are selected by a hash of their name, and --percent %d selects none; "+
		"the plan uses --percent %d, the lowest value that selects a group", r.Percent, least), nil
}
