package control

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// These bound the memory for a partition.
const (
	mostReports  = 32 << 20 // bytes of JSON, and overhead: enough for 9,000 clients
	mostPending  = 8 << 20  // the same of reports that are not decoded yet
	overhead     = 512      // of each of them
	mostGoodbyes = 100_000
	maxInstance  = 64 // bytes; ours have 36
)

// minReportWindow is how far back a reader looks at least. A client that cannot read the
// cluster's interval reports at the default interval, and must stay listed between its reports.
const minReportWindow = DefaultInterval + 30*time.Second

// reports are those of a partition.
//
// A new reader reads the last interval first: it has every client that is alive. Of the older
// intervals it fetches only the records that no later one replaces, those of silent clients.
type reports struct {
	cluster string
	next    int64                     // offset to go on at
	last    map[string]ReceivedReport // by instance; nil before the first read
	gone    map[string]time.Time      // instances that said goodbye, and never come back
	read    map[string]text           // newer than last, by instance
	skipped int

	older, olderEnd int64          // what is left of the older intervals
	replaced        map[int64]bool // offsets in there

	size, pending int // of last and read
}

// text is a report that is not decoded yet, empty for a goodbye.
type text struct {
	value  []byte
	at     time.Time
	offset int64
}

// update reads the partition to the end that it has now. What was read before an error counts:
// the next call goes on there.
func (p *reports) update(ctx context.Context, v *Session, partition int32, interval time.Duration) error {
	t, since := v.found.reports, v.Now().Add(-max(MissedIntervals*interval, minReportWindow))
	to, err := v.leader(t, partition)
	if err != nil {
		return err
	}
	if p.last == nil {
		older, err := offsetAt(ctx, to, t, partition, since.UnixMilli())
		if err != nil {
			return err
		}
		recent, err := offsetAt(ctx, to, t, partition, v.Now().Add(-interval).UnixMilli())
		if err != nil {
			return err
		}
		*p = reports{
			cluster: v.Cluster(), next: recent, older: older, olderEnd: recent, replaced: make(map[int64]bool),
			last: make(map[string]ReceivedReport), gone: make(map[string]time.Time), read: make(map[string]text),
		}
	}
	p.forget(since)
	err = p.fetchAll(ctx, to, t, partition)
	if p.decode(); errors.Is(err, kerr.OffsetOutOfRange) { // retention was faster: begin anew
		*p = reports{}
		return t.failed("Fetch", kerr.OffsetNotAvailable)
	}
	return err
}

func (p *reports) fetchAll(ctx context.Context, to *broker, t *topic, partition int32) error {
	for end := int64(math.MaxInt64); p.next < end; {
		records, next, stable, skipped, err := fetch(ctx, to, t, partition, p.next, maxFetch, committed)
		if err != nil {
			return err
		}
		p.take(records, skipped)
		p.next, end = next, min(end, stable)
	}
	for n := p.nextOlder(); n > 0; n = p.nextOlder() {
		records, next, _, skipped, err := fetch(ctx, to, t, partition, p.older, n*usualReport, committed)
		if err != nil {
			return err
		}
		p.take(slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Offset >= p.olderEnd }), skipped)
		p.older = max(next, p.older+1)
	}
	p.replaced = nil
	return nil
}

// usualReport is about the size of a report. A broker sends at least one whole batch.
const usualReport = 3 << 10

// nextOlder goes on to the next older record that is not replaced, and returns how many records to
// fetch from there. A few that are replaced cost less than another request.
func (p *reports) nextOlder() (n int32) {
	for p.replaced[p.older] {
		p.older++
	}
	const gap = 16
	for i := int32(0); i < min(n+gap, maxFetch/usualReport) && p.older+int64(i) < p.olderEnd; i++ {
		if !p.replaced[p.older+int64(i)] {
			n = i + 1
		}
	}
	return n
}

// take keeps the newest record of each instance.
func (p *reports) take(records []*kgo.Record, skipped error) {
	if skipped != nil {
		p.skipped++
	}
	for _, r := range records {
		for _, offset := range replacedBy(r) {
			if p.older <= offset && offset < p.olderEnd && len(p.replaced) < mostGoodbyes {
				p.replaced[offset] = true
			}
		}
		instance := string(r.Key)
		was, known := p.read[instance]
		switch {
		case len(instance) > maxInstance:
			p.skipped++
			continue
		case known && len(was.value) == 0: // it was on its way when the client said goodbye
			continue
		case len(r.Value) > 0 && r.Offset < max(was.offset, p.last[instance].offset):
			continue
		case !known:
			p.pending += overhead
		}
		p.pending += len(r.Value) - len(was.value)
		p.read[instance] = text{append(was.value[:0], r.Value...), r.Timestamp, r.Offset}
	}
	if p.pending > mostPending {
		p.decode()
	}
}

// forget drops what is older than what a new reader would read.
func (p *reports) forget(since time.Time) {
	maps.DeleteFunc(p.gone, func(_ string, at time.Time) bool { return at.Before(since) })
	for instance, r := range p.last {
		if r.At.Before(since) {
			p.size -= r.size
			delete(p.last, instance)
		}
	}
}

// decode takes over the records that were read.
func (p *reports) decode() {
	for instance, t := range p.read {
		was := p.last[instance]
		if len(t.value) == 0 {
			p.size -= was.size
			delete(p.last, instance)
			if len(p.gone) < mostGoodbyes {
				p.gone[instance] = t.at
			}
			continue
		}
		report, err := pushconfig.ParseReport(t.value)
		size := overhead + len(t.value)
		if err != nil || report.Instance != instance || report.Cluster != p.cluster || p.size-was.size+size > mostReports {
			p.skipped++
			continue
		}
		p.size += size - was.size
		p.last[instance] = ReceivedReport{report, t.at, t.offset, size}
	}
	clear(p.read)
	p.pending = 0
}
