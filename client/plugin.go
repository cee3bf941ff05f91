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
)

// Plugin is for a client that other code makes, such as kgo.NewGroupTransactSession or a
// framework. It does what New does.
//
//	p, err := client.NewPlugin(kopts)
//	if err != nil {
//		return err
//	}
//	session, err := kgo.NewGroupTransactSession(p.Opts()...)
//
// Code that makes several clients of these options gives each of them reports and overrides
// of its own. Status and Refresh are about the first one that is not closed.
type Plugin struct {
	o     *options
	kopts []kgo.Opt // the application's
	kgo   learned   // of kopts

	mu      sync.Mutex
	agents  []*agent // in the order of their clients
	refused error    // why the last client that was refused sends nothing
}

var _ kgo.HookNewClient = (*Plugin)(nil)

// NewPlugin returns the Plugin of a client that is to be made with kopts.
func NewPlugin(kopts []kgo.Opt, opts ...Option) (*Plugin, error) {
	o, err := newOptions(opts)
	if err != nil {
		return nil, err
	}
	p := &Plugin{o: o, kopts: applications(kopts)} // they may be those of another client
	if p.kgo, err = learn(p.kopts); err != nil {
		return nil, err
	}
	if o.strict && p.kgo.names != nil {
		return nil, p.kgo.names
	}
	return p, nil
}

// Opts returns all options for the client: those that NewPlugin got, and ours. Options
// that are added in front or behind hold too, with two exceptions behind: kgo.Dialer
// switches overrides off, and kgo.DialTLSConfig is an error of kgo.
//
// Live clients that are made of the result of one call share a dialer. Call Opts for each client
// that has a kgo.Dialer or kgo.DialTLSConfig of its own in front.
func (p *Plugin) Opts() []kgo.Opt {
	d := &dialer{way: p.kgo}
	first := []kgo.Opt{ours{kgo.WithHooks(p), d}}
	if slices.Contains(p.o.accept, dynconfig.SessionTimeout) {
		first = append(first, newRetryTimeout(p.kgo.retryTimeout).option())
	}
	return slices.Clip(slices.Concat(first, p.kopts, []kgo.Opt{
		ours{kgo.DialTLSConfig(nil), d}, // the dialer that kgo made of it is in use
		ours{kgo.Dialer(d.dial), d},
	}))
}

var errReplaced = errors.New("client: overrides are off: kgo.Dialer was given behind the options of the Plugin: give it to NewPlugin")

// OnNewClient is for kgo, which has made no connection yet.
func (p *Plugin) OnNewClient(cl *kgo.Client) {
	if !responsible(cl, p) {
		return
	}
	way, err := p.kgo, error(nil)
	if kopts := applications(cl.Opts()); len(kopts) != len(p.kopts) { // there are others around ours
		way, err = learn(kopts)
	}
	configuredRetry := way.retryTimeout
	d := dialerOf(cl)
	if err == nil && d != nil {
		way, err = d.join(way)
	}
	if err != nil {
		logTo(p.o, cl, kgo.LogLevelError, "kcfg: this client sends nothing", "err", err)
		refuse(cl, p, err)
		p.mu.Lock()
		defer p.mu.Unlock()
		p.refused = err
		return
	}
	a := newAgent(cl, p.o, way)
	a.adopted = adopt(cl, p, a)
	if d == nil {
		a.offReason = errReplaced
		a.change(func(s *Status) { s.Err = errReplaced })
		a.log(kgo.LogLevelWarn, "kcfg: this client only reports", "err", errReplaced)
	} else if a.onClosed = sync.OnceFunc(d.leave); len(p.o.accept) > 0 {
		a.takeOverrides()
	}
	a.followSessionTimeout(configuredRetry)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.agents = append(slices.DeleteFunc(p.agents, (*agent).isClosed), a)
	a.start(0)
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

// OnBrokerConnect does nothing, as OnBrokerWrite and OnClientClosed: kgo calls a hook of each
// client's own. They are there for programs that name them.
func (*Plugin) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {}

// OnBrokerWrite does nothing.
func (*Plugin) OnBrokerWrite(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {}

// OnClientClosed does nothing.
func (*Plugin) OnClientClosed(*kgo.Client) {}

// Status returns what is known of the client, nothing before it was made.
func (p *Plugin) Status() Status {
	a, refused := p.first()
	if a != nil {
		return a.current()
	}
	return Status{Err: refused}
}

// Refresh looks for overrides and reports now, and returns why it could not. It may be
// called from a hook.
func (p *Plugin) Refresh(ctx context.Context) error {
	a, refused := p.first()
	if a != nil {
		return a.refresh(ctx)
	}
	return cmp.Or(refused, cfgerrors.ErrClosed)
}
