package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/clientfile"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
)

// application has the clients with one client id and user.
type application struct {
	ClientID string `json:"clientId"`
	User     string `json:"user"`
	Owner    string `json:"owner"` // as the rules say, else the user
	Contact  string `json:"contact"`
	// Withheld is the reason why ClientID is a placeholder.
	Withheld string `json:"withheld,omitempty"`

	clients []judged
}

type judged struct {
	instance string
	withheld string // the reason, if the client ID was withheld
	*rules.Client
	file *clientfile.Client // nil for one that reports
}

type applications []*application

func (all *applications) add(clientID, user string, c judged) {
	i := slices.IndexFunc(*all, func(a *application) bool { return a.ClientID == clientID && a.User == user })
	if i < 0 {
		i = len(*all)
		a := &application{ClientID: clientID, User: user, Owner: user, Withheld: c.withheld}
		if c.Owner != nil {
			a.Owner, a.Contact = c.Owner.Name, c.Owner.Contact
		}
		*all = append(*all, a)
	}
	(*all)[i].clients = append((*all)[i].clients, c)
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

	excuse *rules.Exception // of a client that would violate it too
}

// findings returns what the rules say, those with the worst severity first.
func (all applications) findings(set *rules.Set) (out []finding) {
	for _, severity := range []string{"error", "warning", "info"} {
		for i := range set.Rules {
			for _, a := range all {
				if f := a.finding(&set.Rules[i], i); f.Severity == severity && f.Judged > 0 {
					out = append(out, f)
				}
			}
		}
	}
	return out
}

func (a *application) finding(r *rules.Rule, i int) finding {
	f := finding{Rule: r.Name, Severity: r.Severity, Why: r.Why, application: a}
	for _, c := range a.clients {
		if c.Verdicts[i] != rules.NoVerdict {
			f.Judged++
		}
		if e := slices.IndexFunc(c.Excuses, func(e *rules.Exception) bool { return e.Rule == r.Name }); e >= 0 && c.Verdicts[i] == rules.Excused {
			f.excuse = c.Excuses[e]
		}
		if c.Verdicts[i] != rules.Violated {
			continue
		}
		if f.Instances = append(f.Instances, c.instance); c.file != nil {
			f.Line = c.file.Line(r)
		}
		if line := cmp.Or(r.FixFor(c.Client), r.Require); !slices.Contains(f.Change, line) {
			f.Change = append(f.Change, line)
		}
	}
	return f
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
		j.Clients += len(one.clients)
	}
	failing := make(map[*application]bool)
	for _, f := range found {
		if f.excuse != nil {
			j.Excused = append(j.Excused, f.ClientID+": "+f.Rule+" is "+f.excuse.String())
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
			t.Header("CLIENT-ID", "OWNER", "CLIENTS", "CHANGE")
		}
		if rows++; rows <= mostRows {
			t.Row(placeholderCell(f.ClientID, f.Withheld), f.owner(), fmt.Sprintf("%d of %d", len(f.Instances), f.Judged), output.Long(f.place()+strings.Join(f.Change, ", ")))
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
		t.Line("and %d more: --output json has all", all-mostRows)
	}
}
