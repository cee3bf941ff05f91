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

// keepDays takes the snapshots until ctx ends. Pages do not wait for the disk.
func (f *feed) keepDays(ctx context.Context, days *snapshot.DailyStore) {
	if err := days.Load(); err != nil {
		f.problem("skipping an unreadable snapshot: " + err.Error())
	}
	repeat(ctx, readEvery, func(context.Context) {
		var err error
		if now := f.fleet.Load(); now.whole { // else clients that are missing would seem new all day
			err = days.Save(now.snapshot, now.file)
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.days = days.All; err == nil {
			f.daysProblem = nil
		} else if f.daysProblem == nil {
			f.daysProblem = &problem{Text: "Today's snapshot cannot be saved. Check the --snapshots directory.", Detail: err.Error(), Since: time.Now()}
		}
	})
}

func (f *model) file() *snapshot.File {
	file := snapshot.FileOfClients(f.Clients)
	file.Taken = f.snapshot.Taken
	return file
}

// comparison has the applications that changed since a snapshot.
type comparison struct {
	part[changed]

	Since time.Time `json:"since,omitzero"` // zero before the first snapshot
}

// changed is an application that is not as it was.
type changed struct {
	snapshot.Application

	Now *fleet.Application `json:"-"` // nil if it is gone
}

// baseline returns the snapshot of a day, by default the oldest of the last week or the last one
// before it. It is nil if there is none, or nothing to compare it with.
func (f *model) baseline(day string) *snapshot.Snapshot {
	i := slices.IndexFunc(f.Days, func(s *snapshot.Snapshot) bool {
		return s.Day() == day || day == "" && time.Since(s.Taken) < 7*24*time.Hour
	})
	if i < 0 || f.Read.IsZero() {
		return nil
	}
	if day == "" && i > 0 && i == len(f.Days)-1 {
		i--
	}
	return f.Days[i]
}

// changedSince returns all changes since a snapshot, which may be nil.
func (f *model) changedSince(before *snapshot.Snapshot) (c comparison) {
	if before != nil {
		c.Since = before.Taken
		for _, a := range f.snapshot.Since(before) {
			c.Rows = append(c.Rows, changed{a, f.byKey[a.Key]})
		}
	}
	c.Total = len(c.Rows)
	return c
}

// Recent returns the changes since the default snapshot.
func (f *model) Recent() comparison { return f.recent() }

func changes(f *model, r *http.Request) (any, error) {
	day := r.FormValue("since")
	before := f.baseline(day)
	if before == nil && day != "" {
		return nil, notFoundError(fmt.Sprintf("no snapshot exists for this date; only the last %d snapshots are kept", snapshot.MaxDays))
	}
	var c comparison
	if day == "" {
		c = f.Recent()
	} else {
		c = f.changedSince(before)
	}
	c.part = partOf(r, c.Rows)
	return c, nil
}

// dayOfChanges is how an application changed between a snapshot and the next.
type dayOfChanges struct {
	*snapshot.Application

	Since time.Time `json:"since"`
}

// daysOf returns the days on which an application changed, the newest first.
func (f *model) daysOf(key fleet.Key) []dayOfChanges {
	out, next := []dayOfChanges{}, f.snapshot
	for _, s := range slices.Backward(f.Days) {
		if a := next.Application(key, s); a != nil {
			out = append(out, dayOfChanges{a, s.Taken})
		}
		next = s
	}
	return out
}
