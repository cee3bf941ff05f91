package cli

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// trialEnd is what some clients do when a trial ends.
type trialEnd struct {
	At      time.Time `json:"at"`
	Key     string    `json:"key"`
	From    string    `json:"from"`
	To      string    `json:"to"`
	Clients int       `json:"clients"`
}

// trialEnds returns what the clients of a change do when trials end, also those that run already:
// one of them may hide the change until then.
func trialEnds(f *cluster, changed []dynconfig.Override) (out []trialEnd) {
	after := f.with(changed, false)
	moments, counts := f.moments(after), make(map[trialEnd]int)
	for _, c := range f.clients {
		if !slices.ContainsFunc(changed, func(o dynconfig.Override) bool { return gets(&c, o.Entity) }) {
			continue
		}
		for i, at := range moments[1:] {
			then := dynconfig.Decide(&c.Report, after, at).States
			for _, was := range dynconfig.Decide(&c.Report, after, moments[i]).States {
				if to := cmp.Or(find(then, was.Key), &pushconfig.Override{InForce: was.Own}).InForce; to != was.InForce {
					counts[trialEnd{At: at, Key: was.Key, From: was.InForce, To: to}]++
				}
			}
		}
	}
	for e, n := range counts {
		e.Clients = n
		out = append(out, e)
	}
	slices.SortFunc(out, func(x, y trialEnd) int {
		return cmp.Or(x.At.Compare(y.At), cmp.Compare(x.Key, y.Key), cmp.Compare(x.From, y.From), cmp.Compare(x.To, y.To))
	})
	return out
}

// wholeGroup says so if a trial reaches a group that alone is more than the percentage of all.
func wholeGroup(reached, all []plannedClient, percent int) string {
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
				return fmt.Sprintf("the smallest part is a whole group: %s has %d of the %d clients, which is more than %d%%", output.Quote(c.Group), n, total, percent)
			}
		}
	}
	return ""
}
