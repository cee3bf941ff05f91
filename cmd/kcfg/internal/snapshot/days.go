package snapshot

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// MaxDays is the number of snapshots that Days keeps.
const MaxDays = 14

// DailyStore has the first snapshot of each day, in UTC. It is for one goroutine.
type DailyStore struct {
	Dir string      // of the files, empty for none
	All []*Snapshot // the oldest first; it is replaced and never changed

	saved   string // the last day that needs no file any more
	foreign bool   // the files are of another cluster
}

// Day returns the date of the snapshot.
func (s *Snapshot) Day() string { return s.Taken.UTC().Format(time.DateOnly) }

// Prepare makes a directory for Days, and tries to write there.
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

// layout is the name of a file, as a time.
const layout = "clients-" + time.DateOnly + ".json"

// files returns the paths of those that are too old, and of the others.
func (d *DailyStore) files() (old, kept []string, err error) {
	entries, err := os.ReadDir(d.Dir)
	for _, e := range entries {
		if day, err := time.Parse(layout, e.Name()); err == nil && !day.After(time.Now()) {
			kept = append(kept, filepath.Join(d.Dir, e.Name()))
		}
	}
	n := max(0, len(kept)-MaxDays)
	return kept[:n], kept[n:], err
}

// Load reads the files. With an error it has read the others.
func (d *DailyStore) Load() error {
	if d.Dir == "" {
		return nil
	}
	_, paths, err := d.files()
	for _, path := range paths {
		f, failed := Read(path)
		if err = errors.Join(err, failed); failed == nil {
			s := f.Snapshot()
			d.All, d.saved = append(d.All, s), s.Day()
		}
	}
	d.All = slices.CompactFunc(d.All, func(a, b *Snapshot) bool { return a.Day() == b.Day() })
	return err
}

// Save takes a snapshot if it is the first of its day. After an error the next call writes again.
func (d *DailyStore) Save(s *Snapshot, file func() *File) error {
	if s.cluster != "" && slices.ContainsFunc(d.All, func(other *Snapshot) bool { return other.cluster != "" && other.cluster != s.cluster }) {
		d.All, d.foreign = nil, d.Dir != ""
	}
	if !slices.ContainsFunc(d.All, func(other *Snapshot) bool { return other.Day() == s.Day() }) {
		d.All = append(slices.Clone(d.All[max(0, len(d.All)+1-MaxDays):]), s)
	}
	if d.foreign {
		return errors.New("the directory has snapshots of another cluster; restart with a different --snapshots directory")
	}
	if d.Dir == "" || d.saved == s.Day() {
		return nil
	}
	f, err := os.CreateTemp(d.Dir, ".kcfg-") // a reader sees a whole file or none
	if err != nil {
		return err
	}
	if err = errors.Join(json.NewEncoder(f).Encode(file()), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), filepath.Join(d.Dir, s.Taken.UTC().Format(layout)))
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	d.saved = s.Day()
	old, _, err := d.files()
	for _, path := range old {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}
