package client

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	// After its overrides change, a client syncs at least every fastSyncInterval for fastSyncDuration, so
	// that operators see the effect and can undo it quickly.
	fastSyncInterval = 30 * time.Second
	fastSyncDuration = 10 * time.Minute
)

// schedule tracks when a client next polls for overrides and when it next reports.
type schedule struct {
	pollTask, reportTask task

	regularSyncAt       time.Time             // the next sync of the tasks that are not retrying
	earlyRetryAt        time.Time             // see earlyRetryDelay; both tasks use it, so that they retry in one sync
	fastSyncUntil       time.Time             // see fastSyncInterval
	lastTransport       control.Transport     // the last transport that the cluster offered
	reportedPollProblem string                // in the last report
	reportedUsage       usage                 // in the last report
	reportedStates      []pushconfig.Override // the override states in the last report
	nextProblemReport   time.Time             // see problemReportInterval
}

// task is one of the two halves of a sync: the poll or the report. Each task fails and is retried
// independently.
type task struct {
	semaphore    chan struct{} // serializes runs; a channel, so that the wait can be canceled
	nextRun      time.Time     // zero while a scheduled run is in progress
	startedAt    time.Time     // when the sync of the last attempt started
	lastErr      error         // the result of the last attempt
	hasSucceeded bool
	retry        *retryState // nil after a success
}

// runNoLaterThan moves the task's next run forward to deadline, as far as the application's
// kgo.RetryBackoffFn allows. It has no effect during a scheduled run.
func (t *task) runNoLaterThan(deadline time.Time) {
	if t.retry != nil {
		deadline = timex.Latest(deadline, t.retry.notBefore)
	}
	t.nextRun = timex.Earliest(t.nextRun, deadline)
}

// hasRun reports whether the task has finished an attempt. Until then, it keeps its initial delay.
func (t *task) hasRun() bool { return t.hasSucceeded || t.lastErr != nil }

// scheduleReportIfSettled schedules an early report once an override that was reported as pending is no
// longer pending, a reported poll problem is gone, or the client is used in a new way. Until that report,
// operators see the previous state.
func (a *agent) scheduleReportIfSettled(now time.Time) {
	const delay = 2 * time.Second // lets the other keys of the same change settle
	status := a.status.Load()
	hasSettled := func(reported pushconfig.Override) bool {
		current, _ := status.Override(reported.Key)
		return reported.State == pushconfig.Pending && current.State != pushconfig.Pending && !a.stillAwaitsResponse(reported)
	}
	pollRecovered := a.reportedPollProblem != "" && a.pollErr() == nil
	hasNewUsage := a.reportTask.hasSucceeded && a.isOutdated(a.reportedUsage)
	if a.reportTask.lastErr == nil && (pollRecovered || hasNewUsage || slices.ContainsFunc(a.reportedStates, hasSettled)) {
		a.reportTask.runNoLaterThan(now.Add(delay))
	}
}

// tasks returns the tasks that are enabled for this client.
func (a *agent) tasks() (tasks []*task) {
	if a.overrider != nil {
		tasks = append(tasks, &a.pollTask)
	}
	if !a.opts.disableReports {
		tasks = append(tasks, &a.reportTask)
	}
	return tasks
}

// claimDueTasks returns the tasks that are due, and marks them as running. The caller must hold a.mu.
func (a *agent) claimDueTasks(now time.Time) (due []*task) {
	for _, t := range a.tasks() {
		if !t.nextRun.IsZero() && !now.Before(t.nextRun) {
			t.nextRun = time.Time{}
			due = append(due, t)
		}
	}
	return due
}

// finishTasks records err as the result of the tasks, schedules their next attempt and updates the status.
func (a *agent) finishTasks(err error, tasks ...*task) {
	if a.isClosed() {
		return
	}
	defer a.wakeLoop()
	defer a.onPanic.Recover("scheduling a sync", nil)
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, t := range tasks {
		t.nextRun = time.Now().Add(fastSyncInterval) // a fallback in case the code below panics
	}
	a.onPanic.Run("identifying the client", a.updateIdentity)
	if err != nil {
		a.logFailure(err)
		queueHook(a, a.opts.hooks.Failed, errtext.Public(err))
	}
	next := a.nextAttempt(tasks[0], err, time.Now())
	for _, t := range tasks {
		t.lastErr = err
		t.hasSucceeded = t.hasSucceeded || err == nil
		t.retry = tasks[0].retry
		t.nextRun = next
	}
	if a.lastTransport == TransportRPC && a.control.Transport() == TransportTopics {
		for _, t := range a.tasks() {
			if !slices.Contains(tasks, t) {
				t.runNoLaterThan(time.Now()) // a pause that an RPC caused does not apply to the topics
			}
		}
	}
	a.lastTransport = cmp.Or(a.control.Transport(), a.lastTransport)
	a.updateStatus(func(s *Status) {
		s.Err = joinDistinct(a.disabledReason, a.pollTask.lastErr, a.reportTask.lastErr)
		s.PollErr = errtext.Public(a.pollErr())
		s.Transport = a.control.Transport()
		s.User = a.identity.User
		s.Interval = a.interval()
	})
	a.logIfHealthy()
}

// nextRegularSync returns when the next sync is due if nothing fails. It picks a new time if the previous
// time has passed or is more than one interval away. In the second case, it also moves the tasks that were
// waiting for that time. The caller must hold a.mu.
func (a *agent) nextRegularSync(now time.Time) time.Time {
	interval := a.interval()
	if now.Before(a.fastSyncUntil) {
		interval = min(interval, fastSyncInterval)
	}
	previous := a.regularSyncAt
	switch wait := previous.Sub(now); {
	case previous.IsZero(): // spread out the syncs of clients that started together
		a.regularSyncAt = now.Add(jitter(interval))
	case wait <= 0 || wait > interval:
		a.regularSyncAt = now.Add(slightJitter(interval))
		for _, t := range a.tasks() {
			if t.hasRun() && !t.nextRun.After(previous) {
				t.runNoLaterThan(a.regularSyncAt)
			}
		}
	}
	return a.regularSyncAt
}

// interval returns the time between syncs. The caller must hold a.mu.
func (a *agent) interval() time.Duration {
	if cmp.Or(a.control.Transport(), a.lastTransport) == TransportRPC {
		return kgox.Option[time.Duration](a.cl, kgo.MetadataMaxAge)
	}
	return a.control.Interval()
}

// jitter returns a random duration between d/2 and d.
func jitter(d time.Duration) time.Duration { return d/2 + rand.N(max(d/2, 1)) }

// slightJitter returns a duration that is up to 10% shorter than d, so that a sync is never late.
func slightJitter(d time.Duration) time.Duration { return d - rand.N(max(d/10, 1)) }
