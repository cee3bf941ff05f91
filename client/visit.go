package client

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	visitTimeout   = 20 * time.Second
	goodbyeTimeout = 500 * time.Millisecond
	// patience is how long the first join of a group waits for the overrides, and a report for
	// the look before it.
	patience = 3 * time.Second
)

// visit describes the client, looks for overrides, applies them, and reports what is so. It does
// only the given parts.
func (a *agent) visit(parts []*part) {
	if len(parts) == 0 {
		return
	}
	earlierPanic := a.panics.connection.Load()
	if err := a.onPanic.Call("a sync", func() error { return a.syncParts(parts) }); err != nil {
		a.releaseJoin()
		a.finish(err, parts...)
	}
	if !a.anyFailed(parts) {
		a.panics.connection.CompareAndSwap(earlierPanic, nil)
	}
}

// anyFailed reports whether the last attempt of any of the parts failed.
func (a *agent) anyFailed(parts []*part) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(parts, func(p *part) bool { return p.err != nil })
}

// locked calls f with a.mu held, and releases the lock even if f panics.
func (a *agent) locked(f func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f()
}

// syncParts runs the parts, which record their own results. It returns an error if none could start.
func (a *agent) syncParts(parts []*part) error {
	ctx, cancel := context.WithTimeout(a.life, visitTimeout)
	defer cancel()
	v := a.ctl.NewSession()
	defer v.CloseConns()

	var self pushconfig.Report
	a.locked(func() { self = a.describe() })
	if err := v.Discover(ctx, a.anyFailed(parts)); err != nil {
		return err
	}
	looked := make(chan struct{})
	go func() {
		defer close(looked)
		if p := &a.overridesPart; slices.Contains(parts, p) {
			a.try(ctx, p, func() error { return a.look(ctx, v, self) })
			a.releaseJoin()
		}
	}()
	if p := &a.reportPart; slices.Contains(parts, p) {
		select {
		case <-looked:
		case <-time.After(patience):
		}
		a.try(ctx, p, func() error { return a.report(ctx, v, self) })
	}
	<-looked
	return nil
}

// try does a part, once the same part of another visit has ended.
func (a *agent) try(ctx context.Context, p *part, do func() error) {
	select {
	case p.turn <- struct{}{}:
		a.finish(a.onPanic.Call("a sync", do), p)
		<-p.turn
	case <-ctx.Done():
		a.finish(context.Cause(ctx), p)
	}
}

// look asks for the overrides and applies them. An error changes nothing.
func (a *agent) look(ctx context.Context, v *control.Session, self pushconfig.Report) error {
	began := time.Now()
	all, err := v.PollOverrides(ctx, a.o.accept)
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.identify(); err == nil && v.Cluster() == a.identity.Cluster {
		a.take(all, a.upToDate(self), began, v.LastChangeTime())
	}
	a.apply(time.Now())
	return err
}

// report completes the description with what the visit has found, and sends it.
func (a *agent) report(ctx context.Context, v *control.Session, self pushconfig.Report) error {
	if a.ov == nil {
		v.ReadInterval(ctx)
	}
	a.locked(func() { self = a.upToDate(self) })
	r := a.complete(self, v.Cluster())
	a.listed.Store(true) // also if Close comes before the answer
	sent, err := v.SendReport(ctx, r)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reported = slices.Clone(r.Overrides)
	if sent {
		a.change(func(s *Status) { s.Reported = time.Now() })
		queueHook(a, a.o.hooks.Reported, r)
	}
	return err
}

// refresh visits now.
func (a *agent) refresh(ctx context.Context) error {
	answer := make(chan error, 1)
	for ask := a.refreshes; ; ask = nil {
		select {
		case ask <- answer:
		case err := <-answer:
			return errtext.Public(err)
		case <-a.life.Done():
			return cfgerrors.ErrClosed
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func (a *agent) startRefresh(answer chan<- error) {
	a.workers.Go(func() {
		if a.visit(a.parts()); !a.isClosed() {
			answer <- a.status.Load().Err // without earlier panics
		}
	})
}

// goodbye takes the client off the list at once. It is best effort: Close waits for it.
func (a *agent) goodbye() {
	// kgo has closed these by now.
	closing := slices.ContainsFunc(kgox.Option[[]sasl.Mechanism](a.cl, kgo.SASL), func(m sasl.Mechanism) bool {
		_, ok := m.(sasl.ClosingMechanism)
		return ok
	})
	if !a.listed.Load() || closing || final(a.reportPart.err) {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(a.life), goodbyeTimeout)
	defer cancel()
	v := a.ctl.NewSession()
	defer v.CloseConns()
	if err := v.Deregister(ctx, a.instance); err != nil {
		a.log(kgo.LogLevelDebug, "kcfg: could not deregister; the client stays listed until its report expires", "err", err)
	}
}
