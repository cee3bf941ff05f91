package fleet

import (
	"slices"
	"strings"
)

// Setting is a configuration of an application.
type Setting struct {
	Key      string      `json:"key"`
	Value    string      `json:"value"` // that most of its clients have
	Default  bool        `json:"default"`
	Override bool        `json:"override"`
	Others   []Count     `json:"others,omitempty"` // values of other clients
	Rules    []Violation `json:"-"`                // about the key
}

// Settings returns the configurations in force, in which the clients differ from all of their
// application.
func (a *Application) Settings(all []*Client) []Setting {
	rows, values := make(map[string]*Setting), make(map[string]map[string]int)
	for _, c := range all {
		for _, clean := range c.Effective {
			e := clean.Entry()
			if values[e.Key] == nil {
				values[e.Key] = make(map[string]int)
			}
			values[e.Key][e.Value]++
		}
	}
	for _, c := range a.Members {
		for _, clean := range c.Effective {
			e := clean.Entry()
			if was := rows[e.Key]; was == nil || values[e.Key][e.Value] > values[e.Key][was.Value] {
				rows[e.Key] = &Setting{Key: e.Key, Value: e.Value, Default: e.IsDefault, Override: c.SourceOf(e) == SourceOverride}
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
	out := make([]Setting, 0, len(rows))
	for key, s := range rows {
		for value, n := range values[key] {
			if value != s.Value && !IsName(key) {
				s.Others = append(s.Others, Count{value, n})
			}
		}
		slices.SortFunc(s.Others, mostFrequentFirst)
		out = append(out, *s)
	}
	slices.SortFunc(out, func(x, y Setting) int {
		return strings.Compare(x.Key, y.Key)
	})
	return out
}

// Notable reports whether there is more to say than that it is the default.
func (s Setting) Notable() bool { return !s.Default || len(s.Rules)+len(s.Others) > 0 }
