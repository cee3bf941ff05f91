package client

import (
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// Reporter is a kgo hook that reports a client's configuration and never applies overrides. Any
// number of clients can share a Reporter, even across clusters.
//
//	cl, err := kgo.NewClient(append(opts, kgo.WithHooks(client.NewReporter()))...)
//
// A Reporter opens separate connections with the client's dialer, TLS and SASL settings. At
// startup, it also reads the whole overrides topic to learn the sync interval. On a cluster with
// neither the topics nor the RPCs, it sends no reports and checks again about hourly.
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

// NewReporter returns a Reporter. If an option is invalid, the first client logs the error and no
// client reports.
func NewReporter(opts ...Option) *Reporter { return newReporter(kgox.Check(), opts...) }

func newReporter(selfTest error, opts ...Option) *Reporter {
	r := &Reporter{fallback: newFallback(selfTest), agents: make(map[*kgo.Client]*agent)}
	r.o, r.err = newOptions(opts)
	return r
}

// later is when the second client of a Reporter and all after it report first: clients
// that live for seconds cost nothing.
const later = 10 * time.Second

// OnNewClient implements kgo.HookNewClient.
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

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (r *Reporter) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	r.eachEmbedded(func(a *agent, _ bool) { a.notify() })
}

// OnBrokerWrite implements kgo.HookBrokerWrite. It detects a consumer that also produces. kgo does
// not identify the calling client, so this method acts only if the Reporter has one client.
func (r *Reporter) OnBrokerWrite(meta kgo.BrokerMetadata, key int16, n int, wait, took time.Duration, err error) {
	r.eachEmbedded(func(a *agent, alone bool) {
		if alone {
			a.OnBrokerWrite(meta, key, n, wait, took, err)
		}
	})
}

// OnClientClosed implements kgo.HookClientClosed.
func (r *Reporter) OnClientClosed(cl *kgo.Client) {
	r.mu.Lock()
	a := r.agents[cl]
	r.mu.Unlock()
	if a != nil {
		a.OnClientClosed(cl)
	}
}

// Status returns the reporting state of cl, or the zero Status if cl does not use this Reporter.
func (r *Reporter) Status(cl *kgo.Client) Status {
	r.mu.Lock()
	a := r.agents[cl]
	r.mu.Unlock()
	if a == nil {
		return Status{}
	}
	return a.current()
}
