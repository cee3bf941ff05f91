package serve

import (
	"slices"
	"strings"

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
// An operator can still see such a name with "kcfg history" or "kcfg describe --entity-type overrides".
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
	if r.Withheld.ClientID != "" { // the member ID starts with the client ID
		r.Member, r.MemberSuffix = "", control.ReportedMemberSuffix(r)
	}
}

// withholdInGroups withholds names in the result of fleet.Cover.
func withholdInGroups(groups []fleet.ConsumerGroup, secrets nameSet) {
	for i := range groups {
		g := &groups[i]
		isSecret := secrets[listedName{group: g.Name}] || sensitive.CheckIdentity(g.Name) != sensitive.NotSensitive
		for j := range g.Unreported {
			id := &g.Unreported[j].ClientID
			repeatsGroup := isSecret && strings.Contains(*id, g.Name) // as Java's default IDs do
			if repeatsGroup || secrets[listedName{clientID: *id}] || *id != "" && secrets[listedName{g.Name, *id}] {
				*id = withheld
			}
			withhold(sensitive.CheckName, id)
		}
		g.SortUnreported() // the place of a withheld name would show how it starts
		withhold(sensitive.CheckIdentity, &g.Assignor)
		if isSecret {
			g.Name = withheld
		}
	}
	slices.SortStableFunc(groups, func(a, b fleet.ConsumerGroup) int { return strings.Compare(a.Name, b.Name) })
}
