//go:build synctests

package cli

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// runInteractive runs kcfg as if on a terminal, with the operator's answers read from in.
func (w *fixture) runInteractive(in io.Reader, args ...string) runResult {
	w.Helper()
	var out, err bytes.Buffer
	a := &app{stdin: bufio.NewReader(in), errOut: &err, printer: output.Printer{Out: &out}, kopts: w.clientOpts, osUser: anonymous}
	code := a.run(w.Context(), append([]string{"--bootstrap-server", "localhost:1"}, args...))
	return runResult{code, out.String(), err.String()}
}

func TestAlterRunsAnInteractiveCanaryOnTheDemo(t *testing.T) {
	withDemo(t, func(w *fixture) {
		r := w.runInteractive(strings.NewReader("demo\n"), "alter", "--all-users", "--set", "session.timeout.ms=30000", "--percent", "10", "--for", "10m", "--watch")
		assert.Equal(t, exitOK, r.code, r.err)
		w.assertGolden("plan-trial", strings.SplitAfter(r.out, "Done.")[0])
		assert.Contains(t, r.out, "applied by 2 of 2 clients\n")
		assert.Contains(t, w.mustRun("status", "--user", "team-payments"), "applied by 2 of 2 clients\n")

		r = w.runInteractive(strings.NewReader("demo\n"), "undo", "--watch")
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Equal(t, "No override is in effect.\n", w.mustRun("status", "--user", "team-payments"))
	})
}

func TestAlterChangesNothingWithoutApproval(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup", "--name", "prod-eu")
		for i := range 21 {
			w.produceReports(newReport(fmt.Sprint("many-", i), func(r *pushconfig.Report) { r.User = "bob" }))
		}
		w.produceReports(newReport("one", nil))
		for _, tt := range []struct{ answer, args, want string }{
			{"yes\n", "--client-id orders --user alice --set heartbeat.interval.ms=2005", ""},
			{"\n", "--user alice --set heartbeat.interval.ms=2006", "the answer was not yes"},
			{"", "--user alice --set heartbeat.interval.ms=2006", "the answer was not yes"},
			{"yes\n", "--user alice --set session.timeout.ms=30000", "the answer was not prod-eu"},
			{"yes\n", "--user bob --set heartbeat.interval.ms=2005", "the answer was not prod-eu"},
			{"prod-eu\n", "--user bob --set heartbeat.interval.ms=2005", ""},
			{"prod-eu\n", "--user bob --set heartbeat.interval.ms=2006 -o json", "add --yes"},
			{"", "--user bob --set heartbeat.interval.ms=2006 --yes --max-clients 20", "the change affects 21 clients"},
			{"", "--user bob --set heartbeat.interval.ms=2006 --yes --max-clients 21", ""},
			{"", "--user bob --set heartbeat.interval.ms=2005 --yes --max-clients 0", "the change affects 21 clients"},
			{"", "--user bob --alter --add-config heartbeat.interval.ms=2007", ""},
			{"", "--client-id orders --set heartbeat.interval.ms=2008 --yes", "add --user or --all-users"},
			{"", "--client-id ordrs --set heartbeat.interval.ms=2008 --yes", "did you mean orders?"},
			{"", "--user alicia --set heartbeat.interval.ms=2008 --yes", "--force unknown-target"},
			{"", "--user alice --set session.timeout.ms=9000 --alter", ""},
			{"", "--user alice --set session.timeout.ms=6000 --alter", "--force late-heartbeat"},
			{"", "--user alice --set heartbeat.interval.ms=2008 --for 14m --yes", "at least 15m0s"},
			{"", "--user alice --set heartbeat.interval.ms=2008 --percent 1 --yes", "selects no client; use at least "},
		} {
			before := w.mustRun("history")
			r := w.runInteractive(strings.NewReader(tt.answer), append([]string{"alter"}, strings.Fields(tt.args)...)...)
			if tt.want == "" {
				assert.Equal(t, exitOK, r.code, "%s: %s", tt.args, r.err)
				assert.NotEqual(t, before, w.mustRun("history"), tt.args)
				continue
			}
			assert.Equal(t, exitFailed, r.code, tt.args)
			assert.Contains(t, r.err, tt.want, tt.args)
			assert.Equal(t, before, w.mustRun("history"), tt.args)
		}
	})
}

// slowReader simulates an operator who takes time to answer. It calls beforeRead before each read.
type slowReader struct {
	beforeRead func()
	answer     io.Reader
}

func (s slowReader) Read(b []byte) (int, error) {
	s.beforeRead()
	return s.answer.Read(b)
}

func TestAlterShowsANewPlanAfterAConflict(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.produceReports(newReport("one", nil))
		reads := 0
		r := w.runInteractive(slowReader{func() {
			reads++
			if reads == 1 {
				w.mustRun("alter", "--user", "alice", "--set", "heartbeat.interval.ms=2005", "--yes")
				time.Sleep(time.Minute) // longer than --timeout
			}
		}, iotest.OneByteReader(strings.NewReader(strings.Repeat("yes\n", 2)))}, "alter", "--user", "alice", "--set", "heartbeat.interval.ms=2006")
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.err, "The updated plan follows")
		assert.Regexp(t, `heartbeat.interval.ms +- +2006\n(.*\n)+.*heartbeat.interval.ms +2005 +2006\n`, r.out)
	})
}

func TestChangesAreConfirmedSuspendedListedAndUndone(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup", "--interval", "1m")
		w.produceReports(newReport("one", nil))
		w.mustRun("alter", "--user", "alice", "--set", "heartbeat.interval.ms=2005", "--yes", "--reason", "why not")
		w.mustRun("alter", "--user", "alice", "--set", "heartbeat.interval.ms=2006", "--for", "1h", "--yes")
		w.runGolden("confirm", "confirm", "--yes")
		assert.Contains(t, w.mustRun("confirm", "--yes"), "nothing to change")
		w.runGolden("suspend", "suspend", "--yes", "--reason", "is it us?")
		assert.Contains(t, w.mustRun("status"), "No override is in effect.")
		w.mustRun("resume", "--yes")
		assert.Contains(t, w.mustRun("resume", "--yes"), "nothing to change")

		id := strings.Fields(strings.SplitAfter(w.mustRun("history"), "\n")[5])[0] // the first change
		r := w.run("undo", id, "--yes")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.err, "has a newer change")
		for _, want := range []string{"until", "else 2005  2005\n"} {
			assert.Contains(t, w.mustRun("undo", "--yes"), want)
		}
		w.runGolden("history", "history")
		assert.Contains(t, w.mustRun("history", "-o", "json"), `"reason": "why not"`)
	})
}
