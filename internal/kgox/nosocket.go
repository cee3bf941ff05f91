package kgox

import (
	"context"
	"reflect"
)

// withoutSockets returns a context with which a net.Dialer fails before it opens a socket. To all other code, it
// is an ordinary context, so kgo has no reason to reject it, as it might an expired timeout or an invalid address.
func withoutSockets(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	return &noSocketContext{ctx, cancel}, cancel
}

type noSocketContext struct {
	context.Context //nolint:containedctx // it is a derived context
	cancel          context.CancelCauseFunc
}

// Value cancels the context when package net looks for the hooks of httptrace, which is how each dial begins.
func (c *noSocketContext) Value(key any) any {
	if t := reflect.TypeOf(key); t != nil && t.PkgPath() == "internal/nettrace" {
		c.cancel(errNeverDials)
	}
	return c.Context.Value(key)
}
