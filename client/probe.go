package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/probe"
)

// agentFinder lets baseHook embed a probe.Finder without exporting a field.
type agentFinder = probe.Finder

// enableProbe lets kcfgtest find an agent that is not among its client's hooks. The caller must hold h.mu.
func (h *baseHook) enableProbe(a *agent) {
	probe.Record(a.cl, a)
	if h.agentFinder != nil {
		return
	}
	h.agentFinder = func(cl *kgo.Client) probe.Agent {
		if found := h.agentOf(cl); found != nil {
			return found
		}
		return nil
	}
}

// Snapshot implements probe.Agent.
func (a *agent) Snapshot() probe.Snapshot {
	s := a.currentStatus()
	return probe.Snapshot{
		Client:         a.cl,
		TopicsPrefix:   a.opts.topicsPrefix,
		Reports:        !a.opts.disableReports,
		Polls:          a.overrider != nil,
		RPCOnly:        a.opts.transport == TransportRPC,
		DisabledReason: a.disabledReason,
		Instance:       s.Instance,
		User:           s.User,
		Reported:       s.Reported,
		Overrides:      s.Overrides,
	}
}

// Sync implements probe.Agent.
func (a *agent) Sync(ctx context.Context) error { return a.refresh(ctx) }
