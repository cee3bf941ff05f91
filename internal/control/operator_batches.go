package control

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/timex"
)

// A change is written in small batches, because Kafka returns the first batch of a Fetch whole, and withholds any
// response above about 11 seconds of the reader's consumer_byte_rate. One large batch would stop every client with a
// small quota for good, since the log cleaner never splits a batch. An undo does not help such a client, because
// it only adds records. Only a higher quota does.
//
// Storing the change comes first, though, and all batches share writeTimeout. So they grow if time is short, and if
// that is not enough, the next attempt writes all records at once: see writeAttempts.
//
// These sizes count keys and values, and suit a quota of 2048 bytes per second that the application leaves unused.
const (
	// smallChangeBytes is the size up to which a change is one batch. It fits into one response with its commit marker.
	smallChangeBytes = 16 << 10
	// smallBatchBytes lets two batches fit into one response. A poll that continues inside a change first fetches its last
	// batch again. Kafka then withholds the next response for up to 20 seconds, by when that poll has timed out.
	smallBatchBytes = smallChangeBytes / 2
	// allRecords is no limit, but kgo still ends a batch at 1 MB.
	allRecords = math.MaxInt
)

// splitTime is how long the batches of a change should take. The rest of writeTimeout is a reserve for a slow last batch
// and for the commit. Also, a group member counts its wait for the other members from a record's append time, and allows
// only 5 seconds for a later commit.
const splitTime = 5 * time.Second

// batchWriter produces the records of one transaction, one batch at a time. It must be a hook of the kgo client.
type batchWriter struct {
	onQueued func(*kgo.Record) // see flush
	throttle atomic.Int64      // a time.Duration, for the current batch

	startedAt time.Time
	hasGrown  bool // a batch has had more than the smallest size
	hasQuit   bool // write has given up between two batches

	isInFlight bool // the leader may yet store the batch that has failed, so the transaction must not be ended
}

// OnProduceRecordPartitioned implements kgo.HookProduceRecordPartitioned.
func (w *batchWriter) OnProduceRecordPartitioned(r *kgo.Record, _ int32) { w.onQueued(r) }

// OnBrokerThrottle implements kgo.HookBrokerThrottle. A broker accepts a batch that exceeds producer_byte_rate, and
// delays the next one.
func (w *batchWriter) OnBrokerThrottle(_ kgo.BrokerMetadata, d time.Duration, _ bool) {
	w.throttle.Store(int64(d))
}

// write produces the records, in small batches if split is set. It stops at the first batch that fails.
func (w *batchWriter) write(ctx context.Context, cl *kgo.Client, records []*kgo.Record, split bool) (err error) {
	w.startedAt = time.Now()
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	target := w.startedAt.Add(limitToDeadline(ctx, splitTime, 3))

	remaining, limit := recordBytes(records...), allRecords
	if split {
		limit = smallBatchBytes
	}
	var durations []time.Duration
	for start := 0; ; {
		end := start + countFitting(records[start:], limit)
		sentAt := time.Now()
		w.throttle.Store(0)
		if w.isInFlight, err = w.flush(ctx, cl, records[start:end]); err != nil {
			return err
		}
		if start > 0 && records[start].Offset != records[start-1].Offset+1 {
			// If the other producer's transaction stayed open, readers would stop there, with a part of this change.
			w.hasQuit = true
			return ErrBusy
		}
		if end == len(records) {
			return nil
		}
		remaining -= recordBytes(records[start:end]...)
		start = end
		durations = append(durations, time.Since(sentAt))
		expected := expectedDuration(durations, time.Duration(w.throttle.Load()))
		if expected >= time.Until(deadline) {
			w.hasQuit = true
			return context.DeadlineExceeded
		}
		limit = nextBatchBytes(remaining, len(durations), expected, time.Until(target))
		w.hasGrown = w.hasGrown || limit > smallBatchBytes
	}
}

// flush produces records as one batch, and waits for the result.
func (w *batchWriter) flush(ctx context.Context, cl *kgo.Client, records []*kgo.Record) (isInFlight bool, err error) {
	// kgo queues the first records only once it has the topic's metadata. If it is already flushing by then, it can send
	// some of them early, which costs one more request.
	queuing, stopQueuing := context.WithCancel(ctx)
	defer stopQueuing()
	w.onQueued = func(r *kgo.Record) {
		if r == records[len(records)-1] {
			stopQueuing()
		}
	}
	var result kgo.FirstErrPromise
	for _, r := range records {
		promise := result.Promise()
		cl.Produce(ctx, r, func(r *kgo.Record, err error) {
			stopQueuing() // a record can fail without being queued
			promise(r, err)
		})
	}
	<-queuing.Done()

	// kgo ignores the context for a record that the leader may have stored but could not replicate, and retries until
	// the replicas return. Aborting meanwhile could leave that record in a transaction that never ends, so
	// leave the abort to the coordinator.
	flushCtx, cancel := withGracePeriod(ctx)
	defer cancel()
	if cl.Flush(flushCtx) != nil {
		return true, ctx.Err()
	}
	return false, result.Err()
}

