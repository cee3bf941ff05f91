package cli

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// timeout is the time that a verb has. Unless --timeout was given, it does not run while a broker
// throttles the command.
type timeout struct {
	length time.Duration
	given  bool

	mu             sync.Mutex
	end            time.Time
	throttledUntil time.Time
}

// longestThrottle ends a command that a quota never lets through.
const longestThrottle = time.Hour

// restart gives the verb all of its time again.
func (t *timeout) restart() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.end = time.Now().Add(t.length)
}

// OnBrokerThrottle is for kgo. Throttles that overlap count once.
func (t *timeout) OnBrokerThrottle(_ kgo.BrokerMetadata, d time.Duration, _ bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if until := time.Now().Add(d); !t.given && until.After(t.throttledUntil) {
		t.end, t.throttledUntil = t.end.Add(min(d, until.Sub(t.throttledUntil))), until
	}
}

func (t *timeout) left() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Until(t.end)
}

// bound returns a context that ends when the time is over.
func (t *timeout) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	if t.given {
		return context.WithTimeout(ctx, t.left())
	}
	ctx, cancel := context.WithTimeout(ctx, longestThrottle)
	c := movingDeadline{ctx, make(chan struct{})}
	go func() {
		defer close(c.done)
		for t.left() > 0 && wait(ctx, t.left()) {
		}
	}()
	return c, func() { cancel(); <-c.done }
}

// movingDeadline ends with context.DeadlineExceeded before the deadline that it tells.
type movingDeadline struct {
	context.Context //nolint:containedctx // it is a context
	done            chan struct{}
}

func (c movingDeadline) Done() <-chan struct{} { return c.done }

func (c movingDeadline) Err() error {
	select {
	case <-c.done:
		return cmp.Or(c.Context.Err(), context.DeadlineExceeded)
	default:
		return nil
	}
}

// wait returns false if the context ends first.
func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
