package plan

import (
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// decide predicts a client's decision. A withheld client ID is unknown, so it must not match an
// override for the empty ID. A withheld group needs no such care: the client itself uses the
// reported name to decide whether a trial includes it.
func decide(c *admin.ClientReport, all []dynconfig.Override, now time.Time) dynconfig.Decision {
	if c.Withheld.ClientID != "" {
		all = slices.DeleteFunc(slices.Clone(all), func(o dynconfig.Override) bool { return !matches(c, o.Entity) })
	}
	return dynconfig.Decide(&c.Report, all, now)
}

// isUncertain reports whether a withheld name decides if a change reaches a client.
func isUncertain(c *admin.ClientReport, change dynconfig.Override) bool {
	if !slices.Contains(c.Accepts, change.Key) {
		return false
	}
	if !matches(c, change.Entity) {
		return mayMatch(c, change.Entity)
	}
	// An override for the withheld client ID takes precedence over the user's.
	current := findOverride(c.Overrides, change.Key)
	return c.Withheld.ClientID != "" && current != nil && current.Entity == "client-id"
}

// mayMatch is like matches, but a withheld name matches every name.
func mayMatch(c *admin.ClientReport, e dynconfig.Entity) bool {
	id, hasID := e.ClientID()
	sameUser := c.User == e.User() || c.Withheld.User != ""
	return sameUser && (!hasID || c.ClientID == id || c.Withheld.ClientID != "")
}
