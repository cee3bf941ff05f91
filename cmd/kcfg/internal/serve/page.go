package serve

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// view returns what a page shows, which is also its JSON.
type view func(*model, *http.Request) (any, error)

// notFoundError says why there is no such page.
type notFoundError string

func (e notFoundError) Error() string { return string(e) }

const errGone = notFoundError("no matching client was found; it may have closed, or its report may have expired")

func overview(f *model, _ *http.Request) (any, error) { return f, nil }

// search returns the clients that a request selects.
func (f *model) search(r *http.Request) ([]*fleet.Client, error) {
	q := strings.TrimSpace(r.FormValue("q"))
	if q == "" {
		return f.Clients, nil
	}
	if len(q) > maxQuery {
		return nil, fmt.Errorf("the search is too long; use at most %d bytes", maxQuery)
	}
	s, err := rules.ParseSearch(q)
	if err != nil {
		return nil, err
	}
	var found []*fleet.Client
	for _, c := range f.Clients {
		if s.Selects(c.Checked) {
			found = append(found, c)
		}
	}
	return found, nil
}

// part is a page of a longer list.
type part[T any] struct {
	Rows  []T `json:"rows"`
	From  int `json:"from"` // from 1
	Total int `json:"total"`
	Size  int `json:"size"`

	Clients int `json:"clients,omitempty"` // in all rows
}

// partOf returns the rows that a request asks for: 50 from the one that it names, or as many as it
// says.
func partOf[T any](r *http.Request, all []T) part[T] {
	number := func(name string, otherwise, most int) int {
		n, err := strconv.Atoi(r.FormValue(name))
		if err != nil || n < 1 {
			n = otherwise
		}
		return min(n, most)
	}
	p := part[T]{Total: len(all), Size: number("size", 50, 1000), From: number("from", 1, max(1, len(all)))}
	p.Rows = all[p.From-1 : min(len(all), p.From-1+p.Size)]
	if len(all) == 0 {
		p.Rows = []T{}
	}
	return p
}

// To is the number of the last row.
func (p part[T]) To() int { return p.From - 1 + len(p.Rows) }

// Before is where the part before this one begins, 0 if this is the first.
func (p part[T]) Before() int {
	if p.From == 1 {
		return 0
	}
	return max(1, p.From-p.Size)
}

// After is where the next part begins, 0 if this is the last.
func (p part[T]) After() int {
	if p.To() >= p.Total {
		return 0
	}
	return p.To() + 1
}

// list returns the view of a list of the fleet.
func list[T any](of func(*model) []T) view {
	return func(f *model, r *http.Request) (any, error) { return partOf(r, of(f)), nil }
}

func clients(f *model, r *http.Request) (any, error) {
	found, err := f.search(r)
	return partOf(r, found), err
}

func applications(f *model, r *http.Request) (any, error) {
	found, err := f.search(r)
	all := slices.Clone(f.applications(found))
	slices.SortStableFunc(all, func(a, b *fleet.Application) int {
		switch r.FormValue("sort") {
		case "name":
			return 0
		case "clients":
			return b.Count - a.Count
		case "owner":
			return strings.Compare(a.Owner, b.Owner)
		}
		return cmp.Or(fleet.Rank(a.Severity())-fleet.Rank(b.Severity()), len(b.Masked)-len(a.Masked), len(b.Violations)-len(a.Violations))
	})
	p := partOf(r, all)
	p.Clients = len(found)
	return p, err
}

// detail is an application, or one of its clients.
type detail struct {
	*fleet.Application

	Configs []fleet.Setting `json:"configs"`
	Clients []*fleet.Client `json:"instances"`
	Days    []dayOfChanges  `json:"changes,omitempty"`
	One     *fleet.Client   `json:"-"`

	teams []*team
}

func (d detail) teamOf(c *fleet.Client) *team {
	return d.teams[slices.IndexFunc(d.teams, func(t *team) bool { return t.prefix == c.Prefix })]
}

// UserNote explains why overrides do not reach the application, if its user is unknown.
func (d detail) UserNote() string {
	if slices.ContainsFunc(d.Clients, (*fleet.Client).LacksUser) {
		return fleet.UnknownUser
	}
	return ""
}

// Differences returns what a client has that most of the application have not.
func (d detail) Differences(c *fleet.Client) (all []fleet.Setting) {
	for _, clean := range c.Effective {
		e := clean.Entry()
		i, _ := slices.BinarySearchFunc(d.Configs, e.Key, func(s fleet.Setting, key string) int { return strings.Compare(s.Key, key) })
		if len(d.Configs[i].Others) > 0 && d.Configs[i].Value != e.Value {
			all = append(all, fleet.Setting{Key: e.Key, Value: e.Value})
		}
	}
	return all
}

// overrideRow is the state of an override at some clients of an application.
type overrideRow struct {
	pushconfig.Override

	Command string // that works instead
	Clients int
	InTrial bool
}

// OverrideRows returns the overrides, and counts the clients for which all is equal.
func (d detail) OverrideRows() []overrideRow {
	var rows []overrideRow
	for _, c := range d.Clients {
		for k, o := range c.Overrides {
			inTrial := c.Keys[k].InTrial
			i := slices.IndexFunc(rows, func(r overrideRow) bool { return r.Override == o && r.InTrial == inTrial })
			if i < 0 {
				i = len(rows)
				rows = append(rows, overrideRow{o, d.teamOf(c).instead(c, o, false), 0, inTrial})
			}
			rows[i].Clients++
		}
	}
	return rows
}

// oneApplication returns the application with a name or client id, and a user if the request names
// one; or one client by its instance.
func oneApplication(f *model, r *http.Request) (any, error) {
	instance, id, user := r.FormValue("instance"), r.FormValue("id"), r.FormValue("user")
	for _, a := range f.Applications {
		named := a.Name == id || slices.ContainsFunc(a.Members, func(c *fleet.Client) bool { return c.HasClientID(id) })
		if instance == "" && named && (a.User == user || !r.Form.Has("user")) {
			return detail{teams: f.teams, Application: a, Configs: a.Settings(a.Members), Clients: a.Members, Days: f.daysOf(a.Key())}, nil
		}
		for _, c := range a.Members {
			if instance != "" && c.Instance == instance {
				one := []*fleet.Client{c}
				alone := f.directory.Applications(f.set, one)[0]
				return detail{teams: f.teams, Application: alone, Configs: alone.Settings(a.Members), Clients: one, One: c}, nil
			}
		}
	}
	return nil, errGone
}
