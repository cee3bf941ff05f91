package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// MissedIntervals is how many of its intervals a client can miss before it is gone.
const MissedIntervals = 4

// These bound the memory for a partition.
const (
	mostReports  = 32 << 20 // bytes of JSON, and overhead: enough for 9,000 clients
	mostPending  = 8 << 20  // the same of reports that are not decoded yet
	overhead     = 512      // of each of them
	mostGoodbyes = 100_000
	maxInstance  = 64 // bytes; ours have 36
)

// Received is the last report of a client.
type Received struct {
	*pushconfig.Report
	At   time.Time // when the broker got it
	size int
}

// AllReports returns the last report of each client by instance, and how many records were
// skipped. With an error it returns those of the partitions that could be read. Another call
// reads only what is new.
func (v *Visit) AllReports(ctx context.Context) (all map[string]Received, skipped int, err error) {
	if err := v.Find(ctx, false); err != nil {
		return nil, 0, err
	}
	if v.found.transport() == RPC {
		return nil, 0, fmt.Errorf("only the topics tell of clients, and this cluster has none: %w", cfgerrors.ErrUnsupported)
	}
	if v.found.reports == nil {
		return nil, 0, v.check(missing(v.cfg.Names.Reports))
	}
	err = v.readAll(ctx) // the header has the interval
	if _, ok := errors.AsType[*cfgerrors.NotSetUpError](err); err != nil && !ok {
		return nil, 0, v.check(err)
	}
	t := v.found.reports
	interval := v.Interval()
	if l := &v.log; time.Since(l.previousUntil) < lookAgain+MissedIntervals*l.previousInterval {
		interval = max(interval, l.previousInterval) // some clients do not know the new one yet
	}
	since := time.Now().Add(-MissedIntervals * interval).UnixMilli()
	if v.read.topic != t.id || len(v.read.partitions) != len(t.leaders) {
		v.read.topic, v.read.partitions = t.id, make([]reports, len(t.leaders))
	}
	partitions := v.read.partitions
	errs := make([]error, len(t.leaders))
	var wg sync.WaitGroup
	for i := range t.leaders {
		to, err := v.leader(t, int32(i))
		if err != nil {
			errs[i] = err
			continue
		}
		if partitions[i].last == nil {
			partitions[i] = reports{
				cluster: v.Cluster(), next: -1,
				last: make(map[string]Received), gone: make(map[string]bool), read: make(map[string]text),
			}
		}
		wg.Go(func() { errs[i] = partitions[i].readSince(ctx, to, t, int32(i), since) })
	}
	wg.Wait()
	all, skipped = merge(partitions)
	return all, skipped, v.check(cmp.Or(errs...)) // often all are the same
}

// merge returns the newest report of each client. A client may change its partition.
func merge(partitions []reports) (all map[string]Received, skipped int) {
	all = make(map[string]Received)
	for _, p := range partitions {
		skipped += p.skipped
		for instance, r := range p.last {
			gone := slices.ContainsFunc(partitions, func(p reports) bool { return p.gone[instance] })
			if !gone && !r.At.Before(all[instance].At) {
				all[instance] = r
			}
		}
	}
	return all, skipped
}

// reports are those of a partition.
type reports struct {
	cluster string
	next    int64               // offset to go on at, -1 at first
	last    map[string]Received // by instance
	gone    map[string]bool     // instances that said goodbye, and never come back
	read    map[string]text     // newer than last, by instance
	skipped int

	size, pending int // of last and read
}

// text is a report that is not decoded yet, empty for a goodbye.
type text struct {
	value []byte
	at    time.Time
}

// readSince reads a partition from a time in milliseconds on.
func (p *reports) readSince(ctx context.Context, to kmsg.Requestor, t *topic, partition int32, since int64) error {
	if p.next < 0 {
		next, err := offsetAt(ctx, to, t, partition, since)
		if err != nil {
			return err
		}
		p.next = next
	}
	p.forget(time.UnixMilli(since))
	for end := int64(-1); end < 0 || p.next < end; {
		records, after, stable, skipped, err := fetch(ctx, to, t, partition, p.next, committed)
		if errors.Is(err, kerr.OffsetOutOfRange) {
			p.next = -1 // the next call begins anew
		}
		if err != nil {
			return err
		}
		if end < 0 {
			end = stable
		}
		if skipped != nil {
			p.skipped++
		}
		for _, r := range records {
			was, known := p.read[string(r.Key)]
			switch {
			case len(r.Key) > maxInstance:
				p.skipped++
				continue
			case known && len(was.value) == 0:
				continue // it was on its way when the client said goodbye
			case !known:
				p.pending += overhead
			}
			p.pending += len(r.Value) - len(was.value)
			p.read[string(r.Key)] = text{append(was.value[:0], r.Value...), r.Timestamp}
		}
		if p.next = after; p.next >= end || p.pending > mostPending {
			p.decode()
		}
	}
	return nil
}

// forget drops what is older than what a new reader would read.
func (p *reports) forget(since time.Time) {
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
				p.gone[instance] = true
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
		p.last[instance] = Received{report, t.at, size}
	}
	clear(p.read)
	p.pending = 0
}
