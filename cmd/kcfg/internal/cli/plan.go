package cli

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// plan is what a change does.
type plan struct {
	Cluster   string          `json:"cluster,omitempty"`
	Suspended bool            `json:"suspended,omitempty"`
	Done      bool            `json:"done"`
	Changes   []plannedChange `json:"changes"`
	// Clients are those that do something else then, nil if they are not known.
	Clients []plannedClient `json:"clients,omitzero"`
	Groups  []plannedGroup  `json:"groups,omitzero"` // that rebalance
	// Unseen counts the members of their groups that do not report.
	Unseen int `json:"unseenMembers,omitempty"`
	// Question is why --yes is no answer.
	Question  string     `json:"question,omitempty"`
	TrialEnds []trialEnd `json:"trialEnds,omitzero"`
	// Uncovered are the rules of severity error that clients violate again with their own values.
	Uncovered []string `json:"uncovered,omitzero"`
	// UsersWithQuota have a quota and get a shorter session timeout.
	UsersWithQuota []string `json:"usersWithQuota,omitzero"`
	// Start is when the last client has the change, End when a trial is over.
	Start      time.Time   `json:"start,omitzero"`
	End        time.Time   `json:"end,omitzero"`
	Objections []objection `json:"objections,omitzero"`
	Progress   []progress  `json:"progress,omitzero"` // after a watch

	Suspension *admin.Suspension `json:"suspension,omitempty"`

	switches bool            // it suspends or resumes
	forced   []string        // guards
	kept     map[string]bool // keys whose new value a client has already
	late     int             // clients whose heartbeats would be late, now or after a trial
}

type plannedChange struct {
	Entity target  `json:"entity"`
	Key    string  `json:"key"`
	Now    *string `json:"now"` // null if nothing is set
	Then   *string `json:"then"`

	override dynconfig.Override // without a key if clients do not notice the change
}

type plannedClient struct {
	ClientID string `json:"clientId"`
	Instance string `json:"instance"`
	Group    string `json:"group,omitempty"`
	Now      string `json:"now"` // in force
	pushconfig.Override

	was, then *admin.ClientReport // with the states of all overrides
}

type plannedGroup struct {
	Name    string `json:"name"`
	Members int    `json:"members"`
	// Cooperative members go on with most partitions while the group rebalances.
	Cooperative bool `json:"cooperative"`
}

// newPlan returns what clients do once overrides are changed. changed has them with the
// settings before.
func newPlan(f *cluster, changed []dynconfig.Override) *plan {
	p := &plan{Cluster: cmp.Or(f.Header.Name, f.Header.Cluster), Suspended: f.Header.Suspended, Suspension: f.Suspension,
		Changes: plannedChanges(changed), kept: make(map[string]bool)}
	before, after := f.with(changed, true), f.with(changed, false)
	if f.clients != nil {
		p.Clients = []plannedClient{}
	}
	moments := f.moments(after)
	for i := range f.clients {
		was, then := f.clients[i], f.clients[i]
		if slices.ContainsFunc(moments, func(at time.Time) bool {
			return late(&was, after, at) && !late(&was, before, at) && !late(&was, nil, at) // its own values are the application's choice
		}) {
			p.late++
		}
		was.Overrides, then.Overrides = dynconfig.Decide(&was.Report, before, f.now).States, dynconfig.Decide(&then.Report, after, f.now).States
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
				p.Clients = append(p.Clients, plannedClient{was.ClientID, was.Instance, was.Group, old.InForce, next, &was, &then})
			}
			p.kept[key] = p.kept[key] || next == old && o != nil && o.State == pushconfig.Applied && slices.ContainsFunc(changed, func(c dynconfig.Override) bool {
				return c.Key == key && gets(&was, c.Entity) && newValue(c.Setting) == o.Value
			})
		}
	}
	for _, o := range changed {
		p.Start = later(p.Start, f.reaches(o.Key))
		if o.Trial.Running(f.now) {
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

func plannedChanges(all []dynconfig.Override) []plannedChange {
	out := []plannedChange{}
	for _, o := range all {
		out = append(out, plannedChange{targetOf(o.Entity), o.Key, output.Setting(o.Before), output.Setting(o.Setting), o})
	}
	return out
}

// addGroups adds the groups with members whose session timeout changes.
func (p *plan) addGroups() {
	at := make(map[string]int)
	for _, c := range p.Clients {
		if c.Key != dynconfig.SessionTimeout || c.Group == "" || c.Now == c.InForce {
			continue
		}
		i, known := at[c.Group]
		if !known {
			i, p.Groups = len(p.Groups), append(p.Groups, plannedGroup{Name: c.Group, Cooperative: true})
			at[c.Group] = i
		}
		strategies, _ := c.was.Config("partition.assignment.strategy")
		for s := range strings.SplitSeq(strings.ToLower(strategies), ",") {
			p.Groups[i].Cooperative = p.Groups[i].Cooperative && strings.Contains(s, "cooperative")
		}
		p.Groups[i].Members++
	}
}

func (p *plan) empty() bool { return len(p.Changes) == 0 && !p.switches }

// concerned returns how many clients may do something else.
func (p *plan) concerned() int {
	instances := make(map[string]bool)
	for _, c := range p.Clients {
		instances[c.Instance] = true
	}
	return len(instances) + p.Unseen
}
