package serve

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
)

// model is what is known of a cluster at one moment. It does not change.
type model struct {
	Cluster  string    `json:"cluster"`
	Read     time.Time `json:"read"`              // when all topics were read last, zero before
	Changed  time.Time `json:"changed"`           // when an operator last changed an override
	Loading  bool      `json:"loading"`           // not every topic was tried yet
	Ready    bool      `json:"ready"`             // the topics of a team were read
	Problems []string  `json:"problems"`          // what cannot be read, and why
	Skipped  int       `json:"skipped,omitempty"` // records that are no reports

	Suspensions []suspension `json:"suspensions,omitempty"`
	Losses      []*loss      `json:"lostOverrides,omitempty"`
	Banners     []*problem   `json:"-"`

	Applications []*fleet.Application `json:"-"`
	Clients      []*fleet.Client      `json:"-"` // sorted by client id
	Count        int                  `json:"applications"`
	Reports      int                  `json:"clients"`
	Silent       int                  `json:"silent"`
	Errors       int                  `json:"errors"`   // applications that violate an error rule
	Warnings     int                  `json:"warnings"` // those that violate a warning and no error rule
	Rules        []ruleView           `json:"rules"`
	Owners       []ownerView          `json:"owners"` // that have violations, the worst first
	Overrides    []overrideView       `json:"overrides"`
	States       map[string]int       `json:"states"` // clients with an override in a state

	Groups    []fleet.ConsumerGroup `json:"-"`
	Members   int                   `json:"members"`   // of all groups
	Reporting int                   `json:"reporting"` // of these

	Masked  []*fleet.Application `json:"-"`
	History []historyRow         `json:"-"` // the newest first
	Topics  topics               `json:"topics"`
	Days    []*snapshot.Snapshot `json:"-"` // the oldest first
	Saves   bool                 `json:"-"` // they are in files too

	set       *rules.Set
	teams     []*team
	directory fleet.Directory
	byKey     map[fleet.Key]*fleet.Application
	whole     bool // the view is complete enough for a snapshot
	snapshot  *snapshot.Snapshot
	recent    func() comparison
}

// suspension is that of the overrides of one team.
type suspension struct {
	admin.Suspension
	Prefix string `json:"topicsPrefix,omitempty"`
}

// ruleView is a rule with the applications that violate it.
type ruleView struct {
	Name         string            `json:"rule"`
	Severity     string            `json:"severity"`
	When         string            `json:"when,omitempty"`
	Require      string            `json:"require"`
	Why          string            `json:"why"`
	Source       string            `json:"source,omitempty"`
	Fix          map[string]string `json:"fix"`
	Keys         []string          `json:"keys"`
	Judged       int               `json:"judged"`       // applications
	Applications int               `json:"applications"` // that violate it
	Clients      int               `json:"clients"`      // of these
	Excused      int               `json:"excused"`      // clients

	Violators []*fleet.Application `json:"-"`
}

// ownerView counts the applications of an owner that have violations.
type ownerView struct {
	Name     string `json:"owner"`
	Search   string `json:"-"` // for its clients
	Contact  string `json:"contact,omitempty"`
	Errors   int    `json:"errors"`
	Warnings int    `json:"warnings"` // that violate no error rule
}

func newModel(set *rules.Set, teams []*team, groups []fleet.ConsumerGroup) *model {
	f := &model{set: set, Problems: []string{}, Read: time.Now()}
	for _, t := range teams {
		f.Clients = append(f.Clients, t.clients...)
		f.History = append(f.History, t.history...)
		f.teams = append(f.teams, new(*t)) // a copy, because the feed updates t while pages render
		f.Skipped += t.skipped
		f.Cluster = cmp.Or(f.Cluster, t.overrides.Header.Name)
		f.Overrides = append(f.Overrides, t.overrideViews()...)
		if t.at.Before(f.Read) {
			f.Read = t.at
		}
		f.Ready = f.Ready || !t.at.IsZero()
		f.Loading = f.Loading || t.at.IsZero() && t.problem == nil
		if s := t.overrides.Suspension; s != nil {
			f.Suspensions = append(f.Suspensions, suspension{*s, t.prefix})
		}
		if t.loss != nil {
			f.Losses = append(f.Losses, t.loss)
		}
		if t.problem != nil {
			f.Banners = append(f.Banners, t.problem)
		}
	}
	if len(teams) > 1 {
		slices.SortStableFunc(f.History, func(a, b historyRow) int { return b.At.Compare(a.At) })
		slices.SortStableFunc(f.Clients, func(a, b *fleet.Client) int { return strings.Compare(a.ClientID, b.ClientID) })
	}
	f.directory = fleet.NewDirectory(f.Clients)
	f.Applications = f.directory.Applications(set, f.Clients)
	f.Count, f.Reports = len(f.Applications), len(f.Clients)
	f.States = fleet.CountStates(f.Clients)
	f.judge(set)
	f.index()
	for i := range f.Overrides {
		if at := f.Overrides[i].At; at.After(f.Changed) {
			f.Changed = at
		}
	}
	f.Groups = fleet.Cover(groups, f.Clients)
	for i := range f.Groups {
		f.Members += f.Groups[i].Members
		f.Reporting += f.Groups[i].Reporting
	}
	return f
}

