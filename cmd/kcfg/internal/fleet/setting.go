package fleet

import (
	"maps"
	"slices"
)

// Setting is one configuration key of an application, with its effective value.
type Setting struct {
	Key      string      `json:"key"`
	Value    string      `json:"value"` // the most common value
	Default  bool        `json:"default"`
	Override bool        `json:"override"`
	Others   []Count     `json:"others,omitempty"` // the values that other clients use
	Rules    []Violation `json:"-"`                // the violated rules that refer to the key
}

// Settings returns the effective configuration of a.Members, sorted by key. Values are counted over all,
// which holds every client of the application. The page for one client can therefore show what the
// application's other clients use.
func (a *Application) Settings(all []*Client) []Setting {
	rows := make(map[string]*Setting)
	values := make(map[string]map[string]int) // clients by key and value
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
			if row := rows[e.Key]; row == nil || values[e.Key][e.Value] > values[e.Key][row.Value] {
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
	for _, key := range slices.Sorted(maps.Keys(rows)) {
		s := rows[key]
		if !IsIdentifyingKey(key) {
			delete(values[key], s.Value)
			s.Others = sortedCounts(values[key])
		}
		out = append(out, *s)
	}
	return out
}

// Notable reports whether the value is not the default, violates a rule, or differs among clients.
func (s Setting) Notable() bool { return !s.Default || len(s.Rules)+len(s.Others) > 0 }
