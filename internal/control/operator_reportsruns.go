package control

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/internal/timex"
)

// lastRuns holds the newest report for each shared key. A deployment or a frequent job therefore takes little memory.
type lastRuns struct {
	reports map[runKey]ReceivedReport
	lostAt  time.Time // the newest report that trim has dropped without keeping another of its kind
}

type runKey struct {
	Run
	instance string // set if no other client can stand for this one
}

func newLastRuns() lastRuns { return lastRuns{reports: make(map[runKey]ReceivedReport)} }

// add keeps r unless another run of its client is newer. With isKept, no other run can stand for it.
func (l *lastRuns) add(r ReceivedReport, isKept bool) {
	key := runKey{Run: RunOf(r.Report)}
	if isKept || r.Withheld.User != "" || r.Withheld.ClientID != "" { // those names tell applications apart
		key.instance = r.Instance
	}
	l.put(key, r)
}

func (l *lastRuns) put(key runKey, r ReceivedReport) {
	if previous, ok := l.reports[key]; !ok || compareAge(r, previous) < 0 {
		l.reports[key] = r
	}
}

// addAll adds the reports of another set.
func (l *lastRuns) addAll(other lastRuns) {
	for key, r := range other.reports {
		l.put(key, r)
	}
	l.lostAt = timex.Latest(l.lostAt, other.lostAt)
}

func (l *lastRuns) deleteFunc(del func(ReceivedReport) bool) {
	maps.DeleteFunc(l.reports, func(_ runKey, r ReceivedReport) bool { return del(r) })
}

// trim drops reports until the rest fits into maxBytes, and returns how many it dropped.
//
// Runs that differ only in their client IDs are of one kind. trim drops the oldest runs of the kinds that have the most, so a
// job with a new client ID for each run cannot push out other jobs. It keeps a failing client like the newest of a kind.
func (l *lastRuns) trim(maxBytes int) (dropped int) {
	total := 0
	for _, r := range l.reports {
		total += r.size
	}
	if total <= maxBytes {
		return 0
	}
	type rankedRun struct {
		ReceivedReport
		key   runKey
		newer int // the number of newer runs of its kind
	}
	runs := make([]*rankedRun, 0, len(l.reports))
	for key, r := range l.reports {
		runs = append(runs, &rankedRun{ReceivedReport: r, key: key})
	}
	slices.SortFunc(runs, func(a, b *rankedRun) int { return compareAge(a.ReceivedReport, b.ReceivedReport) })
	counts := make(map[Run]int)
	for _, r := range runs {
		if kind := r.key.Run; !r.IsFailing() {
			kind.ClientID = ""
			r.newer = counts[kind]
			counts[kind]++
		}
	}
	slices.SortStableFunc(runs, func(a, b *rankedRun) int { return cmp.Compare(a.newer, b.newer) })
	for ; total > maxBytes; dropped++ {
		r := runs[len(runs)-1-dropped]
		if r.newer == 0 {
			l.lostAt = timex.Latest(l.lostAt, r.At)
		}
		total -= r.size
		delete(l.reports, r.key)
	}
	return dropped
}

// compareAge orders reports from the newest to the oldest.
func compareAge(a, b ReceivedReport) int {
	return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.offset, a.offset))
}
