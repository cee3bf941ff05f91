package client

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/override"
	"github.com/kcfg-go/kcfg/internal/panics"
	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// agent reports one client's configuration and applies its overrides. The agent's loop starts the work that
// is due and never waits for the cluster: syncs, hooks and extra heartbeats run on separate goroutines.
type agent struct {
	opts         *options
	cl           *kgo.Client
	configSource *pushconfig.Source // reads the configuration from the client's kgo options
	control      *control.Control   // sends kcfg's own requests to the cluster
	instanceID   string
	createdAt    time.Time
	clientIndex  int // the number of earlier clients of the same Reporter or Plugin

	// replacedHook is true if the agent replaced its Reporter or Plugin among the client's hooks, so that kgo
	// calls the agent directly.
	replacedHook bool
	onClosed     func() // removes the agent from its Reporter or Plugin

	overrider      *override.Overrides // edits the client's requests; nil if the client only reports
	wrapped        wrappedValues
	releaseJoin    func() // unblocks the first JoinGroup, which waits for the first poll
	disabledReason error  // why overrides are off, if the self-test failed or the Plugin is embedded

	ctx             context.Context //nolint:containedctx // canceled when the client closes
	cancel          context.CancelFunc
	loopDone        chan struct{}  // closed after the loop, the workers and deregistration have finished
	workers         sync.WaitGroup // the goroutines of syncs, session timeout updates and extra heartbeats
	wake            chan struct{}
	refreshRequests chan chan error // each Refresh sends the channel on which it waits for the result

	connected         atomic.Bool            // the application has connected to a broker
	hasProduced       atomic.Bool            // the application has written a Produce request
	isClassicMember   atomic.Bool            // the client has written a JoinGroup request for its group
	mayBeListed       atomic.Bool            // a report may have reached the cluster, so Close should deregister
	sendingHeartbeats atomic.Bool            // the goroutine of startHeartbeats is running
	callingHooks      atomic.Bool            // the goroutine of callHooks is running
	status            atomic.Pointer[Status] // readers need no lock; writers hold mu

	onPanic panics.Handler
	panics  panicState

	// mu guards the fields below. It is not held during a request or a hook.
	mu sync.Mutex
	schedule
	overrideInputs
	health
	queuedHooks   []func(context.Context)
	describedKind pushconfig.Kind // the client's kind when its configuration was last collected
	warnedKeys    map[string]bool // the keys that warnNotReported has logged
}

// newAgent creates the agent of a client. The agent does not sync until start is called.
func newAgent(cl *kgo.Client, o *options) *agent {
	a := &agent{
		opts:            o,
		cl:              cl,
		configSource:    pushconfig.NewSource(cl),
		instanceID:      newInstanceID(),
		createdAt:       time.Now(),
		releaseJoin:     func() {},
		onClosed:        func() {},
		wake:            make(chan struct{}, 1),
		refreshRequests: make(chan chan error),
		loopDone:        make(chan struct{}),
		warnedKeys:      make(map[string]bool),
	}
	a.pollTask.semaphore = make(chan struct{}, 1)
	a.reportTask.semaphore = make(chan struct{}, 1)
	a.status.Store(&Status{Instance: a.instanceID, Interval: control.DefaultInterval})
	a.onPanic = a.panicHandler(&a.panics.other)
	a.control = control.New(control.Config{
		Client:    cl,
		TLS:       kgox.Option[*tls.Config](cl, kgo.DialTLSConfig),
		Dial:      kgox.Dialer(cl),
		Transport: o.transport,
		Names:     control.DefaultNames(o.topicsPrefix),
		Protocol:  o.protocol,
		User:      o.user,
		Log:       a.log,
		OnPanic:   a.panicHandler(&a.panics.connection),
	})
	a.ctx, a.cancel = context.WithCancel(cl.Context())
	return a
}

// newInstanceID returns a random version 4 UUID in the format that reports use.
func newInstanceID() string {
	var b [16]byte
	_, _ = rand.Read(b[:])  // crypto/rand.Read never returns an error
	b[6] = b[6]&0x0f | 0x40 // version
	b[8] = b[8]&0x3f | 0x80 // variant
	return wire.FormatInstanceID(b)
}

// firstSyncDelay postpones the first sync so that it does not compete for CPU with the client's first
// requests. A group member that accepts overrides skips the delay, because its first join waits for the poll.
const firstSyncDelay = 100 * time.Millisecond

// start starts the agent's goroutine, which runs until the client closes and then deregisters the client. The
// first sync begins delay after the application's first connection.
func (a *agent) start(delay time.Duration) {
	if a.overrider == nil || kgox.Option[string](a.cl, kgo.ConsumerGroup) == "" {
		delay = max(delay, firstSyncDelay)
	}
	go func() {
		defer close(a.loopDone)
		a.onPanic.Run("the sync loop", func() {
			if a.awaitFirstUse(delay) {
				a.loop()
			}
		})
		a.releaseJoin()
		a.workers.Wait()
		a.onPanic.Run("deregistration", a.deregister)
	}()
}

