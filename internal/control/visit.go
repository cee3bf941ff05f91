package control

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Session is one conversation with the cluster. Call Find first, and CloseConns in the end.
type Session struct {
	*Control
	found    *route
	toldTime bool // askTime has an answer
	failed   bool // an operator's call has: Find asks again
	fresh    bool // Find has asked the cluster

	mu       sync.Mutex
	sessions map[lane]*kgo.Client
}

// lane names a control session. Each purpose has its own, since kgo holds back all requests
// for a broker while one of them waits for a connection or a throttle.
type lane struct{ addr, purpose string }

// NewSession begins a visit.
func (c *Control) NewSession() *Session {
	return &Session{Control: c, found: c.route.Load(), sessions: make(map[lane]*kgo.Client)}
}

// CloseConns closes the connections. Another request opens them again.
func (v *Session) CloseConns() {
	v.mu.Lock()
	open := v.sessions
	v.sessions = make(map[lane]*kgo.Client)
	v.mu.Unlock()
	for _, cl := range open {
		cl.Close()
	}
}

// broker is a client of one broker.
type broker struct {
	kmsg.Requestor
	decompressor kgo.Decompressor
	clock        *Clock
}

// at returns a client of one broker.
func (v *Session) at(addr, purpose string) (*broker, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	l := lane{addr, purpose}
	if v.sessions[l] == nil {
		cl, err := v.session([]string{addr})
		if err != nil {
			return nil, err
		}
		v.sessions[l] = cl
	}
	return &broker{v.sessions[l].SeedBrokers()[0], kgox.Option[kgo.Decompressor](v.sessions[l], kgo.WithDecompressor), v.cfg.Clock}, nil
}

// leader returns a client of the broker that leads a partition.
func (v *Session) leader(t *topic, partition int32) (*broker, error) {
	if t.err != nil {
		return nil, t.err
	}
	if t.leaders[partition] == "" {
		return nil, t.failed("Metadata", kerr.LeaderNotAvailable)
	}
	return v.at(t.leaders[partition], t.name)
}

// way is what a client does over the topics or over the RPCs.
type way interface {
	overrides(ctx context.Context, clientID string, accepts []string) ([]dynconfig.Override, error)
	report(ctx context.Context, r *pushconfig.Report) (sent bool, err error)
	goodbye(ctx context.Context, instance string) error
}

func (v *Session) way() way {
	if v.found.transport() == RPC {
		return overRPC{v}
	}
	return overTopics{v}
}

// Cluster returns Kafka's id of the cluster that is visited.
func (v *Session) Cluster() string { return v.found.Cluster }

// PollOverrides returns those of the application's client, and tells the cluster which keys
// it accepts.
func (v *Session) PollOverrides(ctx context.Context, accepts []string) ([]dynconfig.Override, error) {
	return v.way().overrides(ctx, kgox.Option[string](v.cfg.Client, kgo.ClientID), accepts)
}

// LastChangeTime returns when the broker stored the latest change that Overrides has read, by our clock.
// It returns zero if that time is unknown, or if some clients may have polled at another interval.
func (v *Session) LastChangeTime() time.Time {
	if v.found.transport() != Topics || !v.log.changed.After(v.log.intervalKnown) {
		return time.Time{}
	}
	return v.cfg.Clock.local(v.log.changed)
}

// SendReport tells the cluster of the client, and returns false if it knows all of it.
func (v *Session) SendReport(ctx context.Context, r *pushconfig.Report) (sent bool, err error) {
	return v.way().report(ctx, r)
}

// Deregister tells the cluster of the last visit that the client was closed. It needs no Find.
func (v *Session) Deregister(ctx context.Context, instance string) error {
	return v.way().goodbye(ctx, instance)
}
