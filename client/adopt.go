package client

import (
	"cmp"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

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
		switch installed := h.(type) {
		case *agent:
			if installed.cl == cl { // otherwise the hook is borrowed from another client
				return false
			}
		case silenced:
			if installed.cl == cl {
				return false
			}
		case *Plugin:
			plugin = cmp.Or(plugin, h)
		case *Reporter:
			reporter = cmp.Or(reporter, h)
		}
	}
	return cmp.Or(plugin, reporter, own) == own
}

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

// silenced is the hook of a client whose options kgo would refuse without a Plugin. kgo has
// no way to end NewClient from a hook. So the client authenticates nowhere, and each of its
// connections is closed before it sends a request.
type silenced struct{ cl *kgo.Client }

// refuse keeps a client from sending anything of the application. It is for OnNewClient.
func refuse(cl *kgo.Client, from kgo.Hook, err error) {
	kgox.ReplaceHook(cl, from, silenced{cl})
	kgox.RefuseSASL(cl, err)
}

// OnBrokerConnect is for kgo.
func (silenced) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if err == nil {
		_ = conn.Close()
	}
}
