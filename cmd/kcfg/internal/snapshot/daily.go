package snapshot

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// MaxDays is the number of snapshots that a DailyStore keeps.
const MaxDays = 14

// DailyStore keeps the first snapshot of each UTC day. It is not safe for concurrent use.
//
// A snapshot outlives the reports that it was taken from. After a reported secret has been purged from the topic, the web UI
// therefore shows that secret until the files are deleted and the server is restarted.
type DailyStore struct {
	Dir string      // where the files are stored; empty keeps snapshots only in memory
	All []*Snapshot // oldest first; Save replaces the slice instead of modifying it

	savedDay     string // the latest day whose file was loaded or written
	otherCluster bool   // Dir holds the snapshots of another cluster
}

// Day returns the date of the snapshot.
func (s *Snapshot) Day() string { return s.Taken.UTC().Format(time.DateOnly) }

// Prepare creates the directory of a DailyStore and checks that it is writable.
func Prepare(dir string) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, ".kcfg-")
	if err != nil {
		return err
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// fileNameLayout is the time layout that formats and parses the names of snapshot files.
const fileNameLayout = "clients-" + time.DateOnly + ".json"

// files returns the paths of the snapshot files, split into the newest MaxDays files and the older ones. It
// ignores files that are dated in the future.
func (d *DailyStore) files() (old, recent []string, err error) {
	entries, err := os.ReadDir(d.Dir)
	for _, e := range entries {
		if day, err := time.Parse(fileNameLayout, e.Name()); err == nil && !day.After(time.Now()) {
			recent = append(recent, filepath.Join(d.Dir, e.Name()))
		}
	}
	n := max(0, len(recent)-MaxDays)
	return recent[:n], recent[n:], err
}

// Load reads the stored snapshots. It skips unreadable files and returns their errors.
func (d *DailyStore) Load() error {
	if d.Dir == "" {
		return nil
	}
	_, paths, err := d.files()
	for _, path := range paths {
		f, readErr := Read(path)
		if readErr != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", path, readErr))
			continue
		}
		s := f.Snapshot()
		d.All = append(d.All, s)
		d.savedDay = s.Day()
	}
	d.All = slices.CompactFunc(d.All, func(a, b *Snapshot) bool { return a.Day() == b.Day() })
	return err
}

// Save keeps s if it is the first snapshot of its day. If the day has no file yet, Save writes the result of
// file and deletes the expired files. If the write fails, the next call tries again.
func (d *DailyStore) Save(s *Snapshot, file func() *File) error {
	if s.cluster != "" && slices.ContainsFunc(d.All, func(other *Snapshot) bool { return other.cluster != "" && other.cluster != s.cluster }) {
		d.All = nil
		d.otherCluster = d.Dir != ""
	}
	if !slices.ContainsFunc(d.All, func(other *Snapshot) bool { return other.Day() == s.Day() }) {
		d.All = append(slices.Clone(d.All[max(0, len(d.All)+1-MaxDays):]), s)
	}
	if d.otherCluster {
		return errors.New("the directory has snapshots of another cluster; restart with a different --snapshots directory")
	}
	if d.Dir == "" || d.savedDay == s.Day() {
		return nil
	}
	f, err := os.CreateTemp(d.Dir, ".kcfg-") // renamed below, so that a reader never sees a partial file
	if err != nil {
		return err
	}
	err = errors.Join(json.NewEncoder(f).Encode(file()), f.Sync(), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), filepath.Join(d.Dir, s.Taken.UTC().Format(fileNameLayout)))
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	d.savedDay = s.Day()
	old, _, err := d.files()
	for _, path := range old {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}
