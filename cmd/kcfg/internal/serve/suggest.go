package serve

import (
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// instead returns the command that works instead of a refused override: it sets the nearest
// value that the client can use, else removes the override. With all it is for every client of the
// user.
func (t *team) instead(c *fleet.Client, o pushconfig.Override, all bool) string {
	if o.State != pushconfig.Refused || !dynconfig.Known(o.Key) || c.User == "" {
		return ""
	}
	if !all && c.Withheld.ClientID != "" {
		return "" // the command would need the client ID
	}
	entity := dynconfig.User(c.User).Client(c.ClientID)
	action := "--delete " + o.Key
	if !all && !slices.ContainsFunc(t.overrides.All, func(set dynconfig.Override) bool { return set.Entity == entity && set.Key == o.Key }) {
		if o.Own == "" {
			return "" // an allow-list hides the value to set
		}
		action = "--set " + o.Key + "=" + output.Shell(o.Own) // the override is for the user
	}
	if value := plan.Alternative(&c.Report, o, time.Now()); value != "" {
		action = "--set " + o.Key + "=" + value
	}
	if all {
		entity = dynconfig.User(c.User)
	}
	return t.alter(entity, action)
}

// alter returns the command for an entity.
func (t *team) alter(e dynconfig.Entity, action string) string {
	if id, one := e.ClientID(); one {
		action = "--client-id " + output.Shell(id) + " " + action
	}
	return t.command("alter") + "--user " + output.Shell(e.User()) + " " + action
}
