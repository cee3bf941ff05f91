package notify

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Hooks is converted from client.Hooks, which documents the fields.
type Hooks struct {
	Reported func(context.Context, *pushconfig.Report)
	Changed  func(context.Context, pushconfig.Override)
	Failed   func(context.Context, error)
}

// maxQueuedHooks limits the calls that wait for a blocked hook.
const maxQueuedHooks = 100

type hookCall struct {
	call     func(context.Context)
	isChange bool // unlike a report or a failure, a change does not repeat itself
}

// QueueFailed queues the Failed hooks for CallHooks.
func (n *Notifier) QueueFailed(err error) {
	for _, h := range n.hooks {
		queueHook(n, h.Failed, errtext.Public(err), false)
	}
}

// queueHook queues a call of hook, unless hook is nil. A full queue drops its oldest call, so that the application
// learns the latest state in the end.
func queueHook[E any](n *Notifier, hook func(context.Context, E), event E, isChange bool) {
	if hook == nil {
		return
	}
	n.queuedHooks = append(n.queuedHooks, hookCall{func(ctx context.Context) { hook(ctx, event) }, isChange})
	if len(n.queuedHooks) <= maxQueuedHooks {
		return
	}
	i := max(0, slices.IndexFunc(n.queuedHooks, func(c hookCall) bool { return !c.isChange }))
	n.queuedHooks = slices.Delete(n.queuedHooks, i, i+1)
	if !n.hasDropped {
		n.hasDropped = true
		n.log.Log(kgo.LogLevelWarn, "kcfg: a hook has not returned, so the oldest calls of hooks are dropped")
	}
}

// CallHooks calls the queued hooks on a new goroutine, and then onDone. It does nothing while earlier hooks are still
// running. Nothing waits for that goroutine, because a hook may block or close the client.
func (n *Notifier) CallHooks(ctx context.Context, onDone func()) {
	if len(n.queuedHooks) == 0 || n.callingHooks.Swap(true) {
		return
	}
	hooks := n.queuedHooks
	n.queuedHooks, n.hasDropped = nil, false
	go func() {
		defer onDone()
		defer n.callingHooks.Store(false) // also if a hook calls runtime.Goexit
		for _, hook := range hooks {
			if ctx.Err() == nil {
				n.isHookNew.Store(true)
				n.log.OnPanic.Run("a hook", func() { hook.call(ctx) })
			}
		}
	}()
}

// MayHookRefresh reports whether a Refresh may come from a hook: one is running, and no Refresh has started since it was
// called. So a hook that blocks is suspected only once.
func (n *Notifier) MayHookRefresh() bool { return n.callingHooks.Load() && n.isHookNew.Load() }

// RefreshStarted records the start of a Refresh for MayHookRefresh.
func (n *Notifier) RefreshStarted() { n.isHookNew.Store(false) }
