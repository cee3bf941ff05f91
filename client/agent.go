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

// agent reports one client and applies its overrides. Its loop starts what is due and never
// waits for the cluster: visits, hooks and added heartbeats have goroutines of their own.
type agent struct {
	o        *options
	cl       *kgo.Client
	src      *pushconfig.Source
	ctl      *control.Control
	instance string
	since    time.Time

	sequence int // how many clients the Reporter or Plugin had before

	ov          *override.Overrides // nil for a client that only reports
	wrapped     wrappedValues
	releaseJoin func() // lets the first join go on
	onClosed    func()
	offReason   error // why the client of a Plugin only reports

	life      context.Context //nolint:containedctx // the client's: Close ends it
	end       context.CancelFunc
	done      chan struct{}
	workers   sync.WaitGroup // visits and heartbeats
	wake      chan struct{}
	refreshes chan chan error

	adopted                      bool // kgo calls the agent's hooks, and not those of a Reporter
	connected, produces, listed  atomic.Bool
	addsHeartbeats, callingHooks atomic.Bool
	status                       atomic.Pointer[Status] // changed under mu

	onPanic panics.Handler
	panics  panicState

	// mu guards the fields below. It is not held during a request or a hook.
	mu sync.Mutex
	schedule
	overrides
	hooks  []func(context.Context) // that are to be called
	kind   pushconfig.Kind         // whose keys were warned of
	warned map[string]bool         // keys that are not reported
}

// newAgent returns the agent of a client. Call start.
func newAgent(cl *kgo.Client, o *options) *agent {
	a := &agent{
		o: o, cl: cl, src: pushconfig.NewSource(cl), instance: newInstance(), since: time.Now(),
		releaseJoin: func() {}, onClosed: func() {},
		wake: make(chan struct{}, 1), refreshes: make(chan chan error), done: make(chan struct{}),
		warned: make(map[string]bool),
	}
	a.overridesPart.turn, a.reportPart.turn = make(chan struct{}, 1), make(chan struct{}, 1)
	a.status.Store(&Status{Instance: a.instance})
	a.onPanic = a.panicHandler(&a.panics.other)
	a.ctl = control.New(control.Config{
		Client: cl, TLS: kgox.Option[*tls.Config](cl, kgo.DialTLSConfig), Dial: kgox.Dialer(cl),
		Transport: o.transport, Names: control.DefaultNames(o.prefix), Protocol: o.protocol, User: o.user, Log: a.log,
		OnPanic: a.panicHandler(&a.panics.connection),
	})
	a.life, a.end = context.WithCancel(cl.Context())
	return a
}

func newInstance() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // it never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return wire.InstanceText(b)
}

// firstDelay is how long the first visit leaves the processor to the client's first requests,
// unless a join waits for it.
const firstDelay = 100 * time.Millisecond

// start has the client visit the cluster after a time, which begins with the first
// connection that the application makes.
func (a *agent) start(delay time.Duration) {
	if a.ov == nil || kgox.Option[string](a.cl, kgo.ConsumerGroup) == "" {
		delay = max(delay, firstDelay)
	}
	go func() {
		defer close(a.done)
		a.onPanic.Run("the sync loop", func() {
			if a.awaitUse(delay) {
				a.run()
			}
		})
		a.releaseJoin()
		a.workers.Wait()
		a.onPanic.Run("deregistration", a.goodbye)
	}()
}

// awaitUse waits until the application uses the client, and plans the first visit. It returns
// false if the client was closed before.
func (a *agent) awaitUse(delay time.Duration) bool {
	// Behind a hook that embeds a Reporter, only its metadata tell that this client connected.
	for pause := firstDelay; !a.connected.Load() && (a.adopted || len(a.cl.DiscoveredBrokers()) == 0); {
		var poll <-chan time.Time
		if !a.adopted {
			poll = time.After(pause)
		}
		select {
		case <-poll:
			pause = min(2*pause, time.Minute)
		case <-a.wake:
			pause = firstDelay
		case answer := <-a.refreshes:
			a.startRefresh(answer)
			return true
		case <-a.life.Done():
			return false
		}
	}
	for _, p := range a.parts() {
		p.next = time.Now().Add(delay)
	}
	return true
}

// run does what is due until the client is closed.
func (a *agent) run() {
	defer time.AfterFunc(patience, a.releaseJoin).Stop()
	for !a.isClosed() {
		wait := panicPause
		a.onPanic.Run("the sync loop", func() { wait = a.step() })
		select {
		case <-time.After(wait):
		case <-a.wake:
		case answer := <-a.refreshes:
			a.startRefresh(answer)
		case <-a.life.Done():
		}
	}
}

// step does what is due, and returns how long to wait for the next step.
func (a *agent) step() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	// Each stage recovers separately, so that trials still expire and a poll can still remove
	// an override that causes a panic.
	a.onPanic.Run("identifying the client", a.identify)
	var rejoin time.Time
	nextApply := now.Add(panicPause)
	a.onPanic.Run("applying overrides", func() { nextApply, rejoin = a.apply(now) })
	a.reportIfSettled(now)
	a.callHooks()
	if !a.callingHooks.Load() { // a hook that blocks delays the next visit
		if due := a.takeDue(now); len(due) > 0 {
			a.workers.Go(func() { a.visit(due) })
		}
	}
	wait := a.interval()
	for _, t := range []time.Time{a.overridesPart.next, a.reportPart.next, nextApply, rejoin} {
		if t.After(now) {
			wait = min(wait, t.Sub(now))
		}
	}
	return wait
}

// notify wakes the loop.
func (a *agent) notify() {
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

func (a *agent) isClosed() bool { return a.life.Err() != nil }

// OnNewClient removes the agent from a client that borrowed another client's hooks through OptValue.
// The borrower's connections and requests must not count as those of the agent's client.
func (a *agent) OnNewClient(cl *kgo.Client) {
	if cl != a.cl {
		kgox.ReplaceHook(cl, a, noHook{})
	}
}

// noHook takes the place of a removed hook.
type noHook struct{}

// OnNewClient does nothing. kgo rejects a hook that implements no hook interface.
func (noHook) OnNewClient(*kgo.Client) {}

// OnBrokerConnect is for kgo.
func (a *agent) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if err != nil {
		return
	}
	if a.ov != nil {
		a.ov.Bind(conn)
	}
	a.connected.Store(true)
	a.notify() // it may be one to another cluster
}

// OnBrokerWrite is for kgo.
func (a *agent) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.Produce.Int16() && err == nil {
		a.produces.Store(true)
	}
}

// OnBrokerRead is for kgo.
func (a *agent) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if key == kmsg.SyncGroup.Int16() && err == nil && a.ov != nil {
		a.ov.Group.Synced()
	}
}

// OnClientClosed is for kgo.
func (a *agent) OnClientClosed(cl *kgo.Client) {
	if cl != a.cl { // another client borrowed this hook
		return
	}
	a.end()
	<-a.done
	a.onClosed()
}

func (a *agent) log(level kgo.LogLevel, msg string, keyvals ...any) {
	loggerOf(a.o, a.cl).LogOr(a.onPanic, level, msg, keyvals...)
}

func loggerOf(o *options, cl *kgo.Client) panics.Logger {
	return panics.Logger{Own: o.logger, Client: kgox.Option[kgo.Logger](cl, kgo.WithLogger)}
}