// index prepares what the pages about changes need.
func (f *model) index() {
	f.whole = len(f.Clients) > 0 && !slices.ContainsFunc(f.teams, (*team).incomplete)
	f.snapshot, f.byKey = snapshot.New(f.Read.UTC()), make(map[fleet.Key]*fleet.Application)
	f.recent = sync.OnceValue(func() comparison { return f.changedSince(f.baseline("")) })
	for _, a := range f.Applications {
		f.byKey[a.Key()] = a
		for _, c := range a.Members {
			f.snapshot.Add(a.Key(), &c.Report)
		}
	}
}

// applications returns those of some clients.
func (f *model) applications(clients []*fleet.Client) []*fleet.Application {
	if len(clients) == len(f.Clients) {
		return f.Applications
	}
	return f.directory.Applications(f.set, clients)
}

// NextGroups returns the groups with the most members that do not report.
func (f *model) NextGroups() []fleet.ConsumerGroup {
	groups := slices.DeleteFunc(slices.Clone(f.Groups), func(g fleet.ConsumerGroup) bool { return g.Reporting == g.Members })
	slices.SortStableFunc(groups, fewestReports)
	return groups[:min(8, len(groups))]
}

// Violated returns the rules of a severity that applications violate, the one with the most first.
func (f *model) Violated(severity string) []ruleView {
	rules := slices.DeleteFunc(slices.Clone(f.Rules), func(r ruleView) bool { return r.Applications == 0 || r.Severity != severity })
	slices.SortStableFunc(rules, func(a, b ruleView) int { return b.Applications - a.Applications })
	return rules
}

// judge counts the violations by rule and by owner.
func (f *model) judge(set *rules.Set) {
	index := make(map[string]int)
	for i := range set.Rules {
		r := &set.Rules[i]
		index[r.Name] = i
		f.Rules = append(f.Rules, ruleView{
			Name: r.Name, Severity: r.Severity, When: r.When, Require: r.Require, Why: r.Why, Source: r.Source, Fix: r.Fix, Keys: r.Keys,
		})
	}
	for _, c := range f.Clients {
		if c.Silent {
			f.Silent++
		}
		for i, v := range c.Checked.Verdicts {
			if v == rules.Excused {
				f.Rules[i].Excused++
			}
		}
	}
	owners := make(map[string]*ownerView)
	for _, a := range f.Applications {
		if a.Masked != nil {
			f.Masked = append(f.Masked, a)
		}
		for _, i := range a.CheckedRules {
			f.Rules[i].Judged++
		}
		for _, v := range a.Violations {
			r := &f.Rules[index[v.Rule]]
			r.Applications++
			r.Clients += v.Clients
			r.Violators = append(r.Violators, a)
		}
		o := owners[a.Owner]
		if o == nil {
			o = &ownerView{Name: a.Owner, Contact: a.Contact, Search: is("owner", a.Members[0].Owner)}
			if a.Owner == "" {
				o.Search += ` and user in ["", "ANONYMOUS"]`
			} else if a.Members[0].Owner == "" {
				o.Search += " and " + is("user", a.Owner)
			}
			owners[a.Owner] = o
		}
		switch a.Severity() {
		case "error":
			f.Errors++
			o.Errors++
		case "warning":
			f.Warnings++
			o.Warnings++
		}
	}
	for _, o := range owners {
		if o.Errors+o.Warnings > 0 {
			f.Owners = append(f.Owners, *o)
		}
	}
	slices.SortFunc(f.Owners, func(a, b ownerView) int {
		return cmp.Or(b.Errors-a.Errors, b.Warnings-a.Warnings, strings.Compare(a.Name, b.Name))
	})
}
