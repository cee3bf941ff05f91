package serve

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/grouping"
)

// setting is a configuration of an application.
type setting struct {
	Key      string      `json:"key"`
	Value    string      `json:"value"` // that most of its clients have
	Default  bool        `json:"default"`
	Override bool        `json:"override"`
	Others   []count     `json:"others,omitempty"` // values of other clients
	Rules    []violation `json:"-"`                // about the key
}

type count struct {
	Value   string `json:"value"`
	Clients int    `json:"clients"`
}

// settings returns the configurations in force, in which the clients differ from all of their
// application.
func (a *application) settings(all []*fleet.Client) []setting {
	rows, values := make(map[string]*setting), make(map[string]map[string]int)
	for _, c := range all {
		for _, clean := range c.Effective {
			e := clean.Entry()
			if values[e.Key] == nil {
				values[e.Key] = make(map[string]int)
			}
			values[e.Key][e.Value]++
		}
	}
	for _, c := range a.clients {
		for _, clean := range c.Effective {
			e := clean.Entry()
			if was := rows[e.Key]; was == nil || values[e.Key][e.Value] > values[e.Key][was.Value] {
				rows[e.Key] = &setting{Key: e.Key, Value: e.Value, Default: e.IsDefault, Override: c.SourceOf(e) == fleet.SourceOverride}
			}
		}
	}
	for _, v := range a.Violations {
		for _, key := range v.keys {
			if rows[key] != nil {
				rows[key].Rules = append(rows[key].Rules, v)
			}
		}
	}
	out := make([]setting, 0, len(rows))
	for key, s := range rows {
		for value, n := range values[key] {
			if value != s.Value && !grouping.IsName(key) {
				s.Others = append(s.Others, count{value, n})
			}
		}
		slices.SortFunc(s.Others, func(x, y count) int { return cmp.Or(y.Clients-x.Clients, strings.Compare(x.Value, y.Value)) })
		out = append(out, *s)
	}
	slices.SortFunc(out, func(x, y setting) int {
		return strings.Compare(x.Key, y.Key)
	})
	return out
}

// Notable reports whether there is more to say than that it is the default.
func (s setting) Notable() bool { return !s.Default || len(s.Rules)+len(s.Others) > 0 }
