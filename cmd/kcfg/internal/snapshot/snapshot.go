// Package snapshot records the clients of a cluster and finds what changed between two moments, for "kcfg
// drift --against" and "kcfg serve":
//
//	file.go      the clients at one moment, as "kcfg clients --output json" prints them
//	snapshot.go  the clients grouped by application, with identical clients stored once
//	compare.go   the differences between two snapshots, in which an application can have different names
//	daily.go     one snapshot per day, in memory and in a directory
package snapshot

import (
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Snapshot holds the clients of a cluster at one moment, grouped by application.
type Snapshot struct {
	Taken        time.Time
	cluster      string // empty if the snapshot has no clients
	applications map[fleet.Key][]variant
	identities   map[fleet.Key][]identity // by application
	byBase       map[fleet.Key][]identity // the same identities, by base key
}

// variant represents the clients of an application that have the same software, configuration and overrides.
// It keeps the report of the first such client.
type variant struct {
	pushconfig.Report
	clients int
}

func sameVariant(a, b *pushconfig.Report) bool {
	return a.Kind == b.Kind && a.Partial == b.Partial && a.Software == b.Software && a.Application == b.Application && slices.Equal(a.Configs, b.Configs) && slices.Equal(a.Overrides, b.Overrides)
}

// New returns a snapshot without clients.
func New(taken time.Time) *Snapshot {
	return &Snapshot{
		Taken:        taken,
		applications: make(map[fleet.Key][]variant),
		identities:   make(map[fleet.Key][]identity),
		byBase:       make(map[fleet.Key][]identity),
	}
}

// Add adds a client to an application.
func (s *Snapshot) Add(key fleet.Key, r *pushconfig.Report) {
	s.cluster = r.Cluster
	s.addIdentity(key, r)
	all := s.applications[key]
	// Search only the last few variants. If every client is different, a full search is slow and finds
	// nothing.
	for i := max(0, len(all)-8); i < len(all); i++ {
		if sameVariant(&all[i].Report, r) {
			all[i].clients++
			return
		}
	}
	s.applications[key] = append(all, variant{*r, 1})
}

// Applications groups the file's clients by application.
func (f *File) Applications() map[fleet.Key][]Client {
	return fleet.Group(f.Clients, func(c Client) fleet.Name { return fleet.NameOf(&c.Report) })
}

// Snapshot converts the file to a Snapshot.
func (f *File) Snapshot() *Snapshot {
	s := New(f.Taken)
	for key, clients := range f.Applications() {
		for i := range clients {
			s.Add(key, &clients[i].Report)
		}
	}
	return s
}

// identity distinguishes clients that have the same [fleet.BaseKey].
type identity struct {
	application, base fleet.Key
	statedName        string
	mainClass         string
}

// matches reports whether the identities agree in every field that both report.
func (id identity) matches(other identity) bool {
	agree := func(a, b string) bool { return a == b || a == "" || b == "" }
	return agree(id.statedName, other.statedName) && agree(id.mainClass, other.mainClass)
}

func (s *Snapshot) addIdentity(key fleet.Key, r *pushconfig.Report) {
	id := identity{key, fleet.BaseKey(r), r.ApplicationName, r.MainClass}
	if !slices.Contains(s.byBase[id.base], id) {
		s.identities[key] = append(s.identities[key], id)
		s.byBase[id.base] = append(s.byBase[id.base], id)
	}
}

// keysIn returns the keys that the clients of an application have in another snapshot.
func (s *Snapshot) keysIn(other *Snapshot, key fleet.Key) (keys []fleet.Key) {
	for _, id := range s.identities[key] {
		for _, candidate := range other.byBase[id.base] {
			if id.matches(candidate) {
				keys = append(keys, candidate.application)
			}
		}
	}
	return keys
}
