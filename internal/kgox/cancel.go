package kgox

import (
	"context"
	"errors"
	"net"
	"runtime"

	"github.com/twmb/franz-go/pkg/kgo"
)

// CancelAsTimeout returns the context for a call that kcfg makes to the application's SASL mechanism or dialer. It has
// the values and the deadline of ctx, and ends with ctx, but always with context.DeadlineExceeded.
//
// A token cache or a tunnel can share one attempt among its callers. If kcfg starts the attempt, the application's kgo
// client joins it, and kcfg then gives up, that client receives kcfg's error. kgo retries after a timeout, but after
// context.Canceled, it stops its group member for good. Close is no exception, because other clients can share the attempt.
func CancelAsTimeout(ctx context.Context) context.Context { return timeoutContext{ctx} }

type timeoutContext struct {
	context.Context //nolint:containedctx // it is a derived context
}

// Err implements context.Context.
func (c timeoutContext) Err() error {
	if c.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

// Value implements context.Context. context.Cause and derived contexts would otherwise find the parent through Value,
// and take its error instead of calling Err.
func (c timeoutContext) Value(key any) any {
	if key == (kcfgCallKey{}) {
		return true
	}
	return context.WithoutCancel(c.Context).Value(key)
}

type kcfgCallKey struct{}

// IsKcfgCall reports whether ctx derives from [CancelAsTimeout]. It lets a test's dialer recognize kcfg's own connections.
func IsKcfgCall(ctx context.Context) bool { return ctx.Value(kcfgCallKey{}) != nil }

// AfterFunc lets package context cancel a derived context without a goroutine that waits.
func (c timeoutContext) AfterFunc(f func()) (stop func() bool) {
	return context.AfterFunc(c.Context, f)
}

// SASLContext is the context for one authentication of kcfg. A mechanism may keep it, as a token source does, because
// kgo passes a context that lasts until the client closes. So it outlasts its sync, unless the sync ends during a call.
// It ends as described for [CancelAsTimeout].
type SASLContext struct {
	context.Context                 //nolint:containedctx // it is a derived context
	sync            context.Context //nolint:containedctx // see BeginCall
	cancel          context.CancelFunc
}

// NewSASLContext returns a context with the values of sync, which ends once both sync and the client have ended.
func NewSASLContext(sync context.Context, cl *kgo.Client) *SASLContext {
	inner, cancel := context.WithCancel(context.WithoutCancel(sync))
	// Unless Value leads to one of package context's own types, each derived context needs a goroutine. If the mechanism
	// forgets to cancel such a context, that goroutine would remain until the client closes.
	outer, unused := context.WithCancel(timeoutContext{inner})
	_ = unused // outer must end only with the error of its parent
	ctx := &SASLContext{outer, sync, cancel}
	stop := context.AfterFunc(cl.Context(), func() { context.AfterFunc(sync, cancel) })
	runtime.AddCleanup(ctx, func(stop func() bool) { stop() }, stop) // or the client would remember every authentication
	return ctx
}

// BeginCall makes the context end with its sync, until end is called. A call that hangs could otherwise block the
// application's own authentication for good.
func (c *SASLContext) BeginCall() (end func() bool) { return context.AfterFunc(c.sync, c.cancel) }

// DialForKcfg calls the application's dialer with [CancelAsTimeout]. A dial that kcfg has canceled still returns
// context.Canceled, because kgo would log a timeout as a failure to connect.
func DialForKcfg(ctx context.Context, dial DialFunc, network, host string) (net.Conn, error) {
	conn, err := dial(CancelAsTimeout(ctx), network, host)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) {
		return nil, ctx.Err()
	}
	return conn, err
}

type kcfgRequestKey struct{}

// MarkAsKcfg returns the context for a request that kcfg sends through the application's client, and may cancel.
func MarkAsKcfg(ctx context.Context) context.Context {
	return context.WithValue(ctx, kcfgRequestKey{}, true)
}

// WrapMarkedDials returns a dialer that uses [DialForKcfg] if the context is from [MarkAsKcfg]. The application's own
// requests dial as before.
func WrapMarkedDials(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		if ctx.Value(kcfgRequestKey{}) != nil {
			return DialForKcfg(ctx, dial, network, host)
		}
		return dial(ctx, network, host)
	}
}
