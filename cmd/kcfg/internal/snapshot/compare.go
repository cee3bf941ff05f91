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

// Application is an application that is new, gone or changed since an earlier snapshot.
type Application struct {
	fleet.Key

	State   string   `json:"state"`
	Clients int      `json:"clients"` // the current number, or the earlier number if State is Gone
	Changes []Change `json:"changes"`
}

// Change is an effective value that more clients use than before, or a key that is no longer reported.
type Change struct {
	Key     string `json:"key"`
	From    string `json:"from"`    // empty if the clients did not report the key
	To      string `json:"to"`      // empty if the clients no longer report the key
	Clients int    `json:"clients"` // clients that use To, or that used From if To is empty
	// Release is the application version that introduced the new value: the version of the variant that
	// started first among those that use the value. It is set only if the earlier snapshot has no client of
	// that version and no override explains the change.
	Release string `json:"release,omitempty"`
	// Override is "began" if an override sets the new value, or else "ended" if an override set the old
	// value.
	Override string `json:"override,omitempty"`
}

// Since returns the applications that differ from an earlier snapshot: changed, then new, then gone.
func (s *Snapshot) Since(before *Snapshot) []Application {
	out := []Application{}
	allApplications := maps.Clone(s.applications)
	maps.Copy(allApplications, before.applications)
	families := make(map[fleet.Key]*family)
	for key := range allApplications {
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

// Application compares one application with an earlier snapshot, and returns nil if it is unchanged. A
// different number of clients does not count as a change.
func (s *Snapshot) Application(key fleet.Key, before *Snapshot) *Application {
	return s.compare(key, before, make(map[fleet.Key]*family))
}

func (s *Snapshot) compare(key fleet.Key, before *Snapshot, families map[fleet.Key]*family) *Application {
	old, current := before.applications[key], s.applications[key]
	a := &Application{Key: key, State: Changed, Changes: []Change{}}
	switch {
	case slices.EqualFunc(old, current, func(x, y variant) bool { return x.clients == y.clients && sameVariant(&x.Report, &y.Report) }):
		return nil
	case old == nil && s.keysIn(before, key) == nil:
		a.State = Added
	case current == nil && before.keysIn(s, key) == nil:
		a.State = Gone
		current = old // count the earlier clients instead
	default:
		a.Changes = s.familyOf(key, before, families).changesOf(current)
		if a.Changes == nil {
			return nil
		}
	}
	for i := range current {
		a.Clients += current[i].clients
	}
	return a
}

// valueUse counts the clients that use one value of a key in the two snapshots.
type valueUse struct {
	value        string
	before, now  int      // the number of clients in each snapshot
	nonDefault   bool     // the key is not at its default in some client
	override     bool     // an override sets the value in some client
	firstStarted *variant // the variant that started first, among those that use the value now
}

// configKey is a configuration key. The kind is set only if the key's meaning depends on the kind of client.
type configKey struct {
	name string
	kind pushconfig.Kind
}

// clientKinds returns the kinds of the variants. A kind can change without a new configuration: a consumer
// also becomes a producer when it produces its first record.
func clientKinds(all []variant) map[pushconfig.Kind]bool {
	out := make(map[pushconfig.Kind]bool)
	for i := range all {
		out[all[i].Kind] = true
	}
	return out
}

// valueUses returns the effective values of each key in the old and the new variants.
func valueUses(old, current []variant) map[configKey][]valueUse {
	all := make(map[configKey][]valueUse, 64)
	add := func(v *variant, isCurrent bool, name string, added valueUse) {
		key := configKey{name: name}
		// Until a consumer produces, it reports its configured acks, which is no sign that an override has ended.
		if name == "request.timeout.ms" || name == "acks" && !v.Kind.Has(pushconfig.Producer) {
			key.kind = v.Kind
		}
		i := slices.IndexFunc(all[key], func(u valueUse) bool { return u.value == added.value })
		if i < 0 {
			i = len(all[key])
			all[key] = append(all[key], added)
		}
		u := &all[key][i]
		u.nonDefault = u.nonDefault || added.nonDefault
		u.override = u.override || added.override
		if !isCurrent {
			u.before += v.clients
			return
		}
		u.now += v.clients
		if u.firstStarted == nil || v.Since.Before(u.firstStarted.Since) {
			u.firstStarted = v
		}
	}
	for side, variants := range [][]variant{old, current} { // side 1 is current
		for i := range variants {
			v := &variants[i]
			add(v, side == 1, Library, valueUse{value: v.Software})
			for _, clean := range v.Configs {
				e := clean.Entry()
				added := valueUse{value: rules.CanonicalValue(e.Key, e.Value), nonDefault: !e.IsDefault}
				for _, o := range v.Overrides {
					if o.Key == e.Key && o.InForce != o.Own {
						added.value = o.InForce
						added.override = true
					}
				}
				if !fleet.IsIdentifyingKey(e.Key) {
					add(v, side == 1, e.Key, added)
				}
			}
		}
	}
	return all
}

// countUnlisted returns the number of clients whose allow-list may hide a value of the key.
func countUnlisted(variants []variant, key configKey) (clients int) {
	if key.name == Library {
		return 0
	}
	keyKinds := cmp.Or(key.kind, pushconfig.KindsOf(key.name)) // 0 for a key that the application defines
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

// findChanges returns the values that gained clients at the expense of another value, and the non-default
// values whose key is no longer reported.
func findChanges(old, current []variant) (out []Change) {
	sameKinds := maps.Equal(clientKinds(old), clientKinds(current))
	for key, values := range valueUses(old, current) {
		if countUnlisted(old, key) > 0 {
			continue // any current value may have been in use before
		}
		unlistedClients := countUnlisted(current, key)
		// from is the earlier value that lost the most clients, which is the lowest now-before. The value
		// that sorts first wins a tie.
		var from valueUse
		for _, u := range values {
			if u.before > 0 && (from.before == 0 || cmp.Or(u.now-u.before-from.now+from.before, cmp.Compare(u.value, from.value)) < 0) {
				from = u
			}
		}
		if sameKinds && unlistedClients == 0 && from.nonDefault && !slices.ContainsFunc(values, func(u valueUse) bool { return u.now > 0 }) {
			out = append(out, Change{Key: key.name, From: from.value, Clients: from.before})
		}
		for _, to := range values {
			// If the old value lost no clients, a value that was already in use has only been scaled up.
			onlyScaledUp := to.before > 0 && from.now+unlistedClients >= from.before
			// A key that was not reported before is ignored if it has its default value, as after a library
			// upgrade, or if the kinds of clients changed.
			if to.now <= to.before || onlyScaledUp || from.before == 0 && (!to.nonDefault || !sameKinds) {
				continue
			}
			c := Change{Key: key.name, From: from.value, To: to.value, Clients: to.now}
			switch {
			case to.override:
				c.Override = "began"
			case from.override:
				c.Override = "ended"
			case !slices.ContainsFunc(old, func(v variant) bool { return v.Application == to.firstStarted.Application }):
				_, c.Release, _ = strings.Cut(to.firstStarted.Application, "@")
			}
			out = append(out, c)
		}
	}
	slices.SortFunc(out, func(a, b Change) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.To, b.To)) })
	return out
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
