package client

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/twmb/franz-go/pkg/kgo"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	// permanentErrorPause is the base wait before a retry after a permanent error, such as a denied request
	// or a cluster with neither the topics nor the RPCs (see nextAttempt). It also caps the wait after
	// throttling.
	permanentErrorPause = time.Hour
	// After its overrides change, a client syncs at least every fastSyncInterval for fastSyncDuration, so
	// that operators see the effect and can undo it quickly.
	fastSyncInterval = 30 * time.Second
	fastSyncDuration = 10 * time.Minute
)

// schedule tracks when a client next polls for overrides and when it next reports.
type schedule struct {
	pollTask, reportTask task

	regularSyncAt  time.Time             // the next sync of the tasks that are not retrying
	fastSyncUntil  time.Time             // see fastSyncInterval
	reportedStates []pushconfig.Override // the override states in the last report
}

// task is one of the two halves of a sync: the poll or the report. Each task fails and is retried
// independently.
type task struct {
	semaphore    chan struct{} // serializes runs; a channel, so that the wait can be canceled
	nextRun      time.Time     // zero while a scheduled run is in progress
	lastErr      error         // the result of the last attempt
	hasSucceeded bool
	backoff      *backoff.ExponentialBackOff // nil after a success
}

// runNoLaterThan moves the task's next run forward to deadline. It has no effect during a scheduled run.
func (t *task) runNoLaterThan(deadline time.Time) {
	if t.nextRun.After(deadline) {
		t.nextRun = deadline
	}
}

// scheduleReportIfSettled schedules an early report once an override that was reported as pending is no
// longer pending. Until that report, operators see the previous value as effective.
func (a *agent) scheduleReportIfSettled(now time.Time) {
	const delay = 2 * time.Second // lets the other keys of the same change settle
	status := a.status.Load()
	hasSettled := func(reported pushconfig.Override) bool {
		current, _ := status.Override(reported.Key)
		return reported.State == pushconfig.Pending && current.State != pushconfig.Pending
	}
	if a.reportTask.lastErr == nil && slices.ContainsFunc(a.reportedStates, hasSettled) {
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
		a.logFailure(err, tasks[0].lastErr)
		queueHook(a, a.opts.hooks.Failed, errtext.Public(err))
	}
	next := a.nextAttempt(tasks[0], err, time.Now())
	for _, t := range tasks {
		t.lastErr = err
		t.nextRun = next
	}
	a.updateStatus(func(s *Status) {
		s.Err = joinDistinct(a.disabledReason, a.pollTask.lastErr, a.reportTask.lastErr)
		s.Transport = a.control.Transport()
		s.User = a.identity.User
	})
}

// nextAttempt returns when a task should run again after an attempt that ended with err. It also updates the
// task's backoff and records a success.
func (a *agent) nextAttempt(t *task, err error, now time.Time) time.Time {
	regularSyncAt := a.nextRegularSync(now)
	throttled, isThrottled := errors.AsType[*control.ThrottledError](err)
	switch {
	case err == nil:
		t.backoff = nil
		t.hasSucceeded = true
	case isThrottled:
		return now.Add(min(throttled.Until.Sub(now), permanentErrorPause))
	case isPermanent(err) && t.hasSucceeded && a.control.Transport() != TransportRPC:
		// The task worked before, so a deleted topic or ACL may be restored soon. Keep the regular interval.
	case isPermanent(err):
		return now.Add(permanentErrorPause + jitter(permanentErrorPause)/2) // 75 to 90 minutes
	default:
		if t.backoff == nil {
			t.backoff = a.newBackoff()
		}
		// Once the backoff is exhausted, one attempt per interval is enough.
		if d := t.backoff.NextBackOff(); d != backoff.Stop {
			return now.Add(min(d, regularSyncAt.Sub(now)))
		}
	}
	return regularSyncAt
}

// nextRegularSync returns when the next sync is due if nothing fails. It picks a new time if the previous
// time has passed or is more than one interval away.
func (a *agent) nextRegularSync(now time.Time) time.Time {
	interval := a.interval()
	if now.Before(a.fastSyncUntil) {
		interval = min(interval, fastSyncInterval)
	}
	switch wait := a.regularSyncAt.Sub(now); {
	case a.regularSyncAt.IsZero(): // spread out the syncs of clients that started together
		a.regularSyncAt = now.Add(jitter(interval))
	case wait <= 0 || wait > interval:
		// Sync up to 10% early, but never late. The +1 keeps the argument of rand.N positive.
		a.regularSyncAt = now.Add(interval - rand.N(interval/10+1))
	}
	return a.regularSyncAt
}

// interval returns the time between syncs: the cluster's interval if it is known, or else the client's
// kgo.MetadataMaxAge.
func (a *agent) interval() time.Duration {
	return cmp.Or(a.control.Interval(), kgox.Option[time.Duration](a.cl, kgo.MetadataMaxAge))
}

// newBackoff returns a backoff with the client's retry settings. As in Kafka's clients, each pause is twice
// the previous pause with 20% jitter, so pauses always grow until they reach the maximum.
func (a *agent) newBackoff() *backoff.ExponentialBackOff {
	readDuration := func(key string, fallback time.Duration) time.Duration {
		e, _ := a.configSource.Read(key, pushconfig.Producer)
		if n, err := strconv.Atoi(e.Value); err == nil {
			return time.Duration(n) * time.Millisecond
		}
		return fallback
	}
	return backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(readDuration("retry.backoff.ms", 100*time.Millisecond)),
		backoff.WithMultiplier(2),
		backoff.WithRandomizationFactor(0.2),
		backoff.WithMaxInterval(readDuration("retry.backoff.max.ms", time.Second)),
		backoff.WithMaxElapsedTime(cmp.Or(kgox.Option[time.Duration](a.cl, kgo.RetryTimeout), time.Minute)),
	)
}

// jitter returns a random duration between d/2 and d.
func jitter(d time.Duration) time.Duration { return d/2 + rand.N(max(d/2, 1)) }

// isPermanent reports whether a retry cannot fix err until something changes: a broker rejected the request
// with a non-retriable error, the cluster offers no transport, or the client's user is unknown.
func isPermanent(err error) bool {
	return errors.Is(err, cfgerrors.ErrUnsupported) || errors.Is(err, control.ErrNoUser) || cfgerrors.Final(err)
}
