package snapshot

import (
	"slices"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// identity distinguishes clients that have the same [fleet.BaseKey].
type identity struct {
	application fleet.Key
	statedName  string
	mainClass   string
}

// matches reports whether the identities agree in every field that both report.
func (id identity) matches(other identity) bool {
	agree := func(a, b string) bool { return a == b || a == "" || b == "" }
	return agree(id.statedName, other.statedName) && agree(id.mainClass, other.mainClass)
}

func (s *Snapshot) addIdentity(key fleet.Key, r *pushconfig.Report) {
	base := fleet.BaseKey(r)
	id := identity{key, r.ApplicationName, r.MainClass}
	if !slices.Contains(s.identities[base], id) {
		s.identities[base] = append(s.identities[base], id)
		s.bases[key] = append(s.bases[key], base)
	}
}

// keysIn returns the keys that the clients of an application have in another snapshot.
func (s *Snapshot) keysIn(other *Snapshot, key fleet.Key) (keys []fleet.Key) {
	for _, base := range s.bases[key] {
		for _, id := range s.identities[base] {
			if id.application != key {
				continue
			}
			for _, candidate := range other.identities[base] {
				if id.matches(candidate) {
					keys = append(keys, candidate.application)
				}
			}
		}
	}
	return keys
}

// family is a set of applications that were renamed, split or merged between two snapshots. The set is
// compared as a whole: after a split, each part would differ from the original application although no client
// changed.
type family struct {
	size    int // the number of applications
	changes []Change
}

// familyOf returns the family of an application, and caches it for every member.
func (s *Snapshot) familyOf(key fleet.Key, before *Snapshot, cache map[fleet.Key]*family) *family {
	if f := cache[key]; f != nil {
		return f
	}
	f := new(family)
	var old, current []variant
	for queue := []fleet.Key{key}; len(queue) > 0; queue = queue[1:] {
		member := queue[0]
		if cache[member] != nil {
			continue
		}
		cache[member] = f
		f.size++
		old = append(old, before.applications[member]...)
		current = append(current, s.applications[member]...)
		queue = append(queue, s.keysIn(before, member)...)
		queue = append(queue, before.keysIn(s, member)...)
	}
	if old != nil && current != nil {
		f.changes = findChanges(old, current)
	}
	return f
}

// changesOf returns the changes that affect the member with the given current clients.
func (f *family) changesOf(current []variant) (out []Change) {
	if f.size == 1 || f.changes == nil {
		return f.changes
	}
	values := valueUses(nil, current)
	for _, change := range f.changes {
		if change.To != "" {
			change.Clients = countUses(values, change.Key, change.To)
		}
		if change.Clients > 0 && len(current) > 0 {
			out = append(out, change)
		}
	}
	return out
}

func countUses(values map[configKey][]valueUse, key, value string) (clients int) {
	for k, all := range values {
		for _, u := range all {
			if k.name == key && u.value == value {
				clients += u.now
			}
		}
	}
	return clients
}
