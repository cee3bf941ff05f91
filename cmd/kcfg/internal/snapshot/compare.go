package snapshot

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// The states of an Application.
const (
	Changed = "changed"
	Added   = "new"
	Gone    = "gone"
)

// Library is the key of a Change for the name and version of a client's library.
const Library = "library"

// Application is one that is not as it was.
type Application struct {
	fleet.Key

	State   string   `json:"state"`
	Clients int      `json:"clients"` // now, or before it was gone
	Changes []Change `json:"changes"`
}

// Change is a value in force that more clients have than before.
type Change struct {
	Key     string `json:"key"`
	From    string `json:"from"` // empty if they did not tell the key
	To      string `json:"to"`
	Clients int    `json:"clients"` // that have it now
	// Release is the first one with the value among those that run, if that is a new one.
	Release string `json:"release,omitempty"`
	// Override is "began" if one makes the new value, else "ended" if one made the old value.
	Override string `json:"override,omitempty"`
}

// Since returns the applications that are not as they were, the changed ones first.
func (s *Snapshot) Since(before *Snapshot) []Application {
	out, both := []Application{}, maps.Clone(s.applications)
	maps.Copy(both, before.applications)
	families := make(map[fleet.Key]*family)
	for key := range both {
		if a := s.compare(key, before, families); a != nil {
			out = append(out, *a)
		}
	}
	order := []string{Changed, Added, Gone}
	slices.SortFunc(out, func(a, b Application) int {
		return cmp.Or(slices.Index(order, a.State)-slices.Index(order, b.State), cmp.Compare(a.Name, b.Name), cmp.Compare(a.User, b.User))
	})
	return out
}

// Application compares one, nil if it is as it was. More or fewer clients are no change.
func (s *Snapshot) Application(key fleet.Key, before *Snapshot) *Application {
	return s.compare(key, before, make(map[fleet.Key]*family))
}

func (s *Snapshot) compare(key fleet.Key, before *Snapshot, families map[fleet.Key]*family) *Application {
	was, is := before.applications[key], s.applications[key]
	a := &Application{Key: key, State: Changed, Changes: []Change{}}
	switch {
	case slices.EqualFunc(was, is, func(x, y variant) bool { return x.clients == y.clients && alike(&x.Report, &y.Report) }):
		return nil
	case was == nil && s.keysIn(before, key) == nil:
		a.State = Added
	case is == nil && before.keysIn(s, key) == nil:
		a.State, is = Gone, was
	default:
		a.Changes = s.familyOf(key, before, families).changesOf(is)
		if a.Changes == nil {
			return nil
		}
	}
	for i := range is {
		a.Clients += is[i].clients
	}
	return a
}

// use is how a value of a key is used.
type use struct {
	value         string
	before, now   int // clients
	own, override bool
	first         *variant // of those that have it now, the one that started first
}

// place is a key, with the kind of client where its meaning depends on that.
type place struct {
	name string
	kind pushconfig.Kind
}

// kinds returns those that an application has. A consumer becomes a producer too with its first record.
func kinds(all []variant) map[pushconfig.Kind]bool {
	out := make(map[pushconfig.Kind]bool)
	for i := range all {
		out[all[i].Kind] = true
	}
	return out
}

// uses returns the values of each key.
func uses(was, is []variant) map[place][]use {
	all := make(map[place][]use, 64)
	add := func(v *variant, now bool, name string, one use) {
		key := place{name: name}
		if name == "request.timeout.ms" {
			key.kind = v.Kind
		}
		i := slices.IndexFunc(all[key], func(u use) bool { return u.value == one.value })
		if i < 0 {
			i, all[key] = len(all[key]), append(all[key], one)
		}
		u := &all[key][i]
		if u.own, u.override = u.own || one.own, u.override || one.override; !now {
			u.before += v.clients
		} else if u.now += v.clients; u.first == nil || v.Since.Before(u.first.Since) {
			u.first = v
		}
	}
	for side, variants := range [][]variant{was, is} {
		for i := range variants {
			v := &variants[i]
			add(v, side == 1, Library, use{value: v.Software})
			for _, clean := range v.Configs {
				e := clean.Entry()
				one := use{value: rules.CanonicalValue(e.Key, e.Value), own: !e.IsDefault}
				for _, o := range v.Overrides {
					if o.Key == e.Key && o.InForce != o.Own {
						one.value, one.override = o.InForce, true
					}
				}
				if !fleet.IsName(e.Key) {
					add(v, side == 1, e.Key, one)
				}
			}
		}
	}
	return all
}

// countUnlisted returns the number of clients whose allow-list may hide a value of the key.
func countUnlisted(variants []variant, key place) (clients int) {
	if key.name == Library {
		return 0
	}
	keyKinds := cmp.Or(key.kind, pushconfig.KindsOf(key.name)) // 0 for an application's key
	for i := range variants {
		v := &variants[i]
		if !v.Partial || keyKinds != 0 && !v.Kind.Overlaps(keyKinds) {
			continue
		}
		if _, reported := v.Config(key.name); !reported {
			clients += v.clients
		}
	}
	return clients
}

func changes(was, is []variant) (out []Change) {
	sameKeys := maps.Equal(kinds(was), kinds(is))
	for key, values := range uses(was, is) {
		if countUnlisted(was, key) > 0 {
			continue // any current value may have been in use before
		}
		unlisted := countUnlisted(is, key)
		var from use // the value that lost the most clients
		for _, u := range values {
			if u.before > 0 && (from.before == 0 || cmp.Or(u.now-u.before-from.now+from.before, cmp.Compare(u.value, from.value)) < 0) {
				from = u
			}
		}
		if sameKeys && unlisted == 0 && from.own && !slices.ContainsFunc(values, func(u use) bool { return u.now > 0 }) {
			out = append(out, Change{Key: key.name, From: from.value, Clients: from.before})
		}
		for _, to := range values {
			scaled := to.before > 0 && from.now+unlisted >= from.before
			if to.now <= to.before || scaled || from.before == 0 && (!to.own || !sameKeys) { // the last is a key of a newer library or another kind
				continue
			}
			c := Change{Key: key.name, From: from.value, To: to.value, Clients: to.now}
			switch {
			case to.override:
				c.Override = "began"
			case from.override:
				c.Override = "ended"
			case !slices.ContainsFunc(was, func(v variant) bool { return v.Application == to.first.Application }):
				_, c.Release, _ = strings.Cut(to.first.Application, "@")
			}
			out = append(out, c)
		}
	}
	slices.SortFunc(out, func(a, b Change) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.To, b.To)) })
	return out
}
