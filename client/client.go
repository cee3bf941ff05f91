package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/errtext"
)

// Client is a *kgo.Client that reports to its cluster and takes overrides.
type Client struct {
	*kgo.Client
	a *agent
}

// New makes a client. kopts are the options that kgo.NewClient takes, all of them.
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

// Status returns what the client knows of its reports and overrides.
func (c *Client) Status() Status { return c.a.current() }

// Refresh looks for overrides and reports now, and returns why it could not. It may be
// called from a hook.
func (c *Client) Refresh(ctx context.Context) error { return c.a.refresh(ctx) }