// awaitFirstUse waits until the application connects or calls Refresh, and then schedules or starts the first
// sync. It returns false if the client closes first.
func (a *agent) awaitFirstUse(delay time.Duration) bool {
	// If the agent did not replace its Reporter or Plugin, kgo does not call the agent's OnBrokerConnect. The
	// only sign that this client has connected is then that it has discovered brokers, so check for them
	// periodically.
	for pause := firstSyncDelay; !a.connected.Load() && (a.replacedHook || len(a.cl.DiscoveredBrokers()) == 0); {
		var recheck <-chan time.Time
		if !a.replacedHook {
			recheck = time.After(pause)
		}
		select {
		case <-recheck:
			pause = min(2*pause, time.Minute)
		case <-a.wake:
			pause = firstSyncDelay
		case result := <-a.refreshRequests:
			a.startRefresh(result)
			return true
		case <-a.ctx.Done():
			return false
		}
	}
	for _, t := range a.tasks() {
		t.nextRun = time.Now().Add(delay)
	}
	return true
}

// loop calls step whenever work is due or the loop is woken, until the client closes.
func (a *agent) loop() {
	// The first join proceeds without overrides if the first poll takes too long.
	defer time.AfterFunc(maxPollWait, a.releaseJoin).Stop()
	for !a.isClosed() {
		wait := panicPause
		a.onPanic.Run("the sync loop", func() { wait = a.step() })
		select {
		case <-time.After(wait):
		case <-a.wake:
		case result := <-a.refreshRequests:
			a.startRefresh(result)
		case <-a.ctx.Done():
		}
	}
}

// step updates the effective values and starts the hooks and tasks that are due. It returns how long the loop
// may sleep before the next step.
func (a *agent) step() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	// Each stage recovers separately, so that trials still expire and a poll can still remove
	// an override that causes a panic.
	a.onPanic.Run("identifying the client", a.updateIdentity)
	var rejoinAt time.Time
	nextUpdate := now.Add(panicPause)
	a.onPanic.Run("applying overrides", func() { nextUpdate, rejoinAt = a.updateEffectiveValues(now) })
	a.scheduleReportIfSettled(now)
	recheckAt := a.scheduleProblemReport(now)
	a.callHooks()
	if !a.callingHooks.Load() { // a hook that blocks delays the next sync
		if due := a.claimDueTasks(now); len(due) > 0 {
			lookup := a.lookupFor(due)
			a.workers.Go(func() { a.runSync(due, lookup) })
		}
	}
	wait := a.interval()
	for _, deadline := range []time.Time{a.pollTask.nextRun, a.reportTask.nextRun, nextUpdate, rejoinAt, recheckAt} {
		if deadline.After(now) {
			wait = min(wait, deadline.Sub(now))
		}
	}
	return wait
}

// wakeLoop makes the loop run another step. It never blocks.
func (a *agent) wakeLoop() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

func (a *agent) isClosed() bool { return a.ctx.Err() != nil }

// OnNewClient removes the agent from a client that borrowed another client's hooks through OptValue.
// The borrower's connections and requests must not count as those of the agent's client.
func (a *agent) OnNewClient(cl *kgo.Client) {
	if cl != a.cl {
		kgox.ReplaceHook(cl, a, noopHook{})
	}
}

// noopHook replaces a hook that was removed from a client.
type noopHook struct{}

// OnNewClient does nothing. kgo rejects a hook that implements no hook interface.
func (noopHook) OnNewClient(*kgo.Client) {}

// OnBrokerConnect implements kgo.HookBrokerConnect. It binds the new connection to this client's overrides.
func (a *agent) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if err != nil {
		return
	}
	if a.overrider != nil {
		a.overrider.Bind(conn)
	}
	a.connected.Store(true)
	a.wakeLoop() // the new connection may lead to another cluster
}

// OnBrokerRead implements kgo.HookBrokerRead. It detects the SyncGroup response that completes a join.
func (a *agent) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.SyncGroup.Int16() && err == nil && a.overrider != nil {
		a.overrider.Group.Synced()
		a.wakeLoop() // a rejoin may have waited for this join
	}
}

// OnClientClosed implements kgo.HookClientClosed. It stops the agent and waits for deregistration.
func (a *agent) OnClientClosed(cl *kgo.Client) {
	if cl != a.cl { // another client borrowed this hook
		return
	}
	a.cancel()
	<-a.loopDone
	a.onClosed()
}

func (a *agent) log(level kgo.LogLevel, msg string, keyvals ...any) {
	loggerOf(a.opts, a.cl).LogOr(a.onPanic, level, msg, keyvals...)
}

func loggerOf(o *options, cl *kgo.Client) panics.Logger {
	return panics.Logger{Dedicated: o.logger, Client: kgox.Option[kgo.Logger](cl, kgo.WithLogger)}
}
