package client

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

// Plugin adds reports and overrides to a kgo client that other code creates, such as
// kgo.NewGroupTransactSession or a framework. The client behaves like a client from [New].
//
//	p, err := client.NewPlugin(kopts)
//	if err != nil {
//		return err
//	}
//	session, err := kgo.NewGroupTransactSession(p.Opts()...)
//
// If several clients are created from these options, each has separate reports and overrides.
// Status and Refresh use the first client that is still open.
type Plugin struct {
	o     *options
	kopts []kgo.Opt // the application's
	kgo   learned   // of kopts

	fallback *fallback // nil if franz-go passed the self-test

	mu      sync.Mutex
	agents  []*agent // in the order of their clients
	refused error    // why the last client that was refused sends nothing
}

var _ kgo.HookNewClient = (*Plugin)(nil)

// NewPlugin validates kopts and returns a Plugin. Create the kgo client from [Plugin.Opts].
func NewPlugin(kopts []kgo.Opt, opts ...Option) (*Plugin, error) {
	return newPlugin(kgox.Check(), kopts, opts...)
}

func newPlugin(selfTest error, kopts []kgo.Opt, opts ...Option) (*Plugin, error) {
	o, err := newOptions(opts)
	if err != nil {
		return nil, err
	}
	p := &Plugin{o: o, kopts: applications(kopts)} // they may be those of another client
	p.fallback = newFallback(selfTest)
	if p.fallback != nil {
		err = kgo.ValidateOpts(p.kopts...)
	} else {
		p.kgo, err = learn(p.kopts)
	}
	if err != nil {
		return nil, errtext.Public(err)
	}
	if o.strict && p.kgo.names != nil {
		return nil, p.kgo.names
	}
	return p, nil
}

// Opts returns the options passed to NewPlugin together with kcfg's own kgo options. A framework
// may add options before or after them, but two options must not come after:
//
//   - kgo.Dialer turns overrides off.
//   - kgo.DialTLSConfig makes kgo return an error.
//
// Open clients that were created from the result of one Opts call share a dialer. If you put a
// different kgo.Dialer or kgo.DialTLSConfig before the options for each client, call Opts once per
// client.
func (p *Plugin) Opts() []kgo.Opt {
	d := newDialer(p.kgo)
	first := []kgo.Opt{ours{kgo.WithHooks(p), d}}
	if p.fallback != nil {
		return slices.Clip(slices.Concat(first, p.kopts))
	}
	if slices.Contains(p.o.accept, dynconfig.SessionTimeout) {
		first = append(first, newRetryTimeout(p.kgo.retryTimeout).option())
	}
	if slices.Contains(p.o.accept, dynconfig.CompressionType) && p.kgo.compression.fixed() == "" {
		first = append(first, newCompressor(p.kgo.compression).option())
	}
	return slices.Clip(slices.Concat(first, p.kopts, []kgo.Opt{
		ours{kgo.DialTLSConfig(nil), d}, // our dialer sets up TLS
		ours{kgo.Dialer(d.fn), d},
	}))
}

var errReplaced = errors.New("kcfg: overrides are off: kgo.Dialer was added after Plugin.Opts; pass it to NewPlugin instead")

// OnNewClient implements kgo.HookNewClient.
func (p *Plugin) OnNewClient(cl *kgo.Client) {
	if !responsible(cl, p) {
		return
	}
	if p.fallback != nil {
		p.fallback.warn(p.reportOnly(cl))
		return
	}
	d := dialerOf(cl)
	way, err := p.kgo, error(nil)
	if kopts := applications(cl.Opts()); d == nil || len(kopts) != len(p.kopts) { // there are others around ours
		way, err = learn(kopts)
	}
	configured := way
	if err == nil && d != nil {
		way, err = d.join(way)
	}
	if err != nil {
		loggerOf(p.o, cl).Log(kgo.LogLevelError, "kcfg: this client cannot send requests because its options conflict", "err", err)
		refuse(cl, p, err)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.refused = errtext.Public(err)
		return
	}
	a := newAgent(cl, p.o, way)
	a.adopted = kgox.ReplaceHook(cl, p, a)
	if d == nil {
		a.disableOverrides(errReplaced)
		a.log(kgo.LogLevelWarn, "kcfg: this client only reports", "err", errReplaced)
	} else if a.onClosed = sync.OnceFunc(d.leave); len(p.o.accept) > 0 {
		a.takeOverrides()
	}
	a.followSessionTimeout(configured.retryTimeout)
	a.joinCompressor(configured.compression)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.agents = append(slices.DeleteFunc(p.agents, (*agent).isClosed), a)
	a.start(0)
}

// reportOnly returns the agent of a client in the fallback, and starts it if necessary.
func (p *Plugin) reportOnly(cl *kgo.Client) *agent {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, a := range p.agents {
		if a.cl == cl {
			return a
		}
	}
	a := newAgent(cl, p.o, connectionsOf(cl))
	a.disableOverrides(p.fallback.err)
	p.agents = append(slices.DeleteFunc(p.agents, (*agent).isClosed), a)
	a.start(0)
	return a
}

// first returns the agent of the first client that is not closed, else of the last one. Without
// any it returns nil, and why a client was refused.
func (p *Plugin) first() (first *agent, refused error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, first = range p.agents {
		if !first.isClosed() {
			break
		}
	}
	return first, p.refused
}

// fallbackAgents returns the agents that kgo does not call directly, because of the fallback.
func (p *Plugin) fallbackAgents() []*agent {
	if p.fallback == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.agents)
}

// OnBrokerConnect implements kgo.HookBrokerConnect. Like OnBrokerWrite and OnClientClosed, it only
// has an effect with an unsupported franz-go version. Otherwise, each client gets its own hook.
func (p *Plugin) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	for _, a := range p.fallbackAgents() {
		a.notify()
	}
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (p *Plugin) OnBrokerWrite(meta kgo.BrokerMetadata, key int16, n int, wait, took time.Duration, err error) {
	live := slices.DeleteFunc(p.fallbackAgents(), (*agent).isClosed)
	if len(live) == 1 { // kgo does not say which client wrote
		live[0].OnBrokerWrite(meta, key, n, wait, took, err)
	}
}

// OnClientClosed implements kgo.HookClientClosed.
func (p *Plugin) OnClientClosed(cl *kgo.Client) {
	for _, a := range p.fallbackAgents() {
		a.OnClientClosed(cl)
	}
}

// Status returns the current state of the client's reporting and overrides. It returns the zero
// Status until a client is created.
func (p *Plugin) Status() Status {
	a, refused := p.first()
	if a != nil {
		return a.current()
	}
	return Status{Err: refused}
}

// Refresh syncs immediately: it polls for overrides, sends a report and returns any error. It is
// safe to call from [Hooks].
func (p *Plugin) Refresh(ctx context.Context) error {
	a, refused := p.first()
	if a != nil {
		return a.refresh(ctx)
	}
	return cmp.Or(refused, cfgerrors.ErrClosed)
}
