package client

import (
	"cmp"
	"context"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// kgo does not say for which client it dials, and options are shared: cl.Opts() is the base
// for other clients, and frameworks make several clients of one list. So each client gets a
// hook of its own: in OnNewClient, its agent takes the place of the Reporter or Plugin in
// the client's own list of hooks.

// source is a Reporter, a Plugin, or a hook of the application that embeds one.
type source interface{ source() kgo.Hook }

func (r *Reporter) source() kgo.Hook { return r }
func (p *Plugin) source() kgo.Hook   { return p }

// responsible reports whether a Reporter or Plugin is the one to report a client: the first
// Plugin, else the first Reporter, else one that a hook of the application calls.
func responsible(cl *kgo.Client, own kgo.Hook) bool {
	var plugin, reporter kgo.Hook
	for _, h := range kgox.Option[[]kgo.Hook](cl, kgo.WithHooks) {
		if s, ok := h.(source); ok {
			h = s.source()
		}
		switch h.(type) {
		case *agent, silenced:
			return false // another one was first
		case *Plugin:
			plugin = cmp.Or(plugin, h)
		case *Reporter:
			reporter = cmp.Or(reporter, h)
		}
	}
	return cmp.Or(plugin, reporter, own) == own
}

// adopt has kgo call the hooks of h instead of those of from, for one client. It is for
// OnNewClient. It returns false for a hook that embeds from.
func adopt(cl *kgo.Client, from, h kgo.Hook) bool {
	hooks := kgox.Option[[]kgo.Hook](cl, kgo.WithHooks) // kgo's own
	i := slices.Index(hooks, from)
	if i >= 0 {
		hooks[i] = h
	}
	return i >= 0
}

// silenced is the hook of a client whose options kgo would refuse without a Plugin. kgo has
// no way to end NewClient from a hook. So the client authenticates nowhere, and each of its
// connections is closed before it sends a request.
type silenced struct{ err error }

// refuse keeps a client from sending anything of the application. It is for OnNewClient.
func refuse(cl *kgo.Client, from kgo.Hook, err error) {
	adopt(cl, from, silenced{err})
	mechanisms := kgox.Option[[]sasl.Mechanism](cl, kgo.SASL) // kgo's own
	for i, m := range mechanisms {
		mechanisms[i] = refusing{m.Name(), err}
	}
}

// OnBrokerConnect is for kgo.
func (silenced) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if err == nil {
		_ = conn.Close()
	}
}

// refusing is a mechanism that does not authenticate.
type refusing struct {
	name string
	err  error
}

// Name returns the name of the mechanism.
func (r refusing) Name() string { return r.name }

// Authenticate returns why there is no authentication.
func (r refusing) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	return nil, nil, r.err
}
