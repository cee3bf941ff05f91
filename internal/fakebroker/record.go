package fakebroker

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/wire"
)

// AnyNode stands for all brokers.
const AnyNode int32 = -1

// connected is the key by which connections are counted.
const connected int16 = -1

// stat is what is counted.
type stat struct {
	node int32
	key  int16
	acks int16 // of a Produce
}

// noAnswer reports whether the request has no answer.
func (s stat) noAnswer() bool { return s.key == kmsg.Produce.Int16() && s.acks == 0 }

// Request is a request that a broker received.
type Request struct {
	Context Context
	At      time.Time
	Body    kmsg.Request
	Answer  kmsg.Response
}

// record is what happened.
type record struct {
	mu       sync.Mutex
	changed  chan struct{} // closed by the next change, nil if nothing waits for it
	counts   map[stat]int
	requests []Request
	pushes   []Push
}

func (r *record) update(fn func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fn()
	if r.changed != nil {
		close(r.changed)
		r.changed = nil
	}
}

func (r *record) count(s stat) {
	r.update(func() {
		if r.counts == nil {
			r.counts = make(map[stat]int)
		}
		r.counts[s]++
	})
}

func (r *record) add(req Request) { r.update(func() { r.requests = append(r.requests, req) }) }

// Requests returns the requests of ours that were answered so far.
func (c *Cluster) Requests() []Request {
	c.record.mu.Lock()
	defer c.record.mu.Unlock()
	return slices.Clone(c.record.requests)
}

// Pushes returns the pushes that were accepted so far.
func (c *Cluster) Pushes() []Push {
	c.record.mu.Lock()
	defer c.record.mu.Unlock()
	return slices.Clone(c.record.pushes)
}

// Count returns how many requests with an API key, ours or Kafka's, came to a broker or to
// AnyNode.
func (c *Cluster) Count(node int32, key int16) int {
	n := 0
	for _, count := range c.counts(node, key) {
		n += count
	}
	return n
}

// Connections returns how many connections a broker, or AnyNode, accepted.
func (c *Cluster) Connections(node int32) int { return c.Count(node, connected) }

// Acks returns how many Produce requests came to a broker, or to AnyNode, with each value of
// acks.
func (c *Cluster) Acks(node int32) map[int16]int { return c.counts(node, kmsg.Produce.Int16()) }

func (c *Cluster) counts(node int32, key int16) map[int16]int {
	c.record.mu.Lock()
	defer c.record.mu.Unlock()
	out := make(map[int16]int)
	for s, n := range c.record.counts {
		if s.key == key && (node == AnyNode || node == s.node) {
			out[s.acks] += n
		}
	}
	return out
}

// ErrClosed is returned by Wait when the cluster is closed.
var ErrClosed = errors.New("fakebroker: the cluster is closed")

// Wait waits until a condition holds. It is asked again after everything that the cluster
// counts, and may call the cluster.
func (c *Cluster) Wait(ctx context.Context, condition func() bool) error {
	for {
		var changed chan struct{}
		c.record.mu.Lock()
		if c.record.changed == nil {
			c.record.changed = make(chan struct{})
		}
		changed = c.record.changed
		c.record.mu.Unlock()
		if condition() {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-c.ctx.Done():
			return ErrClosed
		}
	}
}

// Polled returns the overrides, as key=value, that a client received in a poll. It returns false
// for any other request.
func (r *Request) Polled() (overrides []string, ok bool) {
	req, ok := r.Body.(*wire.DescribeClientConfigsRequest)
	if !ok || !req.ResolveEntity {
		return nil, false
	}
	for _, entry := range r.Answer.(*wire.DescribeClientConfigsResponse).Entries {
		for _, v := range entry.Values {
			overrides = append(overrides, v.Key+"="+v.Value)
		}
	}
	return overrides, true
}
