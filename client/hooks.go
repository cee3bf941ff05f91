package client

import (
	"context"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// Hooks are called on a goroutine of the library, one at a time. They may block, which
// delays the next visit and never the kgo client. Their context ends when the client is
// closed. Each may be nil.
//
// A panic in a hook is recovered, logged with its stack, and recorded in [Status.Err]. Overrides
// stay applied, and the hook is called again for later events.
type Hooks struct {
	// Reported is called after the client has reported.
	Reported func(context.Context, *pushconfig.Report)
	// Changed is called after an override got another state or value, or went away.
	// Then its state is empty and its own value is in force.
	Changed func(context.Context, pushconfig.Override)
	// Failed is called after a visit failed. What is in force stays.
	Failed func(context.Context, error)
}

// queueHook has the loop call a hook. a.mu is held.
func queueHook[E any](a *agent, hook func(context.Context, E), event E) {
	if hook != nil {
		a.hooks = append(a.hooks, func(ctx context.Context) { hook(ctx, event) })
	}
}

// callHooks calls the hooks that are queued. Close does not wait for them, since they may call it.
func (a *agent) callHooks() {
	if len(a.hooks) == 0 || a.callingHooks.Swap(true) {
		return
	}
	hooks := a.hooks
	a.hooks = nil
	go func() {
		defer a.notify()
		defer a.callingHooks.Store(false) // also if a hook calls runtime.Goexit
		for _, hook := range hooks {
			if !a.isClosed() {
				a.onPanic.Run("a hook", func() { hook(a.life) })
			}
		}
	}()
}
