package client

import (
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// Reporter makes clients visible: give it to kgo.WithHooks. One value can be the hook of
// any number of clients, also of several clusters.
//
//	cl, err := kgo.NewClient(append(opts, kgo.WithHooks(client.NewReporter()))...)
//
// It opens connections of its own, in the way of the client: with its dialer, its TLS and
// its SASL. On a cluster where no operator ran kcfg setup it sends nothing but a look
// once an hour.
type Reporter struct {
	o    *options
	err  error
	once sync.Once // to log err

	fallback *fallback // nil if franz-go passed the self-test

	mu     sync.Mutex
	agents map[*kgo.Client]*agent
	more   bool // the first client was there
}

var (
	_ kgo.HookNewClient     = (*Reporter)(nil)
	_ kgo.HookClientClosed  = (*Reporter)(nil)
	_ kgo.HookBrokerConnect = (*Reporter)(nil)
	_ kgo.HookBrokerWrite   = (*Reporter)(nil)
)

// NewReporter returns a Reporter. A mistake in the options is logged by the first client,
// and then nothing is reported.
func NewReporter(opts ...Option) *Reporter { return newReporter(kgox.Check(), opts...) }

func newReporter(selfTest error, opts ...Option) *Reporter {
	r := &Reporter{fallback: newFallback(selfTest), agents: make(map[*kgo.Client]*agent)}
	r.o, r.err = newOptions(opts)
	return r
}

// later is when the second client of a Reporter and all after it report first: clients
// that live for seconds cost nothing.
const later = 10 * time.Second

// OnNewClient is for kgo.
func (r *Reporter) OnNewClient(cl *kgo.Client) {
	if r.err != nil {
		r.once.Do(func() {
			loggerOf(r.o, cl).Log(kgo.LogLevelError, "kcfg: nothing is reported because an option is invalid", "err", r.err)
		})
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.agents[cl] != nil || !responsible(cl, r) {
		return
	}
	delay := time.Duration(0)
	if r.more {
		delay = later + jitter(later)
	}
	r.more = true
	a := newAgent(cl, r.o, connectionsOf(cl))
	a.onClosed = func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.agents, cl)
	}
	if r.fallback == nil {
		a.adopted = kgox.ReplaceHook(cl, r, a)
	} else {
		a.disableOverrides(r.fallback.err)
		r.fallback.warn(a)
	}
	r.agents[cl] = a
	a.start(delay)
}

// eachEmbedded calls f for the clients whose agent kgo does not call directly: in the fallback, or
// if another hook embeds the Reporter.
func (r *Reporter) eachEmbedded(f func(a *agent, alone bool)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range r.agents {
		if !a.adopted {
			f(a, len(r.agents) == 1)
		}
	}
}

// OnBrokerConnect is for kgo, which does not say whose connection it is.
func (r *Reporter) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	r.eachEmbedded(func(a *agent, _ bool) { a.notify() })
}

// OnBrokerWrite is for kgo. It shows that a consumer produces too, if there is one client.
func (r *Reporter) OnBrokerWrite(meta kgo.BrokerMetadata, key int16, n int, wait, took time.Duration, err error) {
	r.eachEmbedded(func(a *agent, alone bool) {
		if alone {
			a.OnBrokerWrite(meta, key, n, wait, took, err)
		}
	})
}

// OnClientClosed is for kgo.
func (r *Reporter) OnClientClosed(cl *kgo.Client) {
	r.mu.Lock()
	a := r.agents[cl]
	r.mu.Unlock()
	if a != nil {
		a.OnClientClosed(cl)
	}
}

// Status returns what is known of a client, nothing for one that is not the Reporter's.
func (r *Reporter) Status(cl *kgo.Client) Status {
	r.mu.Lock()
	a := r.agents[cl]
	r.mu.Unlock()
	if a == nil {
		return Status{}
	}
	return a.current()
}
