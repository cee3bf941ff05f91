package plan

import (
	"fmt"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// promotionWarnings returns why the trials that the plan makes permanent have not shown that this is safe.
func (p *Plan) promotionWarnings(cluster *Cluster) (warnings []string) {
	before, after := cluster.beforeAndAfter(p.changed)
	for _, o := range p.changed {
		promotes := promotesTrial(o, cluster.Now)
		if promotes {
			warnings = append(warnings, evidenceWarnings(cluster.Clients, o)...)
		}
		if promotes || p.IsConfirm {
			warnings = append(warnings, untriedValueWarnings(cluster, o, before, after)...)
		}
	}
	return warnings
}

// promotesTrial reports whether a change replaces the permanent value with the value of a running trial.
func promotesTrial(o dynconfig.Override, now time.Time) bool {
	if o.Trial != nil || !o.Before.Trial.Running(now) {
		return false
	}
	value := newValue(o.Setting)
	return value == newValue(o.Before) && value != orEmpty(o.Before.Standing)
}

// evidenceWarnings warns if the reports do not show that the trial which o promotes works.
func evidenceWarnings(clients []admin.ClientReport, o dynconfig.Override) (warnings []string) {
	rejected := 0
	for i := range clients {
		s := liveState(&clients[i], o)
		if s != nil && fleet.WasRejected(*s) && s.InForce == newValue(o.Setting) {
			rejected++
		}
	}
	runs := func(c admin.ClientReport) bool { return runsTrial(&c, o) }
	switch {
	case rejected > 0:
		warnings = append(warnings, "brokers rejected a batch of "+countClients(rejected)+" during "+trialText(o)+
			`, and no later batch shows that the value works; run "kcfg status" for the error`)
	case !slices.ContainsFunc(clients, runs):
		warnings = append(warnings, "no live client runs "+trialText(o)+
			", so the value is untested; clients that it crashed may have restarted outside the trial")
	}
	return warnings
}

// untriedValueWarnings warns if o changes the value of clients in the trial that it promotes. For example, the trial of
// a removal selects the configured value, but the removal itself uncovers the user's override.
func untriedValueWarnings(cluster *Cluster, o dynconfig.Override, before, after index) (warnings []string) {
	type move struct{ from, to string }
	moves := make(map[move]int)
	for i := range cluster.Clients {
		c := clientInTrial(&cluster.Clients[i], o, cluster.Now)
		if c == nil {
			continue
		}
		tried := findOverride(predict(c, before.targeting(c), cluster.Now).Overrides, o.Key)
		next := findOverride(predict(c, after.targeting(c), cluster.Now).Overrides, o.Key)
		if tried == nil || !comesFrom(tried, o.Entity) {
			continue // a more specific override has kept the client out of the trial
		}
		to := tried.Own
		if next != nil {
			to = next.InForce
		}
		if to != tried.InForce {
			moves[move{tried.InForce, to}]++
		}
	}
	for m, n := range moves {
		warnings = append(warnings, fmt.Sprintf("%s in %s would go from %s to %s, which the trial has not tested; start a trial of that value first",
			countClients(n), trialText(o), output.Quote(m.from), output.Quote(m.to)))
	}
	return warnings
}

// clientInTrial returns c if the trial that o promotes selects it, and otherwise nil. A client that withholds a name
// counts if it reports the trial, and is returned under the names of o's entity.
func clientInTrial(c *admin.ClientReport, o dynconfig.Override, now time.Time) *admin.ClientReport {
	o.Setting = o.Before
	switch {
	case fleet.Targets(o.Entity, &c.Report):
	case runsTrial(c, o):
		named := *c
		named.User = o.Entity.User()
		if id, hasID := o.Entity.ClientID(); hasID {
			named.ClientID, named.Withheld.ClientID = id, ""
		}
		c = &named
	default:
		return nil
	}
	if !o.InTrial(&c.Report, now) {
		return nil
	}
	return c
}

// runsTrial reports whether a live client says that it has applied the value of the trial that o promotes.
func runsTrial(c *admin.ClientReport, o dynconfig.Override) bool {
	s := liveState(c, o)
	return s != nil && comesFrom(s, o.Entity) && s.State == pushconfig.Applied && s.Value == newValue(o.Before)
}

// comesFrom reports whether a client's state is for the override of e, which targets that client.
func comesFrom(s *pushconfig.Override, e dynconfig.Entity) bool {
	_, hasID := e.ClientID()
	return hasID == (s.Entity == "client-id")
}

func trialText(o dynconfig.Override) string {
	return "the trial of " + o.Key + " for " + entityText(o.Entity)
}
