package fakebroker

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/wire"
)

// AnyNode selects all brokers.
const AnyNode int32 = -1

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
	counts   map[counterKey]int
	requests []Request
	pushes   []Push
}

func (r *recorder) count(counter counterKey) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts == nil {
		r.counts = make(map[counterKey]int)
	}
	r.counts[counter]++
}

func (r *recorder) add(req Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests = append(r.requests, req)
}

func (r *recorder) addPush(p Push) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pushes = append(r.pushes, p)
}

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
