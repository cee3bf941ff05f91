package fakebroker

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Close specifies when a Fault closes the connection.
type Close int

// The points at which a Fault can close the connection.
const (
	CloseNever          Close = iota
	CloseOnReceipt            // the request is not processed
	CloseBeforeResponse       // the request is processed, but the response is not sent
)

// Fault is a failure to inject into requests, either kcfg RPCs or Kafka's own. If several fields are set, all
// take effect, in the order of the fields. Only CloseOnReceipt applies to a Produce request with acks=0,
// which has no response.
type Fault struct {
	Keys  []int16 // the API keys to match; empty means the kcfg RPCs
	Nodes []int32 // the brokers to match; empty means all
	Skip  int     // how many matching requests to let through first
	Count int     // how many requests to affect after that; 0 means 1, and negative means all

	// Code is the error code to return instead of processing the request. Message is included if the response
	// has a field for it.
	Code    int16
	Message string
	// ThrottleMillis is the throttle time to set in the response to a kcfg RPC.
	ThrottleMillis int32

	// Delay delays the response, forever if it is negative. Hold delays the response until the channel is
	// closed. Meanwhile, the broker handles no other request from the connection.
	Delay time.Duration
	Hold  <-chan struct{}
	// Edit changes the response. Connections call it concurrently.
	Edit func(kmsg.Request, kmsg.Response)
	// Body replaces everything after the correlation ID in the response.
	Body  []byte
	Close Close
}

// script holds the faults that are not used up yet.
type script struct {
	mu     sync.Mutex
	faults []*Fault
}

// Script adds faults. Each request gets the first fault that matches it.
func (c *Cluster) Script(faults ...Fault) {
	c.script.mu.Lock()
	defer c.script.mu.Unlock()
	for _, f := range faults {
		if len(f.Keys) == 0 {
			keys := c.cfg.protocol.Keys()
			f.Keys = keys[:]
		}
		c.script.faults = append(c.script.faults, &f)
	}
}

// ClearScript removes the remaining faults. Responses that are already delayed stay delayed.
func (c *Cluster) ClearScript() {
	c.script.mu.Lock()
	defer c.script.mu.Unlock()
	c.script.faults = nil
}

// nextFault returns the fault for a request, or nil, and counts the request against Skip and Count.
func (s *script) nextFault(r counterKey) *Fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, f := range s.faults {
		switch {
		case !slices.Contains(f.Keys, r.key),
			len(f.Nodes) > 0 && !slices.Contains(f.Nodes, r.node),
			r.hasNoResponse() && f.Close != CloseOnReceipt:
			continue
		case f.Skip > 0:
			f.Skip--
			continue
		}
		got := *f
		if f.Count > 1 {
			f.Count--
		} else if f.Count >= 0 {
			s.faults = slices.Delete(s.faults, i, i+1)
		}
		return &got
	}
	return nil
}
