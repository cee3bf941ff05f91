package fleet

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/sensitive"
)

// ConsumerGroup is a group as its coordinator describes it.
type ConsumerGroup struct {
	Name     string `json:"group"`
	Type     string `json:"type"` // classic, consumer (KIP-848), share or streams
	State    string `json:"state"`
	Assignor string `json:"assignor"`
	Lag      int64  `json:"lag"` // -1 if it is not known

	Members   int                 `json:"members"`
	Reporting int                 `json:"reporting"`
	Missing   []UnreportedMembers `json:"missing"`

	Described []GroupMember `json:"-"`
}

// GroupMember is a member as the coordinator describes it.
type GroupMember struct{ ID, ClientID, Host string }

// UnreportedMembers are the members of a group with one client id that do not report.
type UnreportedMembers struct {
	ClientID string   `json:"clientId"`
	Members  int      `json:"members"`
	Hosts    []string `json:"hosts"` // some of them
}

// Cover returns the groups with the members that report. A report from before the last join has
// another member id: it counts for a member with the same client id.
func Cover(groups []ConsumerGroup, clients []*Client) []ConsumerGroup {
	type name struct{ group, clientID string }
	members, reports, others := make(map[string]bool), make(map[string]bool), make(map[name]int)
	for _, g := range groups {
		for _, m := range g.Described {
			members[m.ID] = true
		}
	}
	withheld := make(map[string]int) // by group
	for _, c := range clients {
		switch {
		case members[c.Member]:
			reports[c.Member] = true
		case c.Withheld.ClientID != "":
			withheld[c.Group]++
		case c.Group != "":
			others[name{c.Group, c.ClientID}]++
		}
	}
	groups = slices.Clone(groups)
	for i := range groups {
		g := &groups[i]
		g.Members, g.Missing = len(g.Described), []UnreportedMembers{}
		for _, m := range g.Described {
			n := name{g.Name, m.ClientID}
			switch {
			case reports[m.ID]:
				g.Reporting++
			case others[n] > 0:
				others[n]--
				g.Reporting++
			case withheld[g.Name] > 0 && sensitive.CheckName(m.ClientID) != sensitive.NotSensitive:
				withheld[g.Name]--
				g.Reporting++
			default:
				g.miss(m)
			}
		}
		slices.SortFunc(g.Missing, func(a, b UnreportedMembers) int {
			return cmp.Or(b.Members-a.Members, strings.Compare(a.ClientID, b.ClientID))
		})
	}
	return groups
}

var hostAndPort = regexp.MustCompile(`^(?:\[(.+)\]|([^:]+)):\d+$`)

func (g *ConsumerGroup) miss(m GroupMember) {
	i := slices.IndexFunc(g.Missing, func(u UnreportedMembers) bool { return u.ClientID == m.ClientID })
	if i < 0 {
		i = len(g.Missing)
		g.Missing = append(g.Missing, UnreportedMembers{ClientID: m.ClientID})
	}
	u := &g.Missing[i]
	u.Members++
	host := strings.TrimPrefix(m.Host, "/")
	if m := hostAndPort.FindStringSubmatch(host); m != nil { // some brokers add the port
		host = m[1] + m[2]
	}
	if len(u.Hosts) < 3 && !slices.Contains(u.Hosts, host) {
		u.Hosts = append(u.Hosts, host)
	}
}
