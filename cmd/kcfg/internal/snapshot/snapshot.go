// Package snapshot records the clients of a cluster and finds what changed between two moments, for "kcfg
// drift --against" and "kcfg serve":
//
//	file.go      the clients at one moment, as "kcfg clients --output json" prints them
//	snapshot.go  the clients grouped by application, with identical clients stored once
//	compare.go   the differences between two snapshots
//	renamed.go   applications whose name differs between two snapshots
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
	identities   map[fleet.Key][]identity  // by base key
	bases        map[fleet.Key][]fleet.Key // the base keys of each application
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
		bases:        make(map[fleet.Key][]fleet.Key),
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
