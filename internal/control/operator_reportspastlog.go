package control

import (
	"bytes"
	"context"
	"errors"
	"hash/maphash"
	"iter"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	// maxPastBytes limits the records that are read from the past of one partition.
	maxPastBytes = 16 << 20
	// recordOverhead is added to the size of each record. It is about the size of a batch's header.
	recordOverhead = 64
	// largePastFetchBytes is the size of the first Fetch, which starts at the partition's first record. Most partitions
	// need no other request, which matters on a distant cluster.
	largePastFetchBytes = maxPastBytes / 4
)

// pastSteps are the ages to which the read of a larger partition goes back, one after another. Kafka can only be read
// forward, so a step counts only if it was read to its end. The third step covers a nightly job.
var pastSteps = [...]time.Duration{time.Hour, 5 * time.Hour, 26 * time.Hour, Memory}

// pastLog is one read of the records that precede the recent ones. It decodes nothing until all partitions are read,
// because most records are replaced by a later one, often in another partition.
type pastLog struct {
	now        time.Time
	recentFrom time.Time // later records were read before
	partitions []pastPartition

	mu      sync.Mutex
	last    map[string]rawReport // by key
	settled keySet               // the keys with a recent record, and the instances with a tombstone
	steps   int                  // how many of pastSteps fit into maxPastBytes, in every partition so far
	oldest  time.Time
	skipped int
}

// keySet holds hashes, because the tombstones of a day far outnumber the reports.
type keySet struct {
	seed   maphash.Seed
	hashes map[uint64]struct{}
}

func (s keySet) add(key string) { s.hashes[maphash.String(s.seed, key)] = struct{}{} }

func (s keySet) has(key string) bool {
	_, ok := s.hashes[maphash.String(s.seed, key)]
	return ok
}

// pastPartition is the progress in one partition.
type pastPartition struct {
	start, end int64 // the offsets that neither the first Fetch nor a complete step has read
	hasFetched bool  // the first Fetch is done
	step       int
	isInStep   bool
	from, next int64 // where that step starts, and its first unread offset
	bytes      int
}

func newPastLog(recent []partitionReports, now, recentFrom time.Time) *pastLog {
	l := &pastLog{now: now, recentFrom: recentFrom, last: make(map[string]rawReport), steps: len(pastSteps)}
	keys := 0
	for i := range recent {
		p := &recent[i]
		start := p.cursor.firstStart
		l.partitions = append(l.partitions, pastPartition{start: max(start, 0), end: p.pastEnd, hasFetched: start < 0})
		keys += len(p.latest) + len(p.deregistered)
	}
	l.settled = keySet{maphash.MakeSeed(), make(map[uint64]struct{}, keys)}
	for i := range recent {
		for _, records := range []map[string]ReceivedReport{recent[i].latest, recent[i].deregistered} {
			for key := range records {
				l.settled.add(key)
			}
		}
	}
	return l
}

// read reads what is still missing from all partitions.
func (l *pastLog) read(ctx context.Context, op *Operator) error {
	return op.forEachReportsPartition(func(partition int32) error {
		if int(partition) >= len(l.partitions) { // it was added after the read began, and has no past
			return nil
		}
		return l.readPartition(ctx, op, partition)
	})
}

