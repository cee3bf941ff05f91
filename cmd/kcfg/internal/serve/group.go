package serve

import (
	"cmp"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
)

// group is a group as its coordinator describes it.
type group struct {
	Name     string `json:"group"`
	Type     string `json:"type"` // classic, consumer (KIP-848), share or streams
	State    string `json:"state"`
	Assignor string `json:"assignor"`
	Lag      int64  `json:"lag"` // -1 if it is not known

	Members   int      `json:"members"`
	Reporting int      `json:"reporting"`
	Missing   []unseen `json:"missing"`

	members []groupMember
}

type groupMember struct{ id, clientID, host string }

// unseen are the members of a group with one client id that do not report.
type unseen struct {
	ClientID string   `json:"clientId"`
	Members  int      `json:"members"`
	Hosts    []string `json:"hosts"` // some of them
}

// groups returns the groups in which all words of a search are, those with the most members that do
// not report first.
func groups(f *model, r *http.Request) (any, error) {
	words := strings.Fields(strings.ToLower(r.FormValue("q")))
	var found []group
	for i := range f.Groups {
		if !slices.ContainsFunc(words, func(word string) bool { return !f.Groups[i].has(word) }) {
			found = append(found, f.Groups[i])
		}
	}
	slices.SortStableFunc(found, func(a, b group) int {
		switch r.FormValue("sort") {
		case "name":
			return 0
		case "lag":
			return cmp.Compare(b.Lag, a.Lag)
		}
		return fewestReports(a, b)
	})
	return partOf(r, found), nil
}

func fewestReports(a, b group) int { return b.Members - b.Reporting - a.Members + a.Reporting }

func (g *group) has(word string) bool {
	return strings.Contains(strings.ToLower(g.Name), word) || slices.ContainsFunc(g.members, func(m groupMember) bool {
		return strings.Contains(strings.ToLower(m.clientID), word) || strings.Contains(m.host, word)
	})
}

// cover returns the groups with the members that report. A report from before the last join has
// another member id: it counts for a member with the same client id.
func cover(groups []group, clients []*fleet.Client) []group {
	type name struct{ group, clientID string }
	members, reports, others := make(map[string]bool), make(map[string]bool), make(map[name]int)
	for _, g := range groups {
		for _, m := range g.members {
			members[m.id] = true
		}
	}
	for _, c := range clients {
		if members[c.Member] {
			reports[c.Member] = true
		} else if c.Group != "" {
			others[name{c.Group, c.ClientID}]++
		}
	}
	groups = slices.Clone(groups)
	for i := range groups {
		g := &groups[i]
		g.Members, g.Missing = len(g.members), []unseen{}
		for _, m := range g.members {
			n := name{g.Name, m.clientID}
			switch {
			case reports[m.id]:
				g.Reporting++
			case others[n] > 0:
				others[n]--
				g.Reporting++
			default:
				g.miss(m)
			}
		}
		slices.SortFunc(g.Missing, func(a, b unseen) int {
			return cmp.Or(b.Members-a.Members, strings.Compare(a.ClientID, b.ClientID))
		})
	}
	return groups
}

func (g *group) miss(m groupMember) {
	i := slices.IndexFunc(g.Missing, func(u unseen) bool { return u.ClientID == m.clientID })
	if i < 0 {
		i = len(g.Missing)
		g.Missing = append(g.Missing, unseen{ClientID: m.clientID})
	}
	u := &g.Missing[i]
	u.Members++
	host := strings.TrimPrefix(m.host, "/")
	if without, _, err := net.SplitHostPort(host); err == nil { // some brokers add the port
		host = without
	}
	if len(u.Hosts) < 3 && !slices.Contains(u.Hosts, host) {
		u.Hosts = append(u.Hosts, host)
	}
}
