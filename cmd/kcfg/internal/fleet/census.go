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
	type role struct {
		workload Workload
		kind     pushconfig.Kind
		clientID string
	}
	newest := make(map[role]*admin.ClientReport)
	for workload, reports := range unreplaced(closed, clients) {
		for _, r := range reports {
			key := role{workload, r.Kind, stableID(&r.Report)}
			if newest[key] == nil || r.At.After(newest[key].At) {
				newest[key] = r
			}
		}
	}
	for _, r := range newest {
		stopped = append(stopped, *r)
	}
	slices.SortFunc(stopped, func(a, b admin.ClientReport) int {
		return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Instance, b.Instance))
	})
	return stopped
}

// unreplaced returns the closed reports whose place no client has taken, by workload.
func unreplaced(closed, clients []admin.ClientReport) map[Workload][]*admin.ClientReport {
	left := make(map[Workload][]*admin.ClientReport)
	counts := make(map[Program]int) // of the reports in left; naming every client would be slow
	for i := range closed {
		workload := WorkloadOf(&closed[i].Report)
		left[workload] = append(left[workload], &closed[i])
		counts[workload.program]++
	}
	for i := range clients {
		c := &clients[i]
		if len(closed) == 0 || counts[ProgramOf(&c.Report)] == 0 {
			continue
		}
		workload := WorkloadOf(&c.Report)
		before := len(left[workload])
		left[workload] = slices.DeleteFunc(left[workload], func(r *admin.ClientReport) bool { return takesPlace(c, r) })
		counts[workload.program] -= before - len(left[workload])
	}
	return left
}

// stableID returns the client ID without the host's name.
func stableID(r *pushconfig.Report) string { return withoutHost(ClientName(r), r) }

// takesPlace reports whether a client makes a closed report of its workload obsolete. A client that started later can
// have another kind, because a deployment may have changed that. A client that no longer runs hides only older reports, so
// a run that was killed does not hide the next one.
func takesPlace(c, closed *admin.ClientReport) bool {
	switch hasKind := c.Kind.Has(closed.Kind); {
	case c.Closed:
		return hasKind && !closed.At.After(c.At) && stableID(&c.Report) == stableID(&closed.Report)
	case c.Silent && closed.At.After(c.At):
		return false
	default:
		return hasKind || c.Since.After(closed.Since)
	}
}
