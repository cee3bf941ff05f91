package serve

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
)

// model is the state of a cluster at one moment. It is immutable once it is published. Its JSON form is the
// response of /api/overview.
type model struct {
	Cluster   string    `json:"cluster"`
	Seeds     string    `json:"-"`                 // the bootstrap servers
	ReadAt    time.Time `json:"read"`              // the oldest of the teams' last reads; zero until all succeed
	ChangedAt time.Time `json:"changed"`           // when an operator last changed an override
	Loading   bool      `json:"loading"`           // some team's first read has not finished
	Ready     bool      `json:"ready"`             // at least one team's topics have been read
	Problems  []string  `json:"problems"`          // what cannot be read, and why
	Skipped   int       `json:"skipped,omitempty"` // records that are not valid reports

	Suspensions []suspension    `json:"suspensions,omitempty"`
	Losses      []*loss         `json:"lostOverrides,omitempty"`
	Banners     []*problem      `json:"-"`
	Outage      bool            `json:"-"` // a banner says that the reports or overrides are outdated
	Failing     []failureBanner `json:"-"`

	Applications     []*fleet.Application `json:"-"`
	Clients          []*fleet.Client      `json:"-"`                   // sorted by client ID
	Stopped          int                  `json:"stoppedApplications"` // applications without a running client, which ApplicationCount omits
	ApplicationCount int                  `json:"applications"`
	ClientCount      int                  `json:"clients"`
	Silent           int                  `json:"silent"`
	Errors           int                  `json:"errors"`   // applications that violate an error rule
	Warnings         int                  `json:"warnings"` // applications whose worst violation is a warning
	Rules            []ruleView           `json:"rules"`
	Owners           []ownerView          `json:"owners"` // owners with violations, worst first
	Overrides        []overrideView       `json:"overrides"`
	States           map[string]int       `json:"states"` // the number of clients by override state

	Groups    []fleet.ConsumerGroup `json:"-"`
	Members   int                   `json:"members"`   // members of all groups
	Reporting int                   `json:"reporting"` // members that report

	Masked         []*fleet.Application `json:"-"` // applications with a violation that an override masks
	History        []historyRow         `json:"-"` // newest first
	Topics         topicCheck           `json:"topics"`
	Snapshots      []*snapshot.Snapshot `json:"-"` // oldest first
	SavesSnapshots bool                 `json:"-"` // snapshots are also written to a directory
	RecentChanges  func() comparison    `json:"-"` // the changes since the default baseline

	known     []*fleet.Client // Clients, followed by the clients of stopped applications
	ruleSet   *rules.Set
	teams     []*team
	shortages fleet.Shortages
	directory fleet.Directory
	byKey     map[fleet.Key]*fleet.Application
	complete  bool // every team's data is complete enough for a snapshot
	snapshot  *snapshot.Snapshot
}

// suspension describes the suspension of one team's overrides.
type suspension struct {
	admin.Suspension
	Prefix string `json:"topicsPrefix,omitempty"`
	Resume string `json:"-"` // the command that ends the suspension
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
	Checked      int               `json:"judged"`       // applications that the rule applies to
	Applications int               `json:"applications"` // applications that violate the rule
	Clients      int               `json:"clients"`      // clients that violate the rule
	Excused      int               `json:"excused"`      // clients that an exception covers

	Violators []*fleet.Application `json:"-"`
}

// ownerView counts an owner's applications that violate a rule.
type ownerView struct {
	Name     string `json:"owner"`
	Search   string `json:"-"` // the search that selects the owner's clients
	Contact  string `json:"contact,omitempty"`
	Errors   int    `json:"errors"`
	Warnings int    `json:"warnings"` // applications whose worst violation is a warning
}

