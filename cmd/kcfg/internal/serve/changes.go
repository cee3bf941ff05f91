package serve

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
)

// saveSnapshotsLoop loads the stored snapshots and then saves one per day until ctx ends. It uses the disk
// without holding the lock, so that the web UI never waits for the disk.
func (cr *clusterReader) saveSnapshotsLoop(ctx context.Context, store *snapshot.DailyStore) {
	if err := store.Load(); err != nil {
		cr.logProblem("skipping an unreadable snapshot: " + err.Error())
	}
	repeat(ctx, readInterval, func(context.Context) (slept time.Duration) {
		var err error
		// Clients that an incomplete snapshot misses would be shown as new for the rest of the day. A server that starts
		// during an outage can still save a snapshot that lacks clients, because it does not know how many to expect.
		if current := cr.latest.Load(); current.complete {
			err = store.Save(current.snapshot, current.snapshotFile)
		}
		cr.mu.Lock()
		defer cr.mu.Unlock()
		cr.snapshots = store.All
		if err == nil {
			cr.snapshotProblem = nil
		} else if cr.snapshotProblem == nil {
			cr.snapshotProblem = &problem{Text: "Today's snapshot cannot be saved. Check the --snapshots directory.", Detail: err.Error(), Since: time.Now()}
		}
		return 0
	})
}

func (m *model) snapshotFile() *snapshot.File {
	file := snapshot.FileOfClients(m.Clients)
	file.Taken = m.snapshot.Taken
	return file
}

// comparison lists the applications that changed since a snapshot.
type comparison struct {
	listPage[changedApplication]

	Since time.Time `json:"since,omitzero"` // zero before the first snapshot
}

// changedApplication is an application that differs from an earlier snapshot.
type changedApplication struct {
	snapshot.Application

	Current *fleet.Application `json:"-"` // nil if the application is gone
}

// baseline returns the snapshot of the given day. If day is empty, it returns the oldest snapshot of the last
// week or, if that is also the newest snapshot, its predecessor. It returns nil if no snapshot matches or the
// cluster has not been read yet.
func (m *model) baseline(day string) *snapshot.Snapshot {
	i := slices.IndexFunc(m.Snapshots, func(s *snapshot.Snapshot) bool {
		return s.Day() == day || day == "" && time.Since(s.Taken) < 7*24*time.Hour
	})
	if i < 0 || m.ReadAt.IsZero() {
		return nil
	}
	if day == "" && i > 0 && i == len(m.Snapshots)-1 {
		i--
	}
	return m.Snapshots[i]
}

// changedSince returns all changes since a snapshot. The result is empty if before is nil.
func (m *model) changedSince(before *snapshot.Snapshot) (c comparison) {
	if before != nil {
		c.Since = before.Taken
		for _, a := range m.snapshot.Since(before) {
			row := changedApplication{a, m.byKey[a.Key]}
			if row.Current == nil { // the names come from a file, which may be older than our filter
				withholdTarget(&row.User, &row.Name)
			}
			c.Rows = append(c.Rows, row)
		}
	}
	c.Total = len(c.Rows)
	return c
}

func changesPage(m *model, r *http.Request) (any, error) {
	var c comparison
	if day := r.FormValue("since"); day == "" {
		c = m.RecentChanges()
	} else if before := m.baseline(day); before != nil {
		c = m.changedSince(before)
	} else {
		return nil, notFoundError(fmt.Sprintf("no snapshot exists for this date; only the last %d snapshots are kept", snapshot.MaxDays))
	}
	c.listPage = paginate(r, c.Rows)
	return c, nil
}

// dailyChange describes how an application changed between one snapshot and the next.
type dailyChange struct {
	*snapshot.Application

	Since time.Time `json:"since"`
}

// dailyChanges returns an application's changes from day to day, newest first.
func (m *model) dailyChanges(key fleet.Key) []dailyChange {
	out := []dailyChange{}
	next := m.snapshot
	for _, s := range slices.Backward(m.Snapshots) {
		if a := next.Application(key, s); a != nil {
			out = append(out, dailyChange{a, s.Taken})
		}
		next = s
	}
	return out
}
