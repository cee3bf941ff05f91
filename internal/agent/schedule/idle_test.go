package schedule

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/internal/control"
)

// newQuietProducer returns a client whose second sync has just found a value. Its next sync is therefore due only after
// the idle report. pauseEnd is when it has had the value for 4 minutes.
func newQuietProducer(t *testing.T, transport control.Transport) (d *driver, pauseEnd time.Time) {
	t.Helper()
	d = newDriver(t, Poll|Report, transport)
	d.pauseAfter(Poll|Report, nil)
	d.finish(Poll|Report, nil)
	d.SetAwaitingProduce([]time.Time{d.now})
	return d, d.now.Add(4 * time.Minute)
}

// extraReports lets all tasks succeed for an hour, and returns the number of reports without a poll.
func (d *driver) extraReports() (n int) {
	d.t.Helper()
	for end := d.now.Add(time.Hour); d.now.Before(end) && n < 100; {
		due, _ := d.await()
		d.finish(due, nil)
		if due == Report {
			n++
		}
	}
	return n
}

func TestIdleReportsAreSpreadAndLeaveTheRegularSyncAlone(t *testing.T) {
	perSecond := make(map[time.Duration]int)
	for range 1500 {
		d, pauseEnd := newQuietProducer(t, control.Topics)
		regular := d.regularSyncAt
		var due Tasks
		for due == 0 { // the loop can wake at any time
			d.now = d.now.Add(time.Second)
			due = d.Claim(d.now)
		}
		require.Equal(t, Report, due)
		perSecond[d.now.Sub(pauseEnd)]++

		d.finish(Report, nil)
		due, _ = d.await()
		require.Equal(t, Poll|Report, due)
		require.Equal(t, regular, d.now)
	}
	for delay, n := range perSecond {
		assertBetween(t, 0, 30*time.Second, delay, "the delay")
		assert.Less(t, n, 110, "the average is 50")
	}
}

func TestAnIdleReportIsSentOnceIfItIsNeeded(t *testing.T) {
	refresh := func(d *driver, tasks Tasks, started time.Time) {
		d.now = started.Add(2 * time.Second)
		d.Finish(Attempt{Tasks: tasks, Started: started}, d.now)
	}
	for name, tt := range map[string]struct {
		event func(d *driver, pauseEnd time.Time)
		want  int
	}{
		"one value":              {func(*driver, time.Time) {}, 1},
		"two values at once":     {func(d *driver, _ time.Time) { d.SetAwaitingProduce([]time.Time{d.now, d.now}) }, 1},
		"one after the other":    {func(d *driver, _ time.Time) { d.SetAwaitingProduce([]time.Time{d.now, d.now.Add(-time.Minute)}) }, 2},
		"no longer pending":      {func(d *driver, _ time.Time) { d.SetAwaitingProduce(nil) }, 0},
		"in the first interval":  {func(d *driver, end time.Time) { d.cfg.CreatedAt = end.Add(-topicsInterval) }, 0},
		"during the fast syncs":  {func(d *driver, _ time.Time) { d.OverridesChanged(d.now, d.now); d.finish(Poll|Report, nil) }, 0},
		"a Refresh in flight":    {func(d *driver, end time.Time) { refresh(d, Report, end.Add(-time.Second)) }, 1},
		"a Refresh after it":     {func(d *driver, end time.Time) { refresh(d, Report, end) }, 0},
		"only a poll after that": {func(d *driver, end time.Time) { refresh(d, Poll, end) }, 1},
	} {
		d, pauseEnd := newQuietProducer(t, control.Topics)
		require.Zero(t, d.Claim(d.now), name)
		tt.event(d, pauseEnd)
		assert.Equal(t, tt.want, d.extraReports(), name)
	}
}

func TestNoIdleReportIsSentOverTheRPCs(t *testing.T) {
	d, _ := newQuietProducer(t, control.RPC)
	d.cfg.CreatedAt = d.now.Add(-time.Hour)
	assert.Zero(t, d.extraReports())
}

func TestAnIdleReportFollowsALastFastSyncThatStartedTooSoon(t *testing.T) {
	d, pauseEnd := newQuietProducer(t, control.Topics)
	d.idleReportDelay = 10 * time.Second
	d.fastSyncUntil = pauseEnd.Add(15 * time.Second)
	started := pauseEnd.Add(-time.Second)
	d.SyncBy(started)
	d.await()
	d.now = d.fastSyncUntil
	require.Zero(t, d.Claim(d.now))
	d.Finish(Attempt{Tasks: Poll | Report, Started: started}, d.now)

	due, waited := d.await()
	assert.Equal(t, Report, due)
	assert.Equal(t, d.idleReportDelay, waited, "the fast syncs end for many clients at once")
}

func TestARefreshThatEndsDuringAnIdleReportDoesNotRepeatIt(t *testing.T) {
	d, pauseEnd := newQuietProducer(t, control.Topics)
	due, _ := d.await()
	require.Equal(t, Report, due)
	d.Finish(Attempt{Tasks: Report, Started: pauseEnd.Add(-time.Second)}, d.now)
	assert.Zero(t, d.extraReports())
}

func TestTheRetryOfAPollDoesNotReplaceAnIdleReport(t *testing.T) {
	d, pauseEnd := newQuietProducer(t, control.Topics)
	d.idleReportDelay = 10 * time.Second
	d.finish(Poll, &control.ThrottledError{Until: pauseEnd.Add(time.Second)})
	assert.Equal(t, 1, d.extraReports())
}

func TestAnIdleReportShortensNoBackoff(t *testing.T) {
	for _, failed := range []Tasks{Poll, Report} {
		d, _ := newQuietProducer(t, control.Topics)
		until := d.now.Add(20 * time.Minute)
		d.finish(failed, &control.ThrottledError{Until: until})
		for due, _ := d.await(); !due.Has(failed); due, _ = d.await() {
			d.finish(due, nil)
		}
		assert.Equal(t, until, d.now, failed)
	}
}

func TestAFailedIdleReportGetsTheUsualBackoff(t *testing.T) {
	d, pauseEnd := newQuietProducer(t, control.Topics)
	d.idleReportDelay = 0
	d.await()
	require.Equal(t, pauseEnd, d.now)
	for _, pause := range []time.Duration{time.Second, 2 * time.Second, 4 * time.Second} {
		assert.InEpsilon(t, pause, d.pauseAfter(Report, io.EOF), 0.21)
	}
	d.finish(Report, nil)
	assert.Zero(t, d.extraReports())
}
