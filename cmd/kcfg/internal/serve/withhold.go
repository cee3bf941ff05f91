package serve

import (
	"maps"
	"slices"
	"strings"
	"sync"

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
	if r.Withheld.ClientID != "" { // the member ID starts with the client ID
		r.Member, r.MemberSuffix = "", control.ReportedMemberSuffix(r)
	}
}

// secretNames has the groups and client IDs that brokers list, but that a member's report withholds. A member can know
// more than the filter, such as that a name repeats its password.
type secretNames struct{ groups, clientIDs map[string]bool }

// learn returns the names together with those that the clients withhold. Earlier names stay, because a report and the
// list of members disagree for a while after each restart, and a group outlives its members.
func (s secretNames) learn(groups []fleet.ConsumerGroup, clients []*fleet.Client) secretNames {
	next := secretNames{make(map[string]bool), make(map[string]bool)}
	maps.Copy(next.groups, s.groups)
	maps.Copy(next.clientIDs, s.clientIDs)
	members := sync.OnceValue(func() *fleet.MemberIndex { return fleet.NewMemberIndex(groups) })
	for _, c := range clients {
		if c.Withheld.Group == "" && c.Withheld.ClientID == "" {
			continue
		}
		m, isMember := members().Find(&c.Report)
		if isMember && c.Withheld.Group != "" {
			next.groups[m.Group] = true
		}
		if isMember && c.Withheld.ClientID != "" {
			next.clientIDs[m.ClientID] = true
		}
	}
	return next
}

// listedIn returns the names that the groups still have, which limits their number.
func (s secretNames) listedIn(groups []fleet.ConsumerGroup) secretNames {
	next := secretNames{make(map[string]bool), make(map[string]bool)}
	for i := range groups {
		if name := groups[i].Name; s.groups[name] {
			next.groups[name] = true
		}
		for _, m := range groups[i].Described {
			if s.clientIDs[m.ClientID] {
				next.clientIDs[m.ClientID] = true
			}
		}
	}
	return next
}

// unlinkedReports has the known names of the clients that withhold a password in a name, but match no member ID. The Java
// reporter and share consumers do not know their member ID, and any other client can have a new one.
type unlinkedReports struct {
	hidesGroupOf map[string]bool // by client ID
	hidesIDIn    map[string]bool // by group, which is "" if the group is withheld too
}

func findUnlinked(groups []fleet.ConsumerGroup, clients []*fleet.Client) unlinkedReports {
	u := unlinkedReports{make(map[string]bool), make(map[string]bool)}
	members := sync.OnceValue(func() *fleet.MemberIndex { return fleet.NewMemberIndex(groups) })
	for _, c := range clients {
		hidesID, hidesGroup := c.Withheld.ClientID == pushconfig.RepeatsWithheld, c.Withheld.Group == pushconfig.RepeatsWithheld
		if !hidesID && !hidesGroup || c.Group == "" && c.Withheld.Group == "" {
			continue
		}
		switch _, isMember := members().Find(&c.Report); {
		case isMember:
		case hidesID:
			u.hidesIDIn[c.Group] = true
		case c.Withheld.ClientID == "":
			u.hidesGroupOf[c.ClientID] = true
		}
	}
	return u
}

// withholdInGroups withholds names in the result of fleet.Cover. If a report fits several members, it withholds the names
// of all of them.
func withholdInGroups(groups []fleet.ConsumerGroup, secrets secretNames, unlinked unlinkedReports) {
	for i := range groups {
		g := &groups[i]
		isSecret := secrets.groups[g.Name] || slices.ContainsFunc(g.Described, func(m fleet.GroupMember) bool { return unlinked.hidesGroupOf[m.ClientID] })
		isSecret = withhold(sensitive.CheckIdentity, new(g.Name)) || isSecret
		hidesAnyID := unlinked.hidesIDIn[g.Name] || isSecret && unlinked.hidesIDIn[""]
		for j := range g.Unreported {
			id := &g.Unreported[j].ClientID
			repeatsGroup := isSecret && strings.Contains(*id, g.Name) // as Java's default IDs do
			if hidesAnyID || repeatsGroup || secrets.clientIDs[*id] {
				*id = withheld
			}
			withhold(sensitive.CheckName, id)
		}
		withhold(sensitive.CheckIdentity, &g.Assignor)
		if isSecret {
			g.Name = withheld
		}
	}
	// The place of a withheld name would show how it starts.
	slices.SortStableFunc(groups, func(a, b fleet.ConsumerGroup) int { return strings.Compare(a.Name, b.Name) })
}