// newModel builds a model. earlier holds the applications of the previous model, and may be nil.
func newModel(set *rules.Set, teams []*team, members *fleet.MemberIndex, shortages fleet.Shortages, earlier map[fleet.Key]*fleet.Application) *model {
	m := &model{ruleSet: set, shortages: shortages, Problems: []string{}, ReadAt: time.Now()}
	withholdOrigin := originFilter()
	for _, t := range teams {
		m.Clients = append(m.Clients, t.clients...)
		m.History = append(m.History, t.history...)
		m.teams = append(m.teams, new(*t)) // a copy, because the reader updates t while pages render
		m.Skipped += t.skipped
		m.Cluster = cmp.Or(m.Cluster, t.overrides.Header.Name)
		m.Overrides = append(m.Overrides, t.overrideViews(shortages)...)
		if t.readAt.Before(m.ReadAt) {
			m.ReadAt = t.readAt
		}
		m.Ready = m.Ready || !t.readAt.IsZero()
		m.Loading = m.Loading || t.readAt.IsZero() && t.problem == nil
		if s := t.overrides.Suspension; s != nil {
			shown := suspension{*s, t.prefix, output.Command(t.prefix, "resume")}
			withholdOrigin(&shown.By, &shown.Reason)
			m.Suspensions = append(m.Suspensions, shown)
		}
		if t.loss != nil {
			m.Losses = append(m.Losses, t.loss)
		}
		switch {
		case t.lossExplainsProblem(): // the problem's banner would advise a setup, which makes clients drop their overrides
		case t.problem != nil:
			m.Banners = append(m.Banners, t.problem.forPrefix(t.prefix, len(teams) == 1))
			m.Outage = true
		case t.pastProblem != nil:
			m.Banners = append(m.Banners, t.pastProblem.forPrefix(t.prefix, len(teams) == 1))
		}
	}
	m.ReadAt = m.ReadAt.UTC()
	if len(teams) > 1 {
		slices.SortStableFunc(m.History, func(a, b historyRow) int { return b.At.Compare(a.At) })
		slices.SortStableFunc(m.Clients, func(a, b *fleet.Client) int { return strings.Compare(a.ClientID, b.ClientID) })
	}
	m.groupByApplication(earlier)
	m.ClientCount = len(m.Clients)
	m.States = fleet.CountStates(m.Clients)
	m.Failing = m.failureBanners()
	m.countViolations(set)
	m.Owners = ownerViews(m.Applications)
	m.buildSnapshot()
	if i := slices.IndexFunc(m.History, func(r historyRow) bool { return r.Key != "" }); i >= 0 {
		m.ChangedAt = m.History[i].At
	}
	m.Groups = members.Cover(m.Clients)
	for i := range m.Groups {
		m.Members += m.Groups[i].Members
		m.Reporting += m.Groups[i].Reporting
	}
	return m
}

func (m *model) groupByApplication(earlier map[fleet.Key]*fleet.Application) {
	m.known = slices.Clip(m.Clients)
	for _, t := range m.teams {
		m.known = append(m.known, t.stopped...)
	}
	m.directory = fleet.NewDirectory(m.known)
	m.Applications = m.directory.Applications(m.ruleSet, m.known, earlier)
	for _, a := range m.Applications {
		if a.IsStopped() {
			m.Stopped++
		}
	}
	m.ApplicationCount = len(m.Applications) - m.Stopped
}

func (m *model) teamOf(c *fleet.Client) *team {
	return m.teams[slices.IndexFunc(m.teams, func(t *team) bool { return t.prefix == c.Prefix })]
}

// buildSnapshot builds the snapshot and the index that are needed to compare the model with earlier days.
func (m *model) buildSnapshot() {
	m.complete = len(m.Clients) > 0 && !slices.ContainsFunc(m.teams, (*team).incomplete)
	m.snapshot = snapshot.New(m.ReadAt)
	m.byKey = make(map[fleet.Key]*fleet.Application)
	m.RecentChanges = sync.OnceValue(func() comparison { return m.changedSince(m.baseline("")) })
	for _, a := range m.Applications {
		m.byKey[a.Key()] = a
		for _, c := range a.Members {
			if !c.Stopped {
				m.snapshot.Add(a.Key(), &c.Report)
			}
		}
	}
}

