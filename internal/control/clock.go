package control

import (
	"sync"
	"time"
)

// clock is the broker's last time plus what has passed since. It ignores jumps of our clock.
type clock struct {
	mu     sync.Mutex
	broker time.Time
	read   time.Time // by our monotonic clock; zero before the first answer
}

// set takes over the broker's time, or ours where the broker does not tell it.
func (c *clock) set(broker time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.read = time.Now()
	if c.broker = broker; broker.IsZero() {
		c.broker = c.read
	}
}

// now returns the broker's time, and ours as long as no broker has told it.
func (c *clock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.read.IsZero() {
		return time.Now()
	}
	return c.broker.Add(time.Since(c.read))
}
