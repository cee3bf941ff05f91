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
	keys := slices.SortedFunc(maps.Keys(l.reports), func(a, b runKey) int { return compareAge(l.reports[a], l.reports[b]) })
	byRank, counts := make([][]runKey, len(keys)), make(map[Run]int) // a run's rank is the number of newer runs of its kind
	for _, key := range keys {
		kind, rank := key.Run, 0
		if kind.ClientID = ""; !l.reports[key].IsFailing() {
			rank = counts[kind]
			counts[kind]++
		}
		byRank[rank] = append(byRank[rank], key)
	}
	for keys = slices.Concat(byRank...); total > maxBytes; dropped++ {
		i := len(keys) - 1 - dropped
		if i < len(byRank[0]) {
			l.lostAt = timex.Latest(l.lostAt, l.reports[keys[i]].At)
		}
		total -= l.reports[keys[i]].size
		delete(l.reports, keys[i])
	}
	return dropped
}

// compareAge orders reports from the newest to the oldest.
func compareAge(a, b ReceivedReport) int {
	return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.offset, a.offset))
}
