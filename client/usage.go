package client

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// usage is the part of a description that the kgo options do not settle. Only its requests show that a
// consumer also produces, or that a client with kgo.ServerSideBalancer has fallen back to a classic group.
type usage struct {
	kind       pushconfig.Kind
	usesKIP848 bool
}

func usageOf(r *pushconfig.Report) usage {
	protocol, _ := r.Config("group.protocol")
	return usage{kind: r.Kind, usesKIP848: r.Kind.Has(pushconfig.Consumer) && protocol == "consumer"}
}

// OnBrokerWrite implements kgo.HookBrokerWrite. It detects how the client is used.
func (a *agent) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if err != nil {
		return
	}
	switch kmsg.Key(key) {
	case kmsg.Produce:
		if !a.hasProduced.Swap(true) {
			a.wakeLoop()
		}
	case kmsg.JoinGroup:
		// A KIP-848 member never has a negative generation, so the application built its JoinGroup.
		if _, generation := a.cl.GroupMetadata(); generation < 0 && !a.isClassicMember.Swap(true) {
			a.wakeLoop()
		}
	case kmsg.ConsumerGroupHeartbeat:
		a.isClassicMember.Store(false)
	}
}

// isOutdated reports whether the client's requests contradict u.
func (a *agent) isOutdated(u usage) bool {
	return a.hasProduced.Load() && !u.kind.Has(pushconfig.Producer) || a.isClassicMember.Load() && u.usesKIP848
}

// currentKind returns how the client has been used so far, such as producer or consumer. The caller must hold
// a.mu.
func (a *agent) currentKind() pushconfig.Kind {
	knownKinds := a.opts.kind
	if a.hasProduced.Load() {
		knownKinds |= pushconfig.Producer
	}
	// The options do not show AddConsumeTopics or AddConsumePartitions.
	if a.describedKind.Has(pushconfig.Consumer) || len(a.cl.GetConsumeTopics()) > 0 {
		knownKinds |= pushconfig.Consumer
	}
	return a.configSource.Kind(knownKinds)
}

// currentSource returns the source that describes the client's group protocol correctly.
func (a *agent) currentSource() *pushconfig.Source {
	if a.isClassicMember.Load() {
		return a.configSource.Classic()
	}
	return a.configSource
}

// redescribeIfOutdated returns a new description if the client's usage has changed since r was created.
// Otherwise, it returns r. The caller must hold a.mu.
func (a *agent) redescribeIfOutdated(r pushconfig.Report) pushconfig.Report {
	if a.currentKind() != r.Kind || a.isOutdated(usageOf(&r)) {
		return a.describe()
	}
	return r
}
