package control

import (
	"context"
	"errors"
	"time"

	"github.com/kcfg-go/kcfg/internal/timex"
)

// writeAttempts remembers what has happened to an Operator's earlier attempts at a change, and decides whether the next
// attempt writes small batches. Those keep a transaction open for seconds, so they can fail where one batch would not.
type writeAttempts struct {
	mustNotSplit  bool
	leftOpen      bool      // the last attempt could not end its transaction
	firstConflict time.Time // when an attempt first failed with ErrBusy
}

// note records the result of an attempt.
func (a *writeAttempts) note(w *batchWriter, err error) {
	a.leftOpen = w.isInFlight
	// A timeout alone is no reason to stop splitting: if small batches were fast enough until then, a broker has failed.
	if w.hasQuit || w.hasGrown && time.Since(w.startedAt) >= writeTimeout {
		a.mustNotSplit = true
	}
	switch {
	case !errors.Is(err, ErrBusy):
	case a.firstConflict.IsZero():
		a.firstConflict = time.Now()
	case time.Since(a.firstConflict) > splitTime: // a script that makes a change every few seconds can abort every attempt
		a.mustNotSplit = true
	}
}

// isTooSlowToSplit reports whether to write all records at once, given how long an earlier step of the write has taken.
// Like those steps, the first batch needs a new connection and a replicated write. If that takes half of splitTime, the
// second batch has to hold all other records, so it only adds a wait.
func isTooSlowToSplit(step time.Duration) bool { return step > splitTime/2 }

// awaitOtherWriter lets the open transaction at which a read has ended finish its batches, and returns ErrBusy once it has.
// Two operators with large changes would otherwise fence each other in turn. The wait is limited, because that writer may
// have died. A small change, such as a suspension, never waits.
func (t *topic) awaitOtherWriter(ctx context.Context, leader *broker, read cursor) error {
	const pause = 100 * time.Millisecond
	until := time.Now().Add(limitToDeadline(ctx, splitTime+time.Second))
	for time.Now().Before(until) {
		if err := t.checkEnd(ctx, leader, read); err != nil {
			return err
		}
		timex.Sleep(ctx, pause) // if ctx ends, the next request fails
	}
	return nil
}
