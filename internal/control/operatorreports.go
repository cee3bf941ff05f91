package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// MissedIntervals is how many of its intervals a client can miss before it is gone.
const MissedIntervals = 4

// ReceivedReport is the last report of a client.
type ReceivedReport struct {
	*pushconfig.Report
	At     time.Time // when the broker got it
	offset int64
	size   int
}

// ReadReports returns the last report of each client by instance, and how many records were
// skipped. With an error it returns those of the partitions that could be read. Another call
// reads only what is new.
func (v *Session) ReadReports(ctx context.Context) (all map[string]ReceivedReport, skipped int, err error) {
	if err := v.findWithTime(ctx); err != nil {
		return nil, 0, err
	}
	if v.found.transport() == RPC {
		return nil, 0, fmt.Errorf("the RPC transport cannot list clients: %w", cfgerrors.ErrUnsupported)
	}
	if v.found.reports == nil {
		return nil, 0, v.check(missing(v.cfg.Names.Reports, runSetup))
	}
	if err := v.found.reports.err; err != nil {
		return nil, 0, v.check(err)
	}
	err = v.readAll(ctx) // the header has the interval
	if _, ok := errors.AsType[*cfgerrors.NotSetUpError](err); err != nil && !ok {
		return nil, 0, v.check(err)
	}
	t := v.found.reports
	interval := v.Interval()
	if l := &v.log; v.Now().Sub(l.previousUntil) < lookAgain+MissedIntervals*l.previousInterval {
		interval = max(interval, l.previousInterval) // some clients do not know the new one yet
	}
	if v.read.topic != t.id || len(v.read.partitions) != len(t.leaders) {
		v.read.topic, v.read.partitions = t.id, make([]reports, len(t.leaders))
	}
	partitions := v.read.partitions
	errs := make([]error, len(t.leaders))
	var wg sync.WaitGroup
	// One Fetch at a time for a broker: behind a quota, others would wait until they time out.
	for _, addr := range slices.Compact(slices.Sorted(slices.Values(t.leaders))) {
		wg.Go(func() {
			for i := range partitions {
				if t.leaders[i] == addr {
					errs[i] = v.cfg.OnPanic.Call("reading reports", func() error {
						return partitions[i].update(ctx, v, int32(i), interval)
					})
				}
			}
		})
	}
	wg.Wait()
	all, skipped = merge(partitions)
	return all, skipped, v.check(cmp.Or(errs...)) // often all are the same
}

// merge returns the newest report of each client. A client may change its partition.
func merge(partitions []reports) (all map[string]ReceivedReport, skipped int) {
	all = make(map[string]ReceivedReport)
	for _, p := range partitions {
		skipped += p.skipped
		for instance, r := range p.last {
			gone := slices.ContainsFunc(partitions, func(p reports) bool { return !p.gone[instance].IsZero() })
			if !gone && !r.At.Before(all[instance].At) {
				all[instance] = r
			}
		}
	}
	return all, skipped
}
