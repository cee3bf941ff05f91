package serve

import (
	"reflect"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// adviceMaxAge limits how long cached guard results can miss a change in the reports.
const adviceMaxAge = 30 * time.Second

// advice caches the guards' results between reads of the cluster.
type advice struct {
	*plan.Advisor

	basis plan.Cluster // the state from which the Advisor was built
}

// refreshAdvice replaces outdated advice. It checks the suggestions for refused overrides in
// advance, so that pages do not wait for the guards.
func (t *team) refreshAdvice(reports []admin.ClientReport, set *rules.Set, now time.Time) {
	old := t.advice.basis
	if now.Sub(old.Now).Abs() >= adviceMaxAge || len(old.Clients) != len(reports) || !reflect.DeepEqual(old.All, t.overrides.All) {
		basis := plan.Cluster{Overrides: t.overrides, Clients: reports, Now: now}
		t.advice = advice{plan.NewAdvisor(&basis, set), basis}
	}
	for _, c := range t.clients {
		for _, o := range c.Overrides {
			t.alternativeCommand(c, o, false) // only to fill the cache
		}
	}
}

// alternativeCommand returns the command to run instead of a refused override, or "" if no command passes the
// guards. With wholeUser, the command addresses every client of the user.
func (t *team) alternativeCommand(c *fleet.Client, o pushconfig.Override, wholeUser bool) string {
	if o.State != pushconfig.Refused || !dynconfig.Known(o.Key) || c.User == "" {
		return ""
	}
	entity := dynconfig.User(c.User)
	if !wholeUser {
		if c.Withheld.ClientID != "" {
			return "" // the command would need the client ID
		}
		entity = entity.Client(c.ClientID)
	}
	return t.alterCommand(entity, t.advice.Replace(entity, &c.Report, o))
}

// removeCommand returns the command that removes an override or its trial, or "" if a guard rejects the
// removal.
func (t *team) removeCommand(o dynconfig.Override) string {
	return t.alterCommand(o.Entity, t.advice.Remove(o))
}

// alterCommand returns the "kcfg alter" command that applies action to an entity, or "" if action is empty.
func (t *team) alterCommand(e dynconfig.Entity, action string) string {
	if action == "" {
		return ""
	}
	if id, hasID := e.ClientID(); hasID {
		action = "--client-id " + output.Shell(id) + " " + action
	}
	return t.commandPrefix("alter") + "--user " + output.Shell(e.User()) + " " + action
}
