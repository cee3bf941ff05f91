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
	// UnreportedMembers counts the members of their groups that do not report.
	UnreportedMembers int `json:"unseenMembers,omitempty"`
	// Uncertain counts the clients for which the effect depends on a name that they withhold.
	Uncertain int `json:"uncertainClients,omitempty"`
	// WithheldMembers counts the clients that rebalance a group whose name they withhold.
	WithheldMembers int `json:"withheldGroupMembers,omitempty"`
	// Question explains why a trial is larger than requested. It needs an interactive answer.
	Question  string     `json:"question,omitempty"`
	TrialEnds []TrialEnd `json:"trialEnds,omitzero"`
	// Uncovered are the rules of severity error that clients violate again with their own values.
	Uncovered []string `json:"uncovered,omitzero"`
	// UsersWithQuota have a quota and get a shorter session timeout.
	UsersWithQuota []string `json:"usersWithQuota,omitzero"`
	// Notes are consequences that no guard checks.
	Notes []string `json:"notes,omitzero"`
	// Start is when the last client has the change, End when a trial is over.
	Start      time.Time   `json:"start,omitzero"`
	End        time.Time   `json:"end,omitzero"`
	Objections []Objection `json:"objections,omitzero"`

	changed  []dynconfig.Override
	affected int             // reporting clients that change or are uncertain
	kept     map[string]bool // keys whose new value a client has already
	late     int             // clients whose heartbeats would be late, now or after a trial
}

// Client is the effect of a change on one key of one client.
type Client struct {
	ClientID string `json:"clientId"`
	Instance string `json:"instance"`
	Group    string `json:"group,omitempty"`
	Now      string `json:"now"` // in force
	pushconfig.Override

	Withheld pushconfig.Withheld `json:"withheld,omitzero"`

	was, then *admin.ClientReport // with the states of all overrides
}

// Group is a consumer group that the change rebalances.
type Group struct {
	Name    string `json:"name"`
	Members int    `json:"members"`
	// Cooperative members go on with most partitions while the group rebalances.
	Cooperative bool `json:"cooperative"`
}

// New returns the plan for changed overrides, which hold their previous settings in Before.
func New(cluster *Cluster, changed []dynconfig.Override) Plan {
	changed = withoutReasonEdits(changed, cluster.Now)
	p := Plan{TrialEnds: trialEnds(cluster, changed), changed: changed, kept: make(map[string]bool)}
	if cluster.Clients != nil {
		p.Clients = []Client{}
	}
	before, after := cluster.with(changed, true), cluster.with(changed, false)
	times := cluster.decisionTimes(after)
	for i := range cluster.Clients {
		c := &cluster.Clients[i]
		becomesLate := func(at time.Time) bool { // configured values are the application's choice
			return heartbeatIsLate(c, after, at) && !heartbeatIsLate(c, before, at) && !heartbeatIsLate(c, nil, at)
		}
		if slices.ContainsFunc(times, becomesLate) {
			p.late++
		}
		changes := p.addClient(predict(c, before, cluster.Now), predict(c, after, cluster.Now))
		uncertain := slices.ContainsFunc(changed, func(o dynconfig.Override) bool { return isUncertain(c, o) })
		if uncertain {
			p.Uncertain++
		}
		if changes || uncertain {
			p.affected++
		}
	}
	p.Notes = compressionNotes(changed)
	p.addTimes(cluster)
	p.addGroups()
	return p
}

// AffectedClients returns how many clients the change may affect.
func (p *Plan) AffectedClients() int { return p.affected + p.UnreportedMembers }

// Rebalances reports whether the change rebalances a group.
func (p *Plan) Rebalances() bool { return len(p.Groups) > 0 || p.WithheldMembers > 0 }

// predict returns the report that a client would send with the given overrides.
func predict(c *admin.ClientReport, all []dynconfig.Override, now time.Time) *admin.ClientReport {
	predicted := *c
	predicted.Overrides = decide(c, all, now).States
	return &predicted
}

// addClient adds each key that differs between two predictions, and reports whether any does.
func (p *Plan) addClient(was, then *admin.ClientReport) (changes bool) {
	for _, key := range dynconfig.AllKeys() {
		old, next := find(was.Overrides, key), find(then.Overrides, key)
		switch {
		case next == nil && (old == nil || old.InForce == old.Own):
			continue
		case next == nil:
			next = &pushconfig.Override{Key: key, State: pushconfig.Applied, InForce: old.Own, Own: old.Own}
		case old == nil:
			old = &pushconfig.Override{InForce: next.Own}
		case *old == *next:
			setsValue := func(o dynconfig.Override) bool {
				return o.Key == key && matches(was, o.Entity) && newValue(o.Setting) == next.Value
			}
			if next.State == pushconfig.Applied && slices.ContainsFunc(p.changed, setsValue) {
				p.kept[key] = true
			}
			continue
		}
		changes = true
		p.Clients = append(p.Clients, Client{
			ClientID: was.ClientID, Instance: was.Instance, Group: was.Group, Withheld: was.Withheld,
			Now: old.InForce, Override: *next, was: was, then: then,
		})
	}
	return changes
}

func (p *Plan) addTimes(cluster *Cluster) {
	for _, o := range p.changed {
		p.Start = later(p.Start, cluster.EffectiveBy(o.Key))
		if o.Trial.Running(cluster.Now) {
			p.End = later(p.End, o.Trial.Until)
		}
	}
	for _, c := range p.Clients {
		// After the interval is shortened, a client keeps the old interval until its next poll.
		extra := time.Duration(c.was.IntervalMillis)*time.Millisecond - cluster.Header.Interval()
		p.Start = later(p.Start, cluster.EffectiveBy(c.Key).Add(max(0, extra)))
	}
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
		if c.Key != dynconfig.SessionTimeout || c.Now == c.InForce {
			continue
		}
		if c.Withheld.Group != "" {
			p.WithheldMembers++
		}
		if c.Group == "" {
			continue
		}
		i, known := at[c.Group]
		if !known {
			i = len(p.Groups)
			p.Groups = append(p.Groups, Group{Name: c.Group, Cooperative: true})
			at[c.Group] = i
		}
		strategies, _ := c.was.Config("partition.assignment.strategy")
		for s := range strings.SplitSeq(strings.ToLower(strategies), ",") {
			p.Groups[i].Cooperative = p.Groups[i].Cooperative && strings.Contains(s, "cooperative")
		}
		p.Groups[i].Members++
	}
}

func find(all []pushconfig.Override, key string) *pushconfig.Override {
	i := slices.IndexFunc(all, func(o pushconfig.Override) bool { return o.Key == key })
	if i < 0 {
		return nil
	}
	return &all[i]
}