// limitToDeadline returns d, or 1/n of the time until the context's deadline if that is less.
func limitToDeadline(ctx context.Context, d time.Duration, n int) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return min(d, time.Until(deadline)/time.Duration(n))
	}
	return d
}

// expectedDuration returns how long the next batch should take, given the durations of the earlier batches and the
// throttle that the last one has caused. It ignores a single slow batch beside a fast one.
func expectedDuration(durations []time.Duration, throttle time.Duration) time.Duration {
	return max(throttle, slices.Min(durations[max(0, len(durations)-2):]))
}

// nextBatchBytes returns the size that spreads the remaining bytes over the time left, after some batches were sent.
func nextBatchBytes(remaining, sent int, expected, left time.Duration) int {
	switch {
	case left <= expected:
		return allRecords
	case sent == 1 || expected == 0: // the first batch has also waited for a new connection
		return smallBatchBytes
	}
	batches := int64(left / expected)
	return max(smallBatchBytes, int((int64(remaining)+batches-1)/batches))
}

// countFitting returns how many of the first records fit into limit bytes, but at least one.
func countFitting(records []*kgo.Record, limit int) int {
	for i, r := range records {
		if limit -= recordBytes(r); limit < 0 {
			return max(1, i)
		}
	}
	return len(records)
}

func recordBytes(records ...*kgo.Record) (n int) {
	for _, r := range records {
		n += len(r.Key) + len(r.Value)
	}
	return n
}

// writeAttempts remembers what has happened to an Operator's earlier attempts at a change, and decides whether the next
// attempt writes small batches. Those keep a transaction open for seconds, so they can fail where one batch would not.
type writeAttempts struct {
	mustNotSplit bool
	startedAt    time.Time // of the first attempt
	fenceCount   int       // how many attempts another operator has fenced after they had begun to write
	wasFenced    bool      // the last attempt is one of those
	leftOpen     bool      // the last attempt could not end its transaction
}

// note records the result of an attempt that began at start.
func (a *writeAttempts) note(start time.Time, w *batchWriter, err error) {
	a.startedAt = cmp.Or(a.startedAt, start)
	isBusy, followsOwn := errors.Is(err, ErrBusy), a.leftOpen
	a.leftOpen, a.wasFenced = w.isInFlight, isBusy && !w.startedAt.IsZero()
	if a.wasFenced {
		a.fenceCount++
	}
	// A timeout alone is no reason to stop splitting: if small batches were fast enough until then, a broker has failed.
	wasTooSlow := w.hasQuit || w.hasGrown && time.Since(w.startedAt) >= writeTimeout
	// A script that makes a change every few seconds can abort every attempt, and many operators can use up the caller's
	// time. The abort of a transaction that this Operator has left open only looks like a conflict.
	isContended := a.fenceCount > 1 || isBusy && !followsOwn && time.Since(a.startedAt) >= writeTimeout
	a.mustNotSplit = a.mustNotSplit || wasTooSlow || isContended
}

// shouldGiveWay reports whether another operator is probably writing. An operator that has fenced the last attempt has to
// start over too, because the abort has moved the topic's end, so it may have no open transaction yet.
func (a *writeAttempts) shouldGiveWay(read cursor) bool {
	return a.wasFenced || read.isBlocked && !a.leftOpen
}

// isTooSlowToSplit reports whether to write all records at once, given how long an earlier step of the write has taken.
// Like those steps, the first batch needs a new connection and a replicated write. If that takes half of splitTime, the
// second batch has to hold all other records, so it only adds a wait.
func isTooSlowToSplit(step time.Duration) bool { return step > splitTime/2 }

// awaitOtherWriter waits for another operator's change, and returns ErrBusy once that has ended. The two would otherwise
// fence each other in turn. The wait is limited, because the other operator may have died. Only a large change waits, so
// that a suspension comes first.
func (t *topic) awaitOtherWriter(ctx context.Context, leader *broker, read cursor) error {
	const pause = 100 * time.Millisecond
	until := time.Now().Add(limitToDeadline(ctx, splitTime+time.Second, 3))
	for time.Now().Before(until) {
		requestCtx, cancel := context.WithTimeout(ctx, writeTimeout)
		err := t.checkEnd(requestCtx, leader, read)
		cancel()
		if err != nil {
			return err
		}
		timex.Sleep(ctx, pause) // if ctx ends, the next request fails
	}
	return nil
}
