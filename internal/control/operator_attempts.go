package control

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kcfg-go/kcfg/internal/timex"
)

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
	until := time.Now().Add(limitToDeadline(ctx, splitTime+time.Second))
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
