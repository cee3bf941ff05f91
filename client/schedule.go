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
	// refusedPause is how long a cluster is left alone that has refused something for good,
	// or that has neither topics nor RPCs.
	refusedPause = time.Hour
	// After its overrides changed, a client visits every busyInterval for a while, so that
	// operators see the effect and can undo it quickly.
	busyInterval = 30 * time.Second
	busyFor      = 10 * time.Minute
)

// schedule says when a client looks for overrides and when it reports.
type schedule struct {
	overridesPart, reportPart part

	regular   time.Time // the next visit of the parts that work
	busyUntil time.Time
	reported  []pushconfig.Override // the states in the last report
}

// part is one of the two things that a visit does. Each fails and is tried again alone.
type part struct {
	turn   chan struct{}               // a lock that a caller can give up waiting for
	next   time.Time                   // zero while it runs
	err    error                       // of the last try
	worked bool                        // at least once
	retry  *backoff.ExponentialBackOff // nil after a success
}

// hurry has a part that is not running begin by a time.
func (p *part) hurry(by time.Time) {
	if p.next.After(by) {
		p.next = by
	}
}

// reportIfSettled brings the next report forward once an override that was reported as pending has
// taken effect. Until then, operators see the previous value as effective.
func (a *agent) reportIfSettled(now time.Time) {
	const delay = 2 * time.Second // lets the other keys of the same change settle
	status := a.status.Load()
	settled := func(reported pushconfig.Override) bool {
		current, _ := status.Override(reported.Key)
		return reported.State == pushconfig.Pending && current.State != pushconfig.Pending
	}
	if a.reportPart.err == nil && slices.ContainsFunc(a.reported, settled) {
		a.reportPart.hurry(now.Add(delay))
	}
}

// parts returns those that the client has.
func (a *agent) parts() (parts []*part) {
	if a.ov != nil {
		parts = append(parts, &a.overridesPart)
	}
	if !a.o.noReport {
		parts = append(parts, &a.reportPart)
	}
	return parts
}

// takeDue returns the parts that are due, and counts them as running.
func (a *agent) takeDue(now time.Time) (due []*part) {
	for _, p := range a.parts() {
		if !p.next.IsZero() && !now.Before(p.next) {
			p.next, due = time.Time{}, append(due, p)
		}
	}
	return due
}

// finish notes how parts have ended, and plans their next try.
func (a *agent) finish(err error, parts ...*part) {
	if a.isClosed() {
		return
	}
	defer a.notify()
	defer a.onPanic.Recover("scheduling a sync", nil)
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, p := range parts {
		p.next = time.Now().Add(busyInterval) // in case planning panics
	}
	a.onPanic.Run("identifying the client", a.identify)
	if err != nil {
		a.logFailure(err, parts[0].err)
		queueHook(a, a.o.hooks.Failed, errtext.Public(err))
	}
	next := a.plan(parts[0], err, time.Now())
	for _, p := range parts {
		p.err, p.next = err, next
	}
	a.change(func(s *Status) {
		s.Err = joinDistinct(a.offReason, a.overridesPart.err, a.reportPart.err)
		s.Transport, s.User = a.ctl.Transport(), a.identity.User
	})
}

// plan returns when the next try of a part is due.
func (a *agent) plan(p *part, err error, now time.Time) time.Time {
	regular := a.nextRegular(now)
	throttled, isThrottled := errors.AsType[*control.ThrottledError](err)
	switch {
	case err == nil:
		p.retry, p.worked = nil, true
	case isThrottled:
		return now.Add(min(throttled.Until.Sub(now), refusedPause))
	case final(err) && p.worked && a.ctl.Transport() != TransportRPC: // a topic or a right may be back soon
	case final(err):
		return now.Add(refusedPause + jitter(refusedPause)/2)
	default:
		if p.retry == nil {
			p.retry = a.backoff()
		}
		if d := p.retry.NextBackOff(); d != backoff.Stop { // else one try an interval is enough
			return now.Add(min(d, regular.Sub(now)))
		}
	}
	return regular
}

// nextRegular returns when the next visit is due if all is well.
func (a *agent) nextRegular(now time.Time) time.Time {
	interval := a.interval()
	if now.Before(a.busyUntil) {
		interval = min(interval, busyInterval)
	}
	switch wait := a.regular.Sub(now); {
	case a.regular.IsZero(): // clients that start together do not stay together
		a.regular = now.Add(jitter(interval))
	case wait <= 0 || wait > interval:
		a.regular = now.Add(interval - rand.N(interval/10+1))
	}
	return a.regular
}

// interval is how often the client visits.
func (a *agent) interval() time.Duration {
	return cmp.Or(a.ctl.Interval(), kgox.Option[time.Duration](a.cl, kgo.MetadataMaxAge))
}

// backoff uses the client's own retry settings. As in Kafka's clients, each pause is twice the
// previous one with 20% jitter, so pauses always grow until they reach the maximum.
func (a *agent) backoff() *backoff.ExponentialBackOff {
	millis := func(key string, otherwise time.Duration) time.Duration {
		e, _ := a.src.Read(key, pushconfig.Producer)
		if n, err := strconv.Atoi(e.Value); err == nil {
			return time.Duration(n) * time.Millisecond
		}
		return otherwise
	}
	return backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(millis("retry.backoff.ms", 100*time.Millisecond)),
		backoff.WithMultiplier(2),
		backoff.WithRandomizationFactor(0.2),
		backoff.WithMaxInterval(millis("retry.backoff.max.ms", time.Second)),
		backoff.WithMaxElapsedTime(cmp.Or(kgox.Option[time.Duration](a.cl, kgo.RetryTimeout), time.Minute)),
	)
}

// jitter returns a random time from half of d to d.
func jitter(d time.Duration) time.Duration { return d/2 + rand.N(max(d/2, 1)) }

// final reports whether an error stays as long as nothing changes in the cluster: what
// a broker refused for good, and a cluster that has nothing for us.
func final(err error) bool {
	return errors.Is(err, cfgerrors.ErrUnsupported) || errors.Is(err, control.ErrNoUser) || cfgerrors.Final(err)
}
