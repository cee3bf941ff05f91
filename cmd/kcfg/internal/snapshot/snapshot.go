// Package snapshot says what changed in a fleet, for kcfg drift --against and kcfg serve:
//
//	file.go      the clients at one moment, as kcfg clients --output json prints them
//	snapshot.go  the same by application, with clients that are alike counted once
//	compare.go   the differences between two of these
//	renamed.go   applications whose name differs between two snapshots
//	days.go      one snapshot a day, in memory and in a directory
package snapshot

import (
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Snapshot is a fleet at one moment.
type Snapshot struct {
	Taken        time.Time
	cluster      string // empty without a client
	applications map[fleet.Key][]variant
	identities   map[fleet.Key][]identity  // by base key
	bases        map[fleet.Key][]fleet.Key // the base keys of each application
}

// variant stands for the clients of an application that are alike.
type variant struct {
	pushconfig.Report
	clients int
}

func alike(a, b *pushconfig.Report) bool {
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
func (s *Snapshot) Add(to fleet.Key, r *pushconfig.Report) {
	s.cluster = r.Cluster
	s.addIdentity(to, r)
	all := s.applications[to]
	for i := max(0, len(all)-8); i < len(all); i++ { // where each client is different, a longer search is in vain
		if alike(&all[i].Report, r) {
			all[i].clients++
			return
		}
	}
	s.applications[to] = append(all, variant{*r, 1})
}

// Applications groups the clients of the file.
func (f *File) Applications() map[fleet.Key][]Client {
	return fleet.Group(f.Clients, func(c Client) fleet.Name { return fleet.NameOf(&c.Report) })
}

// Snapshot returns that of the file.
func (f *File) Snapshot() *Snapshot {
	s := New(f.Taken)
	for key, clients := range f.Applications() {
		for i := range clients {
			s.Add(key, &clients[i].Report)
		}
	}
	return s
}
