package change

import (
	"cmp"
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/timex"
)

// Timeout tracks the deadline of a command. Unless --timeout was given, the deadline is extended by
// the time for which brokers throttle the command.
type Timeout struct {
	Duration time.Duration
	Given    bool // --timeout is on the command line

	giveUpDetail atomic.Pointer[context.CancelCauseFunc] // set during readDetail

	mu             sync.Mutex
	deadline       time.Time
	throttledUntil time.Time
}

// maxThrottledWait limits how far throttling can extend a context, so that a command ends even if a quota
// never lets it through.
const maxThrottledWait = time.Hour

// Restart sets the deadline to the full duration from now.
func (t *Timeout) Restart() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deadline = time.Now().Add(t.Duration)
}

// GraceTimeout is the time for a read that follows an incomplete read of the reports, which has usually used up
// --timeout. It allows for a discovery that first asks two silent brokers.
const GraceTimeout = 5 * time.Second

// AllowAtLeast moves the deadline to d from now, unless it is already later. d is limited to the full duration.
func (t *Timeout) AllowAtLeast(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deadline = timex.Latest(t.deadline, time.Now().Add(min(d, t.Duration)))
}

// readDetail runs a read that only adds detail to a plan. The read gets a whole timeout, because a cluster can be slow
// and healthy, and so does the write after it. Once a connection has failed, the read gets only PreviewTimeout more.
func (t *Timeout) readDetail(ctx context.Context, read func(context.Context) error) error {
	t.Restart()
	defer t.Restart()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	t.giveUpDetail.Store(&giveUp)
	defer t.giveUpDetail.Store(nil)
	limited, cancel := t.WithDeadline(ctx)
	defer cancel()
	if err := read(limited); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

// OnBrokerConnect implements kgo.HookBrokerConnect. See readDetail.
func (t *Timeout) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if giveUp := t.giveUpDetail.Load(); giveUp != nil && err != nil && !errors.Is(err, context.Canceled) {
		time.AfterFunc(PreviewTimeout, func() { (*giveUp)(err) })
	}
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle. It extends the deadline, and counts overlapping
// throttles only once.
func (t *Timeout) OnBrokerThrottle(_ kgo.BrokerMetadata, d time.Duration, _ bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if until := time.Now().Add(d); !t.Given && until.After(t.throttledUntil) {
		t.deadline = t.deadline.Add(min(d, until.Sub(t.throttledUntil)))
		t.throttledUntil = until
	}
}

// Remaining returns the time until the deadline.
func (t *Timeout) Remaining() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Until(t.deadline)
}

// WithDeadline returns a context that ends at the command's deadline. Unless --timeout was given, the context
// follows the deadline when throttling or Restart moves it.
func (t *Timeout) WithDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if t.Given {
		return context.WithTimeout(ctx, t.Remaining())
	}
	ctx, cancel := context.WithTimeout(ctx, maxThrottledWait)
	c := movingDeadline{ctx, make(chan struct{})}
	go func() {
		defer close(c.done)
		for t.Remaining() > 0 && timex.Sleep(ctx, t.Remaining()) {
		}
	}()
	return c, func() {
		cancel()
		<-c.done
	}
}

// movingDeadline is a context that ends with context.DeadlineExceeded when done is closed. That is usually
// earlier than the time that its Deadline method returns, which is only an upper limit.
type movingDeadline struct {
	context.Context //nolint:containedctx // the type implements context.Context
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
