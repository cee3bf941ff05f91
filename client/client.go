package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/errtext"
)

// Client embeds a *kgo.Client that reports its configuration and accepts overrides. Pass the Client
// field to code that needs a *kgo.Client.
type Client struct {
	*kgo.Client
	a *agent
}

// New creates a kgo client from kopts and returns it in a [Client]. It accepts every option that
// kgo.NewClient accepts.
//
// kcfg installs a dialer that also sets up TLS. OptValue(kgo.DialTLS) is therefore false even if
// the client uses TLS.
func New(kopts []kgo.Opt, opts ...Option) (*Client, error) {
	p, err := NewPlugin(kopts, opts...)
	if err != nil {
		return nil, err
	}
	return p.newClient()
}

func (p *Plugin) newClient() (*Client, error) {
	cl, err := kgo.NewClient(p.Opts()...)
	if err != nil {
		return nil, errtext.Public(err)
	}
	if p.fallback == nil {
		a, _ := p.first() // the only client of its list is never refused
		return &Client{cl, a}, nil
	}
	// In the fallback, NewPlugin cannot read the names, and kgo may not have called the hook yet.
	if err := checkNames(cl); err != nil && p.o.strict {
		cl.Close()
		return nil, err
	}
	return &Client{cl, p.reportOnly(cl)}, nil
}

// Status returns the current state of the client's reporting and overrides.
func (c *Client) Status() Status { return c.a.current() }

// Refresh syncs immediately: it polls for overrides, sends a report and returns any error. It is
// safe to call from [Hooks].
func (c *Client) Refresh(ctx context.Context) error { return c.a.refresh(ctx) }
