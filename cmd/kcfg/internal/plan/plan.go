// Package plan predicts the effect of a change of overrides, checks it against the guards,
// and sizes trials. It performs no I/O.
package plan

import (
	"slices"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Plan describes the effect of a change on the clients.
type Plan struct {
	// Clients are those that do something else then, nil if they are not known.
	Clients []Client `json:"clients,omitzero"`
	Groups  []Group  `json:"groups,omitzero"` // that rebalance
	// Unseen counts the members of their groups that do not report.
	Unseen int `json:"unseenMembers,omitempty"`
	// Question is why --yes is no answer.
	Question  string     `json:"question,omitempty"`
	TrialEnds []TrialEnd `json:"trialEnds,omitzero"`
	// Uncovered are the rules of severity error that clients violate again with their own values.
	Uncovered []string `json:"uncovered,omitzero"`
	// UsersWithQuota have a quota and get a shorter session timeout.
	UsersWithQuota []string `json:"usersWithQuota,omitzero"`
	// Start is when the last client has the change, End when a trial is over.
	Start      time.Time   `json:"start,omitzero"`
	End        time.Time   `json:"end,omitzero"`
	Objections []Objection `json:"objections,omitzero"`

	changed []dynconfig.Override
	kept    map[string]bool // keys whose new value a client has already
	late    int             // clients whose heartbeats would be late, now or after a trial
}

// Client is the effect of a change on one key of one client.
type Client struct {
	ClientID string `json:"clientId"`
	Instance string `json:"instance"`
	Group    string `json:"group,omitempty"`
	Now      string `json:"now"` // in force
	pushconfig.Override

	was, then *admin.ClientReport // with the states of all overrides
}

// Group is a consumer group that the change rebalances.
type Group struct {
	Name    string `json:"name"`
	Members int    `json:"members"`
	// Cooperative members go on with most partitions while the group rebalances.
	Cooperative bool `json:"cooperative"`
}

// New returns what clients do once overrides are changed. changed has them with the
// settings before.
func New(cluster *Cluster, changed []dynconfig.Override) Plan {
	p := Plan{TrialEnds: trialEnds(cluster, changed), changed: changed, kept: make(map[string]bool)}
	before, after := cluster.with(changed, true), cluster.with(changed, false)
	if cluster.Clients != nil {
		p.Clients = []Client{}
	}
	moments := cluster.decisionTimes(after)
	for i := range cluster.Clients {
		was, then := cluster.Clients[i], cluster.Clients[i]
		if slices.ContainsFunc(moments, func(at time.Time) bool {
			return heartbeatIsLate(&was, after, at) && !heartbeatIsLate(&was, before, at) && !heartbeatIsLate(&was, nil, at) // its own values are the application's choice
		}) {
			p.late++
		}
		was.Overrides, then.Overrides = dynconfig.Decide(&was.Report, before, cluster.Now).States, dynconfig.Decide(&then.Report, after, cluster.Now).States
		for _, key := range dynconfig.Keys() {
			own, _ := was.Config(key)
			old, next := pushconfig.Override{Key: key, InForce: own}, pushconfig.Override{Key: key, State: pushconfig.Applied, InForce: own, Own: own}
			if o := find(was.Overrides, key); o != nil {
				old = *o
			}
			o := find(then.Overrides, key)
			if o != nil {
				next = *o
			}
			if next != old && (o != nil || old.InForce != own) {
				p.Clients = append(p.Clients, Client{was.ClientID, was.Instance, was.Group, old.InForce, next, &was, &then})
			}
			p.kept[key] = p.kept[key] || next == old && o != nil && o.State == pushconfig.Applied && slices.ContainsFunc(changed, func(c dynconfig.Override) bool {
				return c.Key == key && matches(&was, c.Entity) && newValue(c.Setting) == o.Value
			})
		}
	}
	for _, o := range changed {
		p.Start = later(p.Start, cluster.EffectiveBy(o.Key))
		if o.Trial.Running(cluster.Now) {
			p.End = later(p.End, o.Trial.Until)
		}
	}
	p.addGroups()
	return p
}

// newValue returns the value that clients get first, empty for their own.
func newValue(s dynconfig.Setting) string {
	v := s.Standing
	if s.Trial != nil {
		v = s.Trial.Value
	}
	if v == nil {
		return ""
	}
	return *v
}

// addGroups adds the groups with members whose session timeout changes.
func (p *Plan) addGroups() {
	at := make(map[string]int)
	for _, c := range p.Clients {
		if c.Key != dynconfig.SessionTimeout || c.Group == "" || c.Now == c.InForce {
			continue
		}
		i, known := at[c.Group]
		if !known {
			i, p.Groups = len(p.Groups), append(p.Groups, Group{Name: c.Group, Cooperative: true})
			at[c.Group] = i
		}
		strategies, _ := c.was.Config("partition.assignment.strategy")
		for s := range strings.SplitSeq(strings.ToLower(strategies), ",") {
			p.Groups[i].Cooperative = p.Groups[i].Cooperative && strings.Contains(s, "cooperative")
		}
		p.Groups[i].Members++
	}
}

// AffectedClients returns how many clients may do something else.
func (p *Plan) AffectedClients() int {
	instances := make(map[string]bool)
	for _, c := range p.Clients {
		instances[c.Instance] = true
	}
	return len(instances) + p.Unseen
}

func find(all []pushconfig.Override, key string) *pushconfig.Override {
	i := slices.IndexFunc(all, func(o pushconfig.Override) bool { return o.Key == key })
	if i < 0 {
		return nil
	}
	return &all[i]
}
