package serve

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/sensitive"
)

// keyView is a configuration key with the effective values that clients use.
type keyView struct {
	Key          string       `json:"key"`
	Applications int          `json:"applications"`
	Clients      int          `json:"clients"`
	NonDefault   int          `json:"own"` // applications that use a non-default value
	Values       []*valueView `json:"values"`
	Rules        []ruleView   `json:"-"` // the rules that refer to the key

	// The applications that Applications and NonDefault counted last. Clients are added one application at a
	// time, so this is enough to count each application once.
	lastCounted, lastNonDefault *fleet.Application
}

// valueView counts the applications and clients that use one value of a key.
type valueView struct {
	Value        string               `json:"value"`
	Applications int                  `json:"applications"`
	Clients      int                  `json:"clients"`
	Defaults     int                  `json:"defaults"` // clients for which the value is the library's default
	Examples     []*fleet.Application `json:"-"`        // up to three applications that use the value

	lastCounted *fleet.Application // the application that Applications counted last
}

func keysPage(m *model, r *http.Request) (any, error) {
	found, err := m.search(r)
	all := slices.DeleteFunc(m.keyViews(found, ""), func(k *keyView) bool { return fleet.IsIdentifyingKey(k.Key) })
	slices.SortStableFunc(all, func(a, b *keyView) int { return b.NonDefault - a.NonDefault })
	return all, err
}

func keyPage(m *model, r *http.Request) (any, error) {
	found, err := m.search(r)
	k := &keyView{Key: r.FormValue("key")}
	if all := m.keyViews(found, k.Key); len(all) == 1 {
		k = all[0]
	}
	for i := range m.Rules {
		if slices.Contains(m.Rules[i].Keys, k.Key) {
			k.Rules = append(k.Rules, m.Rules[i])
		}
	}
	return k, err
}

// keyViews returns the keys that the clients report, sorted by name. If onlyKey is not empty, other keys are
// left out.
func (m *model) keyViews(clients []*fleet.Client, onlyKey string) []*keyView {
	type slot struct {
		key       *keyView
		value     *valueView
		isDefault bool
	}
	// Most clients share the same entries, so the views of each distinct entry are looked up only once.
	slots := make(map[sensitive.Clean]slot)
	all := make(map[string]*keyView)
	values := make(map[[2]string]*valueView) // by key and value
	newSlot := func(clean sensitive.Clean) slot {
		e := clean.Entry()
		if onlyKey != "" && e.Key != onlyKey {
			return slot{}
		}
		k := all[e.Key]
		if k == nil {
			k = &keyView{Key: e.Key}
			all[e.Key] = k
		}
		v := values[[2]string{e.Key, e.Value}]
		if v == nil {
			v = &valueView{Value: e.Value}
			values[[2]string{e.Key, e.Value}] = v
			k.Values = append(k.Values, v)
		}
		return slot{k, v, e.IsDefault}
	}
	for _, a := range m.applicationsOf(clients) {
		for _, c := range a.Members {
			for _, clean := range c.Effective {
				s, ok := slots[clean]
				if !ok {
					s = newSlot(clean)
					slots[clean] = s
				}
				if s.key != nil {
					s.key.add(s.value, a, s.isDefault)
				}
			}
		}
	}
	out := make([]*keyView, 0, len(all))
	for _, k := range all {
		slices.SortFunc(k.Values, func(a, b *valueView) int {
			return cmp.Or(b.Applications-a.Applications, b.Clients-a.Clients, strings.Compare(a.Value, b.Value))
		})
		out = append(out, k)
	}
	slices.SortFunc(out, func(a, b *keyView) int { return strings.Compare(a.Key, b.Key) })
	return out
}

// add counts one client of application a that uses the value v.
func (k *keyView) add(v *valueView, a *fleet.Application, isDefault bool) {
	k.Clients++
	v.Clients++
	if k.lastCounted != a {
		k.lastCounted = a
		k.Applications++
	}
	if v.lastCounted != a {
		v.lastCounted = a
		v.Applications++
		if len(v.Examples) < 3 {
			v.Examples = append(v.Examples, a)
		}
	}
	if isDefault {
		v.Defaults++
	} else if k.lastNonDefault != a {
		k.lastNonDefault = a
		k.NonDefault++
	}
}
