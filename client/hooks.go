package client

import (
	"context"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// Hooks notify the application about reports and overrides. Any hook may be nil. Hooks run one at a
// time on a kcfg goroutine, and their context is canceled when the client closes. A hook that
// blocks delays the next sync, but never the kgo client.
//
// A panic in a hook is recovered, logged with its stack, and recorded in [Status.Err]. Overrides
// stay applied, and the hook is called again for later events.
type Hooks struct {
	// Reported is called after the client sends a report.
	Reported func(context.Context, *pushconfig.Report)
	// Changed is called when an override changes its state or value, or is removed. After a
	// removal, State is empty and the value configured in the application is effective again.
	Changed func(context.Context, pushconfig.Override)
	// Failed is called after a sync fails. Applied overrides stay in effect.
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
