package serve

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/sensitive"
)

// keyView is a configuration key with the values that the fleet has.
type keyView struct {
	Key          string       `json:"key"`
	Applications int          `json:"applications"`
	Clients      int          `json:"clients"`
	Own          int          `json:"own"` // applications that set it
	Values       []*valueView `json:"values"`
	Rules        []ruleView   `json:"-"` // about the key

	last, lastOwn *fleet.Application
}

type valueView struct {
	Value        string               `json:"value"`
	Applications int                  `json:"applications"`
	Clients      int                  `json:"clients"`
	Defaults     int                  `json:"defaults"` // clients whose library has it by default
	Some         []*fleet.Application `json:"-"`

	last *fleet.Application
}

func keys(f *model, r *http.Request) (any, error) {
	found, err := f.search(r)
	all := slices.DeleteFunc(f.keysOf(found, ""), func(k *keyView) bool { return fleet.IsName(k.Key) })
	slices.SortStableFunc(all, func(a, b *keyView) int { return b.Own - a.Own })
	return all, err
}

func oneKey(f *model, r *http.Request) (any, error) {
	found, err := f.search(r)
	k := &keyView{Key: r.FormValue("key")}
	if all := f.keysOf(found, k.Key); len(all) == 1 {
		k = all[0]
	}
	for i := range f.Rules {
		if slices.Contains(f.Rules[i].Keys, k.Key) {
			k.Rules = append(k.Rules, f.Rules[i])
		}
	}
	return k, err
}

// keysOf returns the keys that clients have, or only one, sorted.
func (f *model) keysOf(clients []*fleet.Client, only string) []*keyView {
	type slot struct {
		key      *keyView
		value    *valueView
		byItself bool // it is the default
	}
	slots := make(map[sensitive.Clean]slot) // most clients have the same: their texts are read once
	all, values := make(map[string]*keyView), make(map[[2]string]*valueView)
	place := func(clean sensitive.Clean) slot {
		e := clean.Entry()
		if only != "" && e.Key != only {
			return slot{}
		}
		k, v := all[e.Key], values[[2]string{e.Key, e.Value}]
		if k == nil {
			k = &keyView{Key: e.Key}
			all[e.Key] = k
		}
		if v == nil {
			v = &valueView{Value: e.Value}
			values[[2]string{e.Key, e.Value}], k.Values = v, append(k.Values, v)
		}
		return slot{k, v, e.IsDefault}
	}
	for _, a := range f.applications(clients) {
		for _, c := range a.Members {
			for _, clean := range c.Effective {
				s, ok := slots[clean]
				if !ok {
					s = place(clean)
					slots[clean] = s
				}
				if s.key != nil {
					s.key.add(s.value, a, s.byItself)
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

// add counts a client of an application that has a value.
func (k *keyView) add(v *valueView, a *fleet.Application, byItself bool) {
	k.Clients++
	v.Clients++
	if k.last != a {
		k.last = a
		k.Applications++
	}
	if v.last != a {
		v.last = a
		if v.Applications++; len(v.Some) < 3 {
			v.Some = append(v.Some, a)
		}
	}
	if byItself {
		v.Defaults++
	} else if k.lastOwn != a {
		k.lastOwn = a
		k.Own++
	}
}
