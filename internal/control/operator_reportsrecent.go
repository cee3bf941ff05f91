package control

import (
	"maps"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// These limits bound the memory used for one partition.
const (
	maxDecodedBytes   = 32 << 20 // decoded reports, as JSON size plus overhead; enough for 9,000 clients
	maxClosedBytes    = 32 << 20 // likewise, for closed clients, so that they never take the place of running ones
	maxUndecodedBytes = 8 << 20  // reports that are not decoded yet, measured in the same way
	reportOverhead    = 512      // bytes added to the size of each report
	maxTombstones     = 100_000  // also limits the number of replaced offsets
)

// recentReports holds the latest report of each client in one partition.
type recentReports struct {
	cluster string
	since   time.Time // older records were dropped or never read
	start   int64     // the offset after those older records

	// latest is by instance ID. The entry of a client that has closed has no Report, and stays, because an ID is never reused.
	latest    map[string]ReceivedReport
	runs      lastRuns                  // of closed clients, and of running ones for which latest has no room
	undecoded rawReports                // records newer than those in latest
	decoded   map[string]ReceivedReport // see Operator.ReadReportsSince
	skipped   int

	keepsEveryClosed bool // see Operator.ReadReportsSince
	exceedsLimit     bool // a valid report was skipped

	latestBytes, closedCount int // the size of the reports in latest, and the number of its other entries
}

func newRecentReports(op *Operator, since time.Time, start int64) recentReports {
	return recentReports{
		cluster:          op.Cluster(),
		since:            since,
		start:            start,
		latest:           make(map[string]ReceivedReport),
		runs:             newLastRuns(),
		undecoded:        rawReports{byKey: make(map[string]rawReport)},
		decoded:          op.reportsCache.decoded,
		keepsEveryClosed: !op.since.IsZero(),
	}
}

// add keeps the newest record of each instance for decoding. The older intervals are read last, so a newer report may
// already have been decoded.
func (p *recentReports) add(r *kgo.Record, sharedKey string) {
	if isLastRecord(r.Value) || r.Offset >= p.latest[string(r.Key)].offset {
		p.undecoded.add(r, sharedKey)
	}
	if p.undecoded.bytes > maxUndecodedBytes {
		p.decode()
	}
}

// dropBefore drops the reports and tombstones that are older than since, which a new reader would not read either. It returns
// the first offset that is still in use. Retention may delete earlier records without invalidating the cursor.
func (p *recentReports) dropBefore(since time.Time) (oldestUsed int64) {
	oldestUsed = math.MaxInt64
	p.runs.deleteFunc(func(r ReceivedReport) bool { return r.At.Before(since) })
	for instance, r := range p.latest {
		if !r.At.Before(since) {
			oldestUsed = min(oldestUsed, r.offset)
			continue
		}
		p.since, p.start = timex.Latest(p.since, r.At.Add(time.Nanosecond)), max(p.start, r.offset+1)
		p.remove(instance)
	}
	return oldestUsed
}

// decode moves the undecoded records to latest and runs. It skips reports that are invalid or that would exceed the limits.
func (p *recentReports) decode() {
	var parser pushconfig.ReportParser
	newest := make(map[string]int64) // the offsets of closed reports, by shared key; the earlier ones need no decoding
	for _, raw := range p.undecoded.byKey {
		if raw.sharedKey != "" && !p.keepsEveryClosed {
			newest[raw.sharedKey] = max(newest[raw.sharedKey], raw.offset)
		}
	}
	for instance, raw := range p.undecoded.drain {
		if len(raw.value) == 0 || raw.offset < newest[raw.sharedKey] {
			p.deregister(instance, raw)
			continue
		}
		r, isValid := p.decoded[instance]
		if !isValid || compareAge(r, raw.ReceivedReport) != 0 {
			r, isValid = raw.decode(&parser, instance, p.cluster)
		}
		switch previous, isKnown := p.latest[instance]; {
		case !isValid:
			p.skipped++
		case r.Closed:
			p.deregister(instance, raw)
			p.runs.add(r, p.keepsEveryClosed || r.IsFailing())
		case isKnown && previous.Report == nil: // it was in flight when its client closed
		case p.latestBytes-previous.size+r.size > maxDecodedBytes:
			p.skipped, p.exceedsLimit = p.skipped+1, true
			p.runs.add(r, false) // so that no application is missing altogether
		default:
			p.latestBytes += r.size - previous.size
			p.latest[instance] = r
		}
	}
	if dropped := p.runs.trim(maxClosedBytes); dropped > 0 {
		p.skipped, p.exceedsLimit = p.skipped+dropped, true
	}
}

// deregister drops the report of a client that has closed. last is its tombstone or closed report.
func (p *recentReports) deregister(instance string, last rawReport) {
	if p.remove(instance); p.closedCount < maxTombstones {
		p.latest[instance] = ReceivedReport{At: last.At, offset: last.offset}
		p.closedCount++
	}
}

func (p *recentReports) remove(instance string) {
	r, ok := p.latest[instance]
	if p.latestBytes -= r.size; ok && r.Report == nil {
		p.closedCount--
	}
	delete(p.latest, instance)
}

// mergePartitions returns the latest report of each client that has not deregistered. A client can move to
// another partition, so its records may be in several.
func mergePartitions(partitions []reportsReader) (all map[string]ReceivedReport, skipped int) {
	all = make(map[string]ReceivedReport, len(partitions)*len(partitions[0].recent.latest))
	keep := func(instance string, r ReceivedReport) {
		other, isKnown := all[instance]
		hasClosed := isKnown && other.Report == nil
		if r.Report == nil || hasClosed && r.Closed || !hasClosed && compareAge(r, other) <= 0 {
			all[instance] = r
		}
	}
	runs := newLastRuns()
	for i := range partitions {
		p := &partitions[i].recent
		skipped += p.skipped
		for instance, r := range p.latest {
			keep(instance, r)
		}
		for key, r := range p.runs.reports {
			runs.put(key, r)
		}
	}
	for _, r := range runs.reports {
		keep(r.Instance, r)
	}
	maps.DeleteFunc(all, func(_ string, r ReceivedReport) bool { return r.Report == nil })
	return all, skipped
}
