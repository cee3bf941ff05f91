package plan

import (
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// isUncertain reports whether a withheld name decides if one of the changes reaches a client. A withheld
// group never does: the client itself uses the reported name to decide whether a trial includes it.
func isUncertain(c *admin.ClientReport, changed *fleet.OverrideIndex) bool {
	if c.User != "" && c.Withheld.ClientID == "" {
		return false
	}
	return changed.ContainsFunc(&c.Report, func(change *dynconfig.Override) bool {
		if !slices.Contains(c.Accepts, change.Key) {
			return false
		}
		if !fleet.Targets(change.Entity, &c.Report) {
			return true
		}
		// An override for the withheld client ID takes precedence over the user's.
		current := findOverride(c.Overrides, change.Key)
		return c.Withheld.ClientID != "" && current != nil && current.Entity == "client-id"
	})
}
