package client

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// hook is the part that a Reporter and a Plugin have in common. It gives each new client an agent.
//
// Applications create several clients from one option list, and most of kgo's hook methods do not say
// which client calls them. So in OnNewClient, the agent takes the place of the Reporter or Plugin in
// that client's own list of hooks.
type hook struct {
	owner            kgo.Hook // the Reporter or Plugin
	o                *options
	selfTest         func() error
	extraClientDelay time.Duration // before the first sync of every client but the first

	unsupportedWarning sync.Once

	mu       sync.Mutex
	agents   map[*kgo.Client]*agent // until their clients close
	attached int                    // also counts closed clients
}

// base is promoted to a Reporter, a Plugin and any hook of the application that embeds one of them.
func (h *hook) base() *hook { return h }

// hooksOf returns the Reporters and Plugins among the hooks of a client.
func hooksOf(cl *kgo.Client) (hooks []*hook) {
	for _, h := range kgox.Option[[]kgo.Hook](cl, kgo.WithHooks) {
		if ours, ok := h.(interface{ base() *hook }); ok {
			hooks = append(hooks, ours.base())
		}
	}
	return hooks
}

// isResponsibleFor reports whether h is the one to give a client its agent. That is the client's first
// Plugin, or else its first Reporter, or else one that a hook of the application calls.
func (h *hook) isResponsibleFor(cl *kgo.Client) bool {
	for _, other := range kgox.Option[[]kgo.Hook](cl, kgo.WithHooks) {
		if a, ok := other.(*agent); ok && a.cl == cl { // any other agent is borrowed from another client
			return false
		}
	}
	var first *hook
	for _, other := range hooksOf(cl) {
		if _, isPlugin := other.owner.(*Plugin); isPlugin {
			return other == h
		}
		first = cmp.Or(first, other)
	}
	return first == nil || first == h
}

var errEmbedded = errors.New("kcfg: overrides are off: another hook embeds the Plugin; pass the Plugin itself to kgo.WithHooks")

// attach returns the agent of a client, and starts it if there is none. If unsupported is not nil, kgo
// does not behave as kgox assumes, so the client is left unchanged and only reports.
func (h *hook) attach(cl *kgo.Client, unsupported error) *agent {
	a, isNew := h.register(cl, unsupported == nil)
	if !isNew {
		return a
	}
	if err := checkNames(cl); err != nil {
		a.log(kgo.LogLevelWarn, "kcfg: names are longer than KIP-1233 allows; shorten them, because the proposal has brokers reject them from Kafka 5.0", "err", err)
	}
	switch {
	case unsupported != nil:
		err := fmt.Errorf("kcfg: overrides are off: unsupported franz-go version: %w; upgrade kcfg or downgrade franz-go", unsupported)
		a.disableOverrides(err)
		h.unsupportedWarning.Do(func() {
			a.log(kgo.LogLevelWarn, "kcfg: unsupported franz-go version; this client only reports", "err", err)
		})
	case len(h.o.accept) == 0:
	case a.adopted:
		a.enableOverrides()
	default:
		a.disableOverrides(errEmbedded)
		a.log(kgo.LogLevelWarn, "kcfg: this client only reports", "err", errEmbedded)
	}
	var delay time.Duration
	if a.sequence > 0 {
		delay = h.extraClientDelay + jitter(h.extraClientDelay)
	}
	a.start(delay)
	return a
}

// register creates the agent of a client, unless it exists. If replaceHook is set, the agent replaces
// the Reporter or Plugin among the client's hooks.
func (h *hook) register(cl *kgo.Client, replaceHook bool) (a *agent, isNew bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if existing := h.agents[cl]; existing != nil {
		return existing, false
	}
	o := h.o
	for _, other := range hooksOf(cl) {
		o = o.inheritAllowList(other.o)
	}
	a = newAgent(cl, o)
	a.sequence = h.attached
	a.adopted = replaceHook && kgox.ReplaceHook(cl, h.owner, a)
	a.onClosed = func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.agents, cl)
	}
	if h.agents == nil {
		h.agents = make(map[*kgo.Client]*agent)
	}
	// A client can end without OnClientClosed, for example when its kgo.WithContext is canceled.
	maps.DeleteFunc(h.agents, func(_ *kgo.Client, other *agent) bool { return other.isClosed() })
	h.agents[cl] = a
	h.attached++
	return a, true
}

// agentOf returns the agent of a client, or nil.
func (h *hook) agentOf(cl *kgo.Client) *agent {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.agents[cl]
}

// The methods below forward kgo's calls to the agents that could not replace their Reporter or Plugin,
// because the self-test failed or another hook embeds it.

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h *hook) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, a := range h.agents {
		if !a.adopted {
			a.notify()
		}
	}
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (h *hook) OnBrokerWrite(meta kgo.BrokerMetadata, key int16, n int, wait, took time.Duration, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.agents) > 1 { // kgo does not say which client wrote
		return
	}
	for _, a := range h.agents {
		if !a.adopted {
			a.OnBrokerWrite(meta, key, n, wait, took, err)
		}
	}
}

// OnClientClosed implements kgo.HookClientClosed.
func (h *hook) OnClientClosed(cl *kgo.Client) {
	if a := h.agentOf(cl); a != nil {
		a.OnClientClosed(cl)
	}
}