// applicationsOf groups a subset of the model's clients by application.
func (m *model) applicationsOf(clients []*fleet.Client) []*fleet.Application {
	if len(clients) == len(m.known) {
		return m.Applications
	}
	return m.directory.Applications(m.ruleSet, clients, m.byKey)
}

// OverridesUnknown reports whether some team's overrides and their history have never been read.
func (m *model) OverridesUnknown() bool {
	return slices.ContainsFunc(m.teams, (*team).overridesUnknown)
}

// NeedsSetup reports whether a topic is missing. After a loss, "kcfg restore" must come first.
func (m *model) NeedsSetup() bool {
	return len(m.Losses) == 0 && slices.ContainsFunc(m.Banners, func(p *problem) bool { return p.lacksTopic })
}

// SetupCommands returns the command for each prefix that lacks a topic.
func (m *model) SetupCommands() (commands []string) {
	for _, p := range m.Banners {
		if p.lacksTopic {
			commands = append(commands, output.Command(p.prefix, "setup"))
		}
	}
	return commands
}

// LeastReportingGroups returns up to eight groups with the most members that do not report.
func (m *model) LeastReportingGroups() []fleet.ConsumerGroup {
	groups := slices.DeleteFunc(slices.Clone(m.Groups), func(g fleet.ConsumerGroup) bool { return g.Reporting == g.Members })
	slices.SortStableFunc(groups, mostUnreportedFirst)
	return groups[:min(8, len(groups))]
}

// ViolatedRules returns the violated rules of one severity, starting with the rule that the most applications
// violate.
func (m *model) ViolatedRules(severity string) []ruleView {
	violated := slices.DeleteFunc(slices.Clone(m.Rules), func(r ruleView) bool { return r.Applications == 0 || r.Severity != severity })
	slices.SortStableFunc(violated, func(a, b ruleView) int { return b.Applications - a.Applications })
	return violated
}

// countViolations counts the violations by rule. It also counts the silent clients.
func (m *model) countViolations(set *rules.Set) {
	index := make(map[string]int)
	for i := range set.Rules {
		r := &set.Rules[i]
		index[r.Name] = i
		m.Rules = append(m.Rules, ruleView{
			Name: r.Name, Severity: r.Severity, When: r.When, Require: r.Require, Why: r.Why, Source: r.Source, Fix: r.Fix, Keys: r.Keys,
		})
	}
	for _, c := range m.known {
		if c.Silent && !c.Closed {
			m.Silent++
		}
		for i, v := range c.Checked.Verdicts {
			if v == rules.Excused {
				m.Rules[i].Excused++
			}
		}
	}
	for _, a := range slices.SortedStableFunc(slices.Values(m.Applications), fleet.RunningFirst) { // the overview shows only the first violators
		if a.Masked != nil {
			m.Masked = append(m.Masked, a)
		}
		for i, check := range a.Checks {
			if check.Clients > 0 {
				m.Rules[i].Checked++
			}
		}
		for _, v := range a.Violations {
			r := &m.Rules[index[v.Rule]]
			r.Applications++
			r.Clients += v.Clients
			r.Violators = append(r.Violators, a)
		}
		switch a.Severity() {
		case "error":
			m.Errors++
		case "warning":
			m.Warnings++
		}
	}
}

// ownerViews returns the owners with errors or warnings, worst first.
func ownerViews(applications []*fleet.Application) (views []ownerView) {
	owners := make(map[string]ownerView)
	for _, a := range applications {
		for _, part := range a.ByOwner() {
			o := owners[part.Owner]
			o.Contact = cmp.Or(o.Contact, part.Contact)
			switch part.Severity() {
			case "error":
				o.Errors++
			case "warning":
				o.Warnings++
			}
			owners[part.Owner] = o
		}
	}
	for name, o := range owners {
		if o.Errors+o.Warnings > 0 {
			o.Name, o.Search = name, searchFor("owner", name)
			views = append(views, o)
		}
	}
	slices.SortFunc(views, func(a, b ownerView) int {
		return cmp.Or(b.Errors-a.Errors, b.Warnings-a.Warnings, strings.Compare(a.Name, b.Name))
	})
	return views
}