func (l *pastLog) readPartition(ctx context.Context, op *Operator, partition int32) error {
	t, p := op.route.reports, &l.partitions[partition]
	conn, err := op.leader(t, partition)
	if err != nil {
		return err
	}
	// fetchFrom adds one response, and returns the next offset.
	fetchFrom := func(from, maxBytes int64) (int64, error) {
		const largeReportBytes = 4 * typicalReportBytes
		size := min(maxBytes, min(p.end-from, maxBytes)*largeReportBytes)
		f, err := fetch(ctx, conn, t, partition, fetchOptions{from: from, maxBytes: int32(size)})
		switch {
		case err != nil:
			return from, err
		case !f.isEmpty():
			p.bytes += l.add(f, p.end, op.Cluster())
			return f.next, nil
		case f.end > p.end && op.reportsCache.partitions[partition].cursor.last.end > p.end: // records are known to follow
			return from, t.requestError("Fetch", kerr.OffsetNotAvailable)
		}
		return p.end, nil // compaction has removed the rest
	}
	if !p.hasFetched && p.start < p.end {
		// If retention has deleted the first record meanwhile, the steps find the new start.
		if p.start, err = fetchFrom(p.start, largePastFetchBytes); err != nil && !errors.Is(err, kerr.OffsetOutOfRange) {
			return err
		}
		p.hasFetched = true
	}
	for p.start < p.end && p.step < l.usableSteps() {
		switch {
		case !p.isInStep:
			from, err := offsetAt(ctx, conn, t, partition, l.now.Add(-pastSteps[p.step]).UnixMilli())
			if err != nil {
				return err
			}
			p.from = min(max(from, p.start), p.end)
			p.next, p.isInStep = p.from, true
		case p.next >= p.end:
			p.end, p.isInStep = p.from, false
			p.step++
		case p.bytes >= maxPastBytes:
			l.limitSteps(p.step)
		default:
			size := int64(maxFetchBytes)
			if p.step == 0 { // compaction has left few gaps here, so a larger Fetch saves round trips and wastes little
				size = max(size, min(p.end-p.next, largePastFetchBytes/typicalReportBytes)*typicalReportBytes)
			}
			p.next, err = fetchFrom(p.next, min(size, maxPastBytes-int64(p.bytes)))
			if errors.Is(err, kerr.OffsetOutOfRange) { // likewise, so the next attempt starts the step again
				p.isInStep, err = false, t.requestError("Fetch", kerr.OffsetNotAvailable)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (l *pastLog) usableSteps() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.steps
}

// limitSteps also spares the other partitions the later steps, which would not count.
func (l *pastLog) limitSteps(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.steps = min(l.steps, n)
}

// add keeps the last record of each key among those before an offset, and returns the size of all those records.
func (l *pastLog) add(f fetched, end int64, cluster string) (size int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f.skipErr != nil && f.next <= end {
		l.skipped++
	}
	for i, r := range f.records {
		if r.Offset >= end {
			break
		}
		size += recordOverhead + len(r.Key) + len(r.Value)
		l.oldest = earliestKnown(l.oldest, r.Timestamp)
		switch {
		case len(r.Key) > maxInstanceIDBytes || l.settled.has(string(r.Key)) || precedesOwnTombstone(f.records, i) || !isLocal(r, cluster):
		case len(r.Value) == 0 && !isCopy(r): // an instance ID is never reused
			l.settled.add(string(r.Key))
			delete(l.last, string(r.Key))
		default:
			raw := rawReport{timestamp: r.Timestamp, offset: r.Offset, isLast: isLastRecord(r.Value)}
			if previous, ok := l.last[string(r.Key)]; !ok || raw.replaces(previous) {
				raw.value = append(previous.value[:0], r.Value...)
				l.last[string(r.Key)] = raw
			}
		}
	}
	return size
}

// precedesOwnTombstone reports whether the next record would replace records[i] at once. The copy before it stands for it.
func precedesOwnTombstone(records []*kgo.Record, i int) bool {
	return i > 0 && i+1 < len(records) && isCopyOfNext(records, i-1) &&
		len(records[i+1].Value) == 0 && bytes.Equal(records[i+1].Key, records[i].Key)
}

// replaces reports whether a record counts instead of another with the same key, which may be in another partition.
func (r rawReport) replaces(other rawReport) bool {
	if r.isLast != other.isLast { // a report can be in flight when its client closes
		return r.isLast
	}
	return r.timestamp.After(other.timestamp) || r.timestamp.Equal(other.timestamp) && r.offset > other.offset
}

// hasLater reports whether a finished read has found a record that replaces a running client's report.
func (l *pastLog) hasLater(r ReceivedReport) bool {
	raw, ok := l.last[r.Instance]
	return l.settled.has(r.Instance) || ok && raw.replaces(rawReport{timestamp: r.At, offset: r.offset})
}

// cutAt returns the time from which a finished read is complete, or zero if it has reached no limit.
func (l *pastLog) cutAt() time.Time {
	switch l.steps {
	case len(pastSteps):
		return time.Time{}
	case 0:
		return l.recentFrom
	}
	return timex.Earliest(l.recentFrom, l.now.Add(-pastSteps[l.steps-1]))
}

// reports decodes the valid reports of the time that a finished read covers, and releases their records.
func (l *pastLog) reports(cluster string) iter.Seq[ReceivedReport] {
	since := timex.Latest(l.cutAt(), l.now.Add(-Memory))
	return func(yield func(ReceivedReport) bool) {
		var parser pushconfig.ReportParser
		for key, raw := range l.last {
			delete(l.last, key)
			if len(raw.value) == 0 || raw.timestamp.Before(since) {
				continue
			}
			report, err := parser.Parse(raw.value)
			if err == nil && report.Instance == key && report.Cluster == cluster && !yield(raw.received(report)) {
				return
			}
		}
	}
}
