// Package probe lets kcfgtest reach the agent of a kgo client, without adding to the API of package client.
package probe

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Agent reports one client's configuration and applies its overrides.
type Agent interface {
	// Snapshot returns the agent's current state.
	Snapshot() Snapshot
	// Sync is like client.Client.Refresh.
	Sync(ctx context.Context) error
}

// Snapshot holds the settings of an agent, and the fields of its client.Status that kcfgtest needs.
type Snapshot struct {
	Client         *kgo.Client
	TopicsPrefix   string
	Reports, Polls bool
	RPCOnly        bool
	DisabledReason error // why a Plugin does not poll, or nil

	Instance, User string
	Reported       time.Time
	Overrides      []pushconfig.Override
}

// Find returns the agent of cl, or nil. The agent is usually one of the client's hooks. Otherwise, a
// Finder or Recorder among the hooks may know the agent.
func Find(cl *kgo.Client) Agent {
	for _, hook := range kgox.Option[[]kgo.Hook](cl, kgo.WithHooks) {
		a, _ := hook.(Agent)
		if f, ok := hook.(interface{ find(*kgo.Client) Agent }); ok {
			a = f.find(cl)
		}
		if a != nil && a.Snapshot().Client == cl { // any other agent is borrowed from another client
			return a
		}
	}
	return nil
}

// Finder returns the agent of a client, or nil. Reporter and Plugin embed a Finder, so its method is
// promoted to any hook of the application that embeds one of them.
type Finder func(*kgo.Client) Agent

func (f Finder) find(cl *kgo.Client) Agent {
	if f == nil {
		return nil
	}
	return f(cl)
}

// Recorder is a hook that remembers the agents of its clients. It is the only way to find an agent if
// a hook of the application forwards calls to a Reporter or Plugin without embedding it.
type Recorder struct{ agents sync.Map }

// OnNewClient does nothing. kgo rejects a hook that implements no hook interface.
func (*Recorder) OnNewClient(*kgo.Client) {}

func (r *Recorder) find(cl *kgo.Client) Agent {
	stored, _ := r.agents.Load(cl)
	a, _ := stored.(Agent)
	return a
}

// Record stores the agent of cl in each Recorder among the client's hooks.
func Record(cl *kgo.Client, a Agent) {
	for _, hook := range kgox.Option[[]kgo.Hook](cl, kgo.WithHooks) {
		if r, ok := hook.(*Recorder); ok {
			r.agents.Store(cl, a)
		}
	}
}
