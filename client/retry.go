package client

import (
	"cmp"
	"errors"
	"strconv"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/twmb/franz-go/pkg/kgo"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/panics"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// The retry rule: a transient error is retried with exponential backoff, and any other failure after
// earlyRetryDelay. If the task still fails, it is retried once per interval. Only throttling and the errors of
// needsLongPause make the client wait longer. A client that has yet to poll runs without its overrides, so it
// retries a transient error at least every earlyRetryDelay.
const (
	earlyRetryDelay = 30 * time.Second
	// longPause is the base wait after an error of needsLongPause. It also caps the wait after throttling.
	longPause = time.Hour
)

// retryState tracks the failures of a task since its last success.
type retryState struct {
	backoff      *backoff.ExponentialBackOff
	backoffs     int                     // the number of pauses that backoff has returned
	customPause  func(int) time.Duration // the application's kgo.RetryBackoffFn, or nil
	notBefore    time.Time               // the end of customPause's last pause
	retriedEarly bool
}

// nextAttempt returns when a task should run again after an attempt that ended with err, and updates the
// task's retry state. The caller must hold a.mu.
func (a *agent) nextAttempt(t *task, err error, now time.Time) time.Time {
	next := a.nextRegularSync(now)
	if err == nil {
		t.retry = nil
		return next
	}
	if t.retry == nil {
		t.retry = a.newRetryState()
	}
	retry := t.retry
	if isPermanent(t.lastErr) { // a transient error that follows gets a full backoff
		retry.backoff.Reset()
		retry.backoffs = 0
	}
	throttled, isThrottled := errors.AsType[*control.ThrottledError](err)
	switch {
	case isThrottled:
		next = timex.Earliest(throttled.Until, now.Add(longPause))
	case a.needsLongPause(t, err):
		next = now.Add(longPause + jitter(longPause)/2) // 75 to 90 minutes
	case !isPermanent(err):
		if pause := retry.backoff.NextBackOff(); pause != backoff.Stop {
			retry.backoffs++
			next = timex.Earliest(next, now.Add(pause))
		}
		if t == &a.pollTask && a.polledAt.IsZero() && isTransient(err) {
			next = timex.Earliest(next, t.startedAt.Add(slightJitter(earlyRetryDelay)))
		}
	case !retry.retriedEarly:
		retry.retriedEarly = true
		if !a.earlyRetryAt.After(now) {
			a.earlyRetryAt = now.Add(slightJitter(earlyRetryDelay))
		}
		next = timex.Earliest(next, a.earlyRetryAt)
	}
	if retry.customPause != nil {
		// The count stops with the backoff, as kgo's does, so a function without a maximum stays bounded.
		var pause time.Duration
		a.onPanic.Run("kgo.RetryBackoffFn", func() { pause = retry.customPause(max(1, retry.backoffs)) })
		retry.notBefore = now.Add(pause)
	}
	return timex.Latest(next, retry.notBefore)
}

// needsLongPause reports whether err is UNSUPPORTED_VERSION or the broker's rejection of a PushConfig. KIP-1324
// retries neither, and the same request would get the same response.
func (a *agent) needsLongPause(t *task, err error) bool {
	if errors.Is(err, cfgerrors.ErrUnsupported) {
		return a.control.Transport() == TransportRPC || !t.hasSucceeded
	}
	_, rejected := errors.AsType[*control.RejectedPushError](err)
	return rejected
}

// isPermanent reports whether a retry cannot fix err until something changes: a broker rejected the request
// with a non-retriable error, the cluster offers no transport, or the client's user is unknown.
func isPermanent(err error) bool {
	return errors.Is(err, cfgerrors.ErrUnsupported) || errors.Is(err, control.ErrNoUser) || cfgerrors.Final(err)
}

// isTransient reports whether err is a failure that may end by itself, unlike a rejection or a panic.
func isTransient(err error) bool {
	_, panicked := errors.AsType[*panics.Error](err)
	return err != nil && !panicked && !isPermanent(err)
}

// newRetryState starts a backoff with the client's retry settings. As in Kafka's clients, each pause is twice
// the previous pause with 20% jitter, so pauses always grow until they reach the maximum.
func (a *agent) newRetryState() *retryState {
	retry := new(retryState)
	initial, isDefault := a.readMillis("retry.backoff.ms")
	longest, _ := a.readMillis("retry.backoff.max.ms")
	if !isDefault { // pushconfig reads the two keys only from kgo's own function
		retry.customPause = kgox.Option[func(int) time.Duration](a.cl, kgo.RetryBackoffFn)
		initial = 100 * time.Millisecond
		longest = time.Second
	}
	retry.backoff = backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(initial),
		backoff.WithMultiplier(2),
		backoff.WithRandomizationFactor(0.2),
		backoff.WithMaxInterval(longest),
		backoff.WithMaxElapsedTime(cmp.Or(kgox.Option[time.Duration](a.cl, kgo.RetryTimeout), time.Minute)),
	)
	return retry
}

func (a *agent) readMillis(key string) (time.Duration, bool) {
	e, _ := a.configSource.Read(key, pushconfig.Producer)
	millis, err := strconv.Atoi(e.Value)
	return time.Duration(millis) * time.Millisecond, err == nil
}
