package serve

import (
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// withheld replaces a name that may contain a secret. Names are replaced on their way into the model, so that pages,
// searches, the API and the metrics cannot differ.
const withheld = "(withheld)"

// withhold replaces the names that check rejects, and reports whether there were any. Use the checks that clients use
// for their reports: sensitive.CheckName for a client ID, and sensitive.CheckIdentity for other names.
func withhold(check func(string) sensitive.Reason, names ...*string) (found bool) {
	for _, name := range names {
		if name != nil && check(*name) != sensitive.NotSensitive {
			*name, found = withheld, true
		}
	}
	return found
}

// withholdTarget is withhold for the names of an override's target. clientID may be nil.
func withholdTarget(user, clientID *string) bool {
	hasUser, hasID := withhold(sensitive.CheckIdentity, user), withhold(sensitive.CheckName, clientID)
	return hasUser || hasID
}

// cached returns a check that remembers its results. A check can take 50 microseconds, and thousands of clients or
// overrides share a program or a reason.
func cached[T any](check func(string) T) func(string) T {
	results := make(map[string]T)
	return func(s string) T {
		result, found := results[s]
		if !found {
			result = check(s)
			results[s] = result
		}
		return result
	}
}

// originFilter returns a function that withholds who made a change and why. Earlier releases stored every reason.
func originFilter() func(by, reason *string) {
	checkIdentity, filterReason := cached(sensitive.CheckIdentity), cached(control.FilterReason)
	return func(by, reason *string) {
		withhold(checkIdentity, by)
		*reason = filterReason(*reason)
	}
}

// withholdInReport withholds what the client should have withheld, because its filter may be older than ours.
func withholdInReport(r *pushconfig.Report, checkIdentity func(string) sensitive.Reason) {
	omit := func(check func(string) sensitive.Reason, name, reason *string) {
		if found := check(*name); found != sensitive.NotSensitive {
			*name, *reason = "", found.String()
		}
	}
	omit(sensitive.CheckName, &r.ClientID, &r.Withheld.ClientID)
	omit(checkIdentity, &r.User, &r.Withheld.User)
	omit(checkIdentity, &r.Group, &r.Withheld.Group)
	omit(checkIdentity, &r.Host, &r.Withheld.Host)
	withhold(checkIdentity, &r.Software, &r.Application, &r.ApplicationName, &r.MainClass)
	if r.Withheld.ClientID != "" {
		r.Member = "" // starts with the client ID
	}
}

// withholdInGroups withholds names in the result of fleet.Cover. A member can know more than the filter, such as that
// its group's name repeats its password.
func withholdInGroups(groups []fleet.ConsumerGroup, clients []*fleet.Client) {
	withholdsGroup := make(map[string]bool) // by member ID
	for _, c := range clients {
		if c.Withheld.Group != "" && c.Member != "" {
			withholdsGroup[c.Member] = true
		}
	}
	for i := range groups {
		g := &groups[i]
		withhold(sensitive.CheckIdentity, &g.Name, &g.Assignor)
		for _, m := range g.Described {
			if withholdsGroup[m.ID] {
				g.Name = withheld
			}
		}
		for j := range g.Unreported {
			withhold(sensitive.CheckName, &g.Unreported[j].ClientID)
		}
	}
}
