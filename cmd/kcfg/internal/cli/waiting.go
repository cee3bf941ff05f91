package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/change"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/internal/timex"
)

// A command prints its first notice after firstNoticeAfter without output, and then one every noticeInterval. Any output
// or prompt starts the first delay again, so a command that makes progress prints none.
const (
	firstNoticeAfter = 5 * time.Second
	noticeInterval   = 15 * time.Second
)

type waitState int

const (
	waitsForBrokers  waitState = iota
	waitsForOperator           // no notices: a prompt or a progress table already explains the wait
	waitsForClients
)

// waitReporter explains on standard error why a command has printed nothing for a while.
// It learns the cause as a kgo hook and as the admin client's logger. It also prints that client's warnings.
type waitReporter struct {
	out io.Writer

	mu             sync.Mutex // also held while the command writes to standard output or standard error
	state          waitState
	nextNotice     time.Time
	throttles      int
	throttledUntil time.Time
	lastErr        error    // since the last notice
	warnings       []string // already printed
}

// start prints notices until stop is called.
func (w *waitReporter) start(ctx context.Context) (stop func()) {
	began := time.Now()
	w.nextNotice = began.Add(firstNoticeAfter)
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for timex.Sleep(ctx, time.Second) {
			w.printIfDue(began)
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

func (w *waitReporter) printIfDue(began time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.state == waitsForOperator || time.Now().Before(w.nextNotice) {
		return
	}
	fmt.Fprintf(w.out, "kcfg: still waiting after %v: %s\n", time.Since(began).Round(time.Second), output.Text(w.cause()))
	w.nextNotice = time.Now().Add(noticeInterval)
	w.lastErr = nil
}

func (w *waitReporter) cause() string {
	switch {
	case w.state == waitsForClients:
		return "some clients have not applied the change yet"
	case time.Since(w.throttledUntil) < firstNoticeAfter:
		return fmt.Sprintf("a quota throttles this command (%s so far); raise the quota that applies to the command's user and the client ID kcfg, or limit the wait with --timeout",
			output.Plural(w.throttles, "throttled response"))
	case w.lastErr != nil:
		return "the last error was: " + stripPrefixes(w.lastErr.Error())
	}
	return "the cluster's data has not arrived yet, or is still being processed"
}

// setState records what the command waits for. After a prompt, the delay before the next notice starts again.
func (w *waitReporter) setState(state waitState) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.state == waitsForOperator {
		w.nextNotice = time.Now().Add(firstNoticeAfter)
	}
	w.state = state
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (w *waitReporter) OnBrokerThrottle(_ kgo.BrokerMetadata, d time.Duration, _ bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.throttles++
	w.throttledUntil = timex.Latest(w.throttledUntil, time.Now().Add(d))
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (w *waitReporter) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	w.Log(kgo.LogLevelDebug, "", err)
}

// Level implements kgo.Logger.
func (*waitReporter) Level() kgo.LogLevel { return kgo.LogLevelDebug }

// Log implements kgo.Logger. It prints each warning once, and keeps the last error for the next notice. It
// ignores a NotSetUpError, which does not cause a wait.
func (w *waitReporter) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if level == kgo.LogLevelWarn && !slices.Contains(w.warnings, msg) {
		w.warnings = append(w.warnings, msg)
		fmt.Fprintln(w.out, output.Text(msg))
	}
	for _, value := range keyvals {
		if err, ok := value.(error); ok && !change.IsNotSetUp(err) {
			w.lastErr = err
		}
	}
}

// observe returns a writer whose output postpones the next notice. There is no notice while a
// write blocks, as it does on a pager.
func (w *waitReporter) observe(out io.Writer) io.Writer { return observedWriter{out, w} }

type observedWriter struct {
	out      io.Writer
	reporter *waitReporter
}

func (o observedWriter) Write(b []byte) (int, error) {
	o.reporter.mu.Lock()
	defer o.reporter.mu.Unlock()
	n, err := o.out.Write(b)
	o.reporter.nextNotice = time.Now().Add(firstNoticeAfter)
	return n, err
}
