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

// AnyNode selects all brokers.
const AnyNode int32 = -1

// connectionsKey is the pseudo API key under which accepted connections are counted.
const connectionsKey int16 = -1

// counterKey identifies a request counter. Faults are matched against the same fields.
type counterKey struct {
	node int32
	key  int16
	acks int16 // only set for Produce
}

// hasNoResponse reports whether the request is a Produce with acks=0.
func (counter counterKey) hasNoResponse() bool {
	return counter.key == kmsg.Produce.Int16() && counter.acks == 0
}

// Request is a request that a broker received.
type Request struct {
	Context  Context
	At       time.Time
	Body     kmsg.Request
	Response kmsg.Response
}

// recorder holds the cluster's request counts, kcfg requests and accepted pushes.
type recorder struct {
	mu       sync.Mutex
	changed  chan struct{} // closed by the next update; nil if nobody is waiting
	counts   map[counterKey]int
	requests []Request
	pushes   []Push
}

func (r *recorder) update(fn func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fn()
	if r.changed != nil {
		close(r.changed)
		r.changed = nil
	}
}

func (r *recorder) count(counter counterKey) {
	r.update(func() {
		if r.counts == nil {
			r.counts = make(map[counterKey]int)
		}
		r.counts[counter]++
	})
}

func (r *recorder) add(req Request) { r.update(func() { r.requests = append(r.requests, req) }) }

// Requests returns the kcfg requests that the cluster has handled so far.
func (c *Cluster) Requests() []Request {
	c.recorder.mu.Lock()
	defer c.recorder.mu.Unlock()
	return slices.Clone(c.recorder.requests)
}

// Pushes returns the pushes that were accepted so far.
func (c *Cluster) Pushes() []Push {
	c.recorder.mu.Lock()
	defer c.recorder.mu.Unlock()
	return slices.Clone(c.recorder.pushes)
}

// Count returns how many requests with an API key a broker has received. AnyNode counts all brokers.
func (c *Cluster) Count(node int32, key int16) int {
	n := 0
	for _, count := range c.counts(node, key) {
		n += count
	}
	return n
}

// Connections returns how many connections a broker has accepted. AnyNode counts all brokers.
func (c *Cluster) Connections(node int32) int { return c.Count(node, connectionsKey) }

// Acks returns how many Produce requests a broker has received, by value of acks. AnyNode counts all brokers.
func (c *Cluster) Acks(node int32) map[int16]int { return c.counts(node, kmsg.Produce.Int16()) }

func (c *Cluster) counts(node int32, key int16) map[int16]int {
	c.recorder.mu.Lock()
	defer c.recorder.mu.Unlock()
	out := make(map[int16]int)
	for counter, n := range c.recorder.counts {
		if counter.key == key && (node == AnyNode || node == counter.node) {
			out[counter.acks] += n
		}
	}
	return out
}

// ErrClosed is returned by Wait when the cluster is closed.
var ErrClosed = errors.New("fakebroker: the cluster is closed")

// Wait blocks until condition returns true. It checks the condition again after every connection, request and
// push. The condition may call the cluster's methods.
func (c *Cluster) Wait(ctx context.Context, condition func() bool) error {
	for {
		var changed chan struct{}
		c.recorder.mu.Lock()
		if c.recorder.changed == nil {
			c.recorder.changed = make(chan struct{})
		}
		changed = c.recorder.changed
		c.recorder.mu.Unlock()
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
	for _, entry := range r.Response.(*wire.DescribeClientConfigsResponse).Entries {
		for _, v := range entry.Values {
			overrides = append(overrides, v.Key+"="+v.Value)
		}
	}
	return overrides, true
}
