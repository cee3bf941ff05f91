package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
)

// application is the JSON form of a fleet.Application.
type application struct {
	Name     string `json:"application"`
	ClientID string `json:"clientId"` // of its first client
	User     string `json:"user"`
	Owner    string `json:"owner"` // as the rules say, else the user
	Contact  string `json:"contact"`
	// Withheld is the reason why ClientID is a placeholder.
	Withheld string `json:"withheld,omitempty"`

	model *fleet.Application
}

type applications []*application

func viewApplications(all []*fleet.Application) applications {
	var views applications
	for _, a := range all {
		first := a.Members[0]
		views = append(views, &application{
			Name: a.Name, ClientID: fleet.ClientName(&first.Report), User: a.User, Owner: cmp.Or(a.Owner, a.User),
			Contact: a.Contact, Withheld: first.Withheld.ClientID, model: a,
		})
	}
	return views
}

// finding is what a rule says about an application.
type finding struct {
	Rule     string `json:"rule"`
	Severity string `json:"severity"`
	Why      string `json:"why"`
	*application

	Change    []string `json:"change"`         // the lines to write, for each library
	Judged    int      `json:"judged"`         // clients
	Instances []string `json:"instances"`      // those that violate the rule
	Line      int      `json:"line,omitempty"` // of a file
	Overrides []string `json:"causedByOverrides,omitempty"`

	rule   *rules.Rule
	excuse *rules.Exception // of a client that would violate it too
}

// findings returns what the rules say, those with the worst severity first.
func (all applications) findings(set *rules.Set) (out []finding) {
	for _, severity := range []string{"error", "warning", "info"} {
		for i := range set.Rules {
			for _, a := range all {
				if f := a.finding(set, i); f.Severity == severity && f.Judged > 0 {
					out = append(out, f)
				}
			}
		}
	}
	return out
}

func (a *application) finding(set *rules.Set, i int) finding {
	v, _ := a.model.Check(set, i)
	f := finding{
		Rule: v.Rule, Severity: v.Severity, Why: v.Why, application: a, Change: v.Fixes,
		Judged: v.Checked, Instances: v.Instances, Overrides: v.Overrides, excuse: v.Excuse, rule: &set.Rules[i],
	}
	if v.InCode && len(v.Fixes) == 0 {
		f.Change = []string{v.Require}
	}
	for _, override := range v.Overrides {
		f.Change = append(f.Change, "remove the override "+override+" (the code is not the cause)")
	}
	return f
}

// nameCell returns the application's name, with the reason if the name is a placeholder.
func (a *application) nameCell() any {
	if a.Name != a.ClientID {
		return &a.Name
	}
	return placeholderCell(a.Name, a.Withheld)
}

// place returns the line of a file, as it stands before a text.
func (f *finding) place() string {
	if f.Line == 0 {
		return ""
	}
	return fmt.Sprintf("line %d: ", f.Line)
}

func (f *finding) owner() string {
	if f.Contact == "" {
		return f.Owner
	}
	return f.Owner + " (" + f.Contact + ")"
}

// judgement is what the rules say about clients.
type judgement struct {
	Applications int       `json:"applications"`
	Clients      int       `json:"clients"`
	Violations   []finding `json:"violations"`
	Excused      []string  `json:"excused"`         // which application, from which rule, until when and why
	Notes        []string  `json:"notes,omitempty"` // about a file
}

// judge prints a judgement. The error is a violationError if a rule with severity error is
// violated.
func (a *app) judge(all applications, found []finding, notes []string) error {
	j := judgement{Applications: len(all), Violations: []finding{}, Excused: []string{}, Notes: notes}
	for _, one := range all {
		j.Clients += one.model.Count
	}
	failing := make(map[*application]bool)
	for _, f := range found {
		if f.excuse != nil {
			j.Excused = append(j.Excused, f.Name+": "+f.Rule+" is "+f.excuse.String())
		}
		if len(f.Instances) > 0 {
			j.Violations = append(j.Violations, f)
			if f.Severity == "error" {
				failing[f.application] = true
			}
		}
	}
	var err error
	if a.print.Format == junit {
		err = printJUnit(a.print.Out, found, notes)
	} else {
		err = a.print.Print(j, j.table)
	}
	if err == nil && len(failing) > 0 {
		err = violationError(len(failing))
	}
	return err
}

func (j *judgement) table(t *output.Table) {
	applications, clients := make(map[*application]bool), make(map[string]bool)
	rows := 0 // of the rule
	for i, f := range j.Violations {
		if i == 0 || j.Violations[i-1].Rule != f.Rule {
			rows = 0
			t.Line("%s: %s", f.Severity, f.Rule)
			t.Line("%s", f.Why)
			t.Header("APPLICATION", "OWNER", "CLIENTS", "CHANGE")
		}
		if rows++; rows <= mostRows {
			t.Row(f.nameCell(), f.owner(), fmt.Sprintf("%d of %d", len(f.Instances), f.Judged), output.Long(f.place()+strings.Join(f.Change, ", ")))
		}
		if i == len(j.Violations)-1 || j.Violations[i+1].Rule != f.Rule {
			moreRows(t, rows)
			t.Line("")
		}
		applications[f.application] = true
		for _, instance := range f.Instances {
			clients[instance] = true
		}
	}
	for _, lines := range [][]string{j.Excused, j.Notes} {
		for _, line := range lines[:min(mostRows, len(lines))] {
			t.Line("%s", line)
		}
		moreRows(t, len(lines))
	}
	t.Line("%d of %d applications (%d of %d clients) violate a rule.", len(applications), j.Applications, len(clients), j.Clients)
}

// mostRows is where a table cuts a list.
const mostRows = 25

func moreRows(t *output.Table, all int) {
	if all > mostRows {
		t.Line("and %d more; use --output json to list all", all-mostRows)
	}
}
