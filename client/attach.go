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

// baseHook is embedded in Reporter and Plugin. It gives each new client an agent.
//
// Applications create several clients from one option list, and most of kgo's hook methods do not say
// which client calls them. So in OnNewClient, the agent takes the place of the Reporter or Plugin in
// that client's own list of hooks.
type baseHook struct {
	agentFinder
	owner            kgo.Hook // the Reporter or Plugin
	opts             *options
	selfTest         func() error
	extraClientDelay time.Duration // if set, later clients wait 1.5 to 2 times this long to sync

	unsupportedWarning sync.Once
	disabledNotice     sync.Once

	mu          sync.Mutex
	agents      map[*kgo.Client]*agent // an agent is removed when its client closes
	clientCount int                    // also counts closed clients
}

// base lets baseHooksOf recognize kcfg's hooks. The method is promoted to a Reporter, a Plugin and any hook of
// the application that embeds one of them.
func (h *baseHook) base() *baseHook { return h }

// baseHooksOf returns the Reporters and Plugins among the hooks of a client.
func baseHooksOf(cl *kgo.Client) (hooks []*baseHook) {
	for _, h := range kgox.Option[[]kgo.Hook](cl, kgo.WithHooks) {
		if kcfgHook, ok := h.(interface{ base() *baseHook }); ok {
			hooks = append(hooks, kcfgHook.base())
		}
	}
	return hooks
}

// isResponsibleFor reports whether h should give a client its agent. The client's first Plugin is
// responsible, or else its first Reporter. If the client has neither among its hooks, an application's hook
// has forwarded the call to h, and h is responsible.
func (h *baseHook) isResponsibleFor(cl *kgo.Client) bool {
	for _, other := range kgox.Option[[]kgo.Hook](cl, kgo.WithHooks) {
		if a, ok := other.(*agent); ok && a.cl == cl { // any other agent is borrowed from another client
			return false
		}
	}
	var first *baseHook
	for _, other := range baseHooksOf(cl) {
		if _, isPlugin := other.owner.(*Plugin); isPlugin {
			return other == h
		}
		first = cmp.Or(first, other)
	}
	return first == nil || first == h
}

var errEmbedded = errors.New("kcfg: overrides are off: another hook embeds the Plugin; pass the Plugin itself to kgo.WithHooks")

// attach returns the agent of a client, after creating and starting the agent if necessary. If unsupported is
// not nil, kgo does not behave as kgox assumes, so the client is left unchanged and only reports.
func (h *baseHook) attach(cl *kgo.Client, unsupported error) *agent {
	a, isNew := h.register(cl, unsupported == nil)
	if !isNew {
		return a
	}
	if err := checkIdentifiers(cl); err != nil {
		a.log(kgo.LogLevelWarn, "kcfg: names are longer than KIP-1233 allows; shorten them, because the proposal has brokers reject them from Kafka 5.0", "err", err)
	}
	switch {
	case unsupported != nil:
		err := fmt.Errorf("kcfg: overrides are off: unsupported franz-go version: %w; upgrade kcfg or downgrade franz-go", unsupported)
		a.disableOverrides(err)
		h.unsupportedWarning.Do(func() {
			a.log(kgo.LogLevelWarn, "kcfg: unsupported franz-go version; this client only reports", "err", err)
		})
	case len(h.opts.acceptedKeys) == 0: // the application asked for reports only
	case a.replacedHook:
		a.enableOverrides()
	default:
		a.disableOverrides(errEmbedded)
		a.log(kgo.LogLevelWarn, "kcfg: this client only reports", "err", errEmbedded)
	}
	var delay time.Duration
	if a.clientIndex > 0 {
		delay = h.extraClientDelay + jitter(h.extraClientDelay)
	}
	a.start(delay)
	return a
}

// register creates the agent of a client, unless it exists. If replaceHook is set, the agent replaces
// the Reporter or Plugin among the client's hooks.
func (h *baseHook) register(cl *kgo.Client, replaceHook bool) (a *agent, isNew bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if existing := h.agents[cl]; existing != nil {
		return existing, false
	}
	o := h.opts
	for _, other := range baseHooksOf(cl) {
		o = o.inheritAllowList(other.opts)
	}
	a = newAgent(cl, o)
	a.clientIndex = h.clientCount
	a.replacedHook = replaceHook && kgox.ReplaceHook(cl, h.owner, a)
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
	h.enableProbe(a)
	h.clientCount++
	return a, true
}

// agentOf returns the agent of a client, or nil.
func (h *baseHook) agentOf(cl *kgo.Client) *agent {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.agents[cl]
}

// The methods below forward kgo's calls to the agents that could not replace their Reporter or Plugin,
// because the self-test failed or another hook embeds it.

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h *baseHook) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, a := range h.agents {
		if !a.replacedHook {
			a.wakeLoop()
		}
	}
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (h *baseHook) OnBrokerWrite(meta kgo.BrokerMetadata, key int16, n int, wait, took time.Duration, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.agents) > 1 { // kgo does not say which client wrote
		return
	}
	for _, a := range h.agents {
		if !a.replacedHook {
			a.OnBrokerWrite(meta, key, n, wait, took, err)
		}
	}
}

// OnClientClosed implements kgo.HookClientClosed.
func (h *baseHook) OnClientClosed(cl *kgo.Client) {
	if a := h.agentOf(cl); a != nil {
		a.OnClientClosed(cl)
	}
}
