package fleet

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Census decides which reports count, for every command and page. It changes reports.Clients.
//
// clients has the clients that have not closed, and those that closed while a value was failing that is still stored.
// stopped has the reports that stand for the stopped applications, sorted by client ID.
//
// isComplete says that all reports were read. readStart and now are as in [SilenceReplaced].
func Census(reports admin.Reports, stored admin.Overrides, isComplete bool, readStart, now time.Time) (clients, stopped []admin.ClientReport) {
	scope := sync.OnceValue(func() *Scope { return NewScope("", stored, nil, now) }) // most fleets have no failing client
	closed := slices.Clip(reports.Closed)
	clients = reports.Clients[:0]
	for i := range reports.Clients {
		if r := &reports.Clients[i]; r.Closed && len(scope().keyStates(r)) == 0 { // it would never confirm the rollback
			closed = append(closed, *r)
		} else {
			clients = append(clients, *r)
		}
	}
	if isComplete {
		SilenceReplaced(clients, stored, readStart, now)
	}
	return clients, stoppedAmong(closed, clients)
}

// Program identifies the clients of one user that run the same program, in any version.
type Program struct{ user, name string }

// ProgramOf returns the program of a client.
func ProgramOf(r *pushconfig.Report) Program { return Program{r.User, program(r)} }

// Workload identifies the clients that have the same application and program. They can replace each other.
type Workload struct {
	program     Program
	application string
}

// WorkloadOf returns the workload of a client.
func WorkloadOf(r *pushconfig.Report) Workload {
	name, _ := guessName(r)
	return Workload{ProgramOf(r), name}
}

// stoppedAmong returns the newest of the closed reports for each workload, kind and client ID, unless one of clients has
// taken its place.
func stoppedAmong(closed, clients []admin.ClientReport) (stopped []admin.ClientReport) {
	if len(closed) == 0 {
		return nil
	}
	type role struct {
		workload Workload
		kind     pushconfig.Kind
		clientID string
	}
	newest := make(map[role]*admin.ClientReport)
	programs := make(map[Program]bool) // saves naming every application
	for i := range closed {
		r := &closed[i]
		key := role{WorkloadOf(&r.Report), r.Kind, withoutHost(ClientName(&r.Report), &r.Report)}
		if newest[key] == nil || r.At.After(newest[key].At) {
			newest[key] = r
		}
		programs[key.workload.program] = true
	}
	siblings := make(map[Workload][]*admin.ClientReport)
	for i := range clients {
		if c := &clients[i]; programs[ProgramOf(&c.Report)] {
			workload := WorkloadOf(&c.Report)
			siblings[workload] = append(siblings[workload], c)
		}
	}
	for key, r := range newest {
		if !slices.ContainsFunc(siblings[key.workload], func(c *admin.ClientReport) bool { return takesPlace(c, r) }) {
			stopped = append(stopped, *r)
		}
	}
	slices.SortFunc(stopped, func(a, b admin.ClientReport) int {
		return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Instance, b.Instance))
	})
	return stopped
}

// takesPlace reports whether a client makes a closed report of its workload obsolete. A client that started later can
// have another kind, because a deployment may have changed that. A client that no longer runs hides only older reports, so
// a run that was killed does not hide the next one.
func takesPlace(c, closed *admin.ClientReport) bool {
	switch hasKind := c.Kind.Has(closed.Kind); {
	case c.Closed:
		return hasKind && !closed.At.After(c.At) && withoutHost(c.ClientID, &c.Report) == withoutHost(closed.ClientID, &closed.Report)
	case c.Silent && closed.At.After(c.At):
		return false
	default:
		return hasKind || c.Since.After(closed.Since)
	}
}
