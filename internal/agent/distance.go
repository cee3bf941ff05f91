package agent

import (
	"sync"
	"time"
)

// fastestConnect measures how far away the brokers are, for the wait of the first Produce and the limit of the last request.
// Only the application's fastest connection shows that, because the first can be slow for other reasons, such as an empty cache
// of names or tokens. It is safe for concurrent use.
type fastestConnect struct {
	mu      sync.Mutex
	took    time.Duration
	isKnown bool
}

// Connected records how long one of the application's connections took to open, including TLS and SASL.
func (a *Agent) Connected(took time.Duration) { a.fastestConnect.add(took) }

func (f *fastestConnect) add(took time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.isKnown || took < f.took {
		f.took, f.isKnown = took, true
	}
}

// duration returns how long the fastest connection took, or 0 before the first.
func (f *fastestConnect) duration() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.took
}
