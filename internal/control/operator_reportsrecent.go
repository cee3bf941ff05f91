package control

import (
	"math"
	"sync"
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

	latest       map[string]ReceivedReport // by instance ID
	deregistered map[string]ReceivedReport // the last records of closed clients, without a Report; an instance ID is never reused
	runs         lastRuns                  // of closed clients, and of running ones for which latest has no room
	undecoded    map[string]rawReport      // records newer than those in latest, by instance ID
	decoded      map[string]ReceivedReport // see Operator.ReadReportsSince
	buffers      *sync.Pool                // of *[]byte, for the values in undecoded, which would otherwise be most of the garbage
	skipped      int

	keepsEveryClosed bool // see Operator.ReadReportsSince
	exceedsLimit     bool // a valid report was skipped

	latestBytes, undecodedBytes int // the sizes of latest and undecoded
}

func newRecentReports(op *Operator, since time.Time, start int64) recentReports {
	return recentReports{
		cluster:          op.Cluster(),
		since:            since,
		start:            start,
		latest:           make(map[string]ReceivedReport),
		deregistered:     make(map[string]ReceivedReport),
		runs:             newLastRuns(),
		undecoded:        make(map[string]rawReport),
		decoded:          op.reportsCache.decoded,
		buffers:          &op.reportsCache.buffers,
		keepsEveryClosed: !op.since.IsZero(),
	}
}

// rawReport is a report that is not decoded yet. An empty value is a tombstone.
type rawReport struct {
	value     []byte
	timestamp time.Time
	offset    int64
	isLast    bool   // see isLastRecord
	sharedKey string // of a closed report whose copy was read with it
}

// decode returns the report in the record of a key, unless that report is invalid.
func (r rawReport) decode(parser *pushconfig.ReportParser, key, cluster string) (_ ReceivedReport, ok bool) {
	report, err := parser.Parse(r.value)
	return ReceivedReport{report, r.timestamp, r.offset, reportOverhead + len(r.value)}, err == nil && report.Instance == key && report.Cluster == cluster
}

// add keeps the newest record of each instance for decoding.
func (p *recentReports) add(r *kgo.Record, sharedKey string) {
	instance := string(r.Key)
	previous, hasUndecoded := p.undecoded[instance]
	isLast := isLastRecord(r.Value)
	switch {
	case previous.isLast && (!isCopy(r) || r.Offset < previous.offset):
		// This record is older, was in flight when the client closed, or is the tombstone after a closed report.
		return
	case !isLast && r.Offset < max(previous.offset, p.latest[instance].offset):
		// The older intervals are read last, so a newer report may already have been read.
		return
	case !hasUndecoded:
		p.undecodedBytes += reportOverhead
		if buffer, ok := p.buffers.Get().(*[]byte); ok {
			previous.value = (*buffer)[:0]
		}
	}
	p.undecodedBytes += len(r.Value) - len(previous.value)
	p.undecoded[instance] = rawReport{append(previous.value[:0], r.Value...), r.Timestamp, r.Offset, isLast, sharedKey}
}

// dropBefore drops the reports and tombstones that are older than since, which a new reader would not read either. It returns
// the first offset that is still in use. Retention may delete earlier records without invalidating the cursor.
func (p *recentReports) dropBefore(since time.Time) (oldestUsed int64) {
	oldestUsed = math.MaxInt64
	p.runs.deleteFunc(func(r ReceivedReport) bool { return r.At.Before(since) })
	for _, records := range []map[string]ReceivedReport{p.latest, p.deregistered} {
		for instance, r := range records {
			if r.At.Before(since) {
				p.latestBytes -= r.size
				p.since = timex.Latest(p.since, r.At.Add(time.Nanosecond))
				p.start = max(p.start, r.offset+1)
				delete(records, instance)
			} else {
				oldestUsed = min(oldestUsed, r.offset)
			}
		}
	}
	return oldestUsed
}

// decode moves the undecoded records to latest, runs or deregistered. It skips reports that are invalid or that
// would exceed the limits.
func (p *recentReports) decode() {
	var parser pushconfig.ReportParser
	newest := make(map[string]int64) // the offsets of closed reports, by shared key; the earlier ones need no decoding
	for _, raw := range p.undecoded {
		if raw.sharedKey != "" && !p.keepsEveryClosed {
			newest[raw.sharedKey] = max(newest[raw.sharedKey], raw.offset)
		}
	}
	for instance, raw := range p.undecoded {
		if len(raw.value) == 0 || raw.offset < newest[raw.sharedKey] {
			p.deregister(instance, raw)
			continue
		}
		r, isValid := p.decoded[instance]
		if !isValid || r.offset != raw.offset || !r.At.Equal(raw.timestamp) {
			r, isValid = raw.decode(&parser, instance, p.cluster)
		}
		if value := raw.value; cap(value) <= 2*len(value) { // the limits count only the length
			p.buffers.Put(&value)
		}
		latestBytes := p.latestBytes - p.latest[instance].size + r.size
		switch {
		case !isValid:
			p.skipped++
		case r.Closed:
			p.deregister(instance, raw)
			p.runs.add(r, p.keepsEveryClosed || r.IsFailing())
		case latestBytes > maxDecodedBytes:
			p.skipped++
			p.exceedsLimit = true
			p.runs.add(r, false) // so that no application is missing altogether
		default:
			p.latestBytes = latestBytes
			p.latest[instance] = r
		}
	}
	if dropped := p.runs.trim(maxClosedBytes); dropped > 0 {
		p.skipped += dropped
		p.exceedsLimit = true
	}
	clear(p.undecoded)
	p.undecodedBytes = 0
}

// deregister drops the report of a client that has closed. last is its tombstone or closed report.
func (p *recentReports) deregister(instance string, last rawReport) {
	p.latestBytes -= p.latest[instance].size
	delete(p.latest, instance)
	if len(p.deregistered) < maxTombstones {
		p.deregistered[instance] = ReceivedReport{At: last.timestamp, offset: last.offset}
	}
}

// mergePartitions returns the latest report of each client that has not deregistered. A client can move to
// another partition, so its records may be in several.
func mergePartitions(partitions []reportsReader) (all map[string]ReceivedReport, skipped int) {
	var running, deregisteredCount int
	for i := range partitions {
		running += len(partitions[i].recent.latest)
		deregisteredCount += len(partitions[i].recent.deregistered)
	}
	deregistered := make(map[string]bool, deregisteredCount)
	runs := newLastRuns()
	for i := range partitions {
		p := &partitions[i].recent
		skipped += p.skipped
		runs.addAll(p.runs)
		for instance, last := range p.deregistered {
			deregistered[instance] = deregistered[instance] || !last.At.IsZero()
		}
	}
	all = make(map[string]ReceivedReport, running+len(runs.reports))
	for i := range partitions {
		for instance, r := range partitions[i].recent.latest {
			if !deregistered[instance] && !r.At.Before(all[instance].At) {
				all[instance] = r
			}
		}
	}
	for _, r := range runs.reports {
		if other, ok := all[r.Instance]; (r.Closed || !deregistered[r.Instance]) && (!ok || compareAge(r, other) < 0) {
			all[r.Instance] = r
		}
	}
	return all, skipped
}
