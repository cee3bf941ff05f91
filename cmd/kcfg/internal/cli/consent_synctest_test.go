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

// asked runs the command on a terminal.
func (w *world) asked(in io.Reader, args ...string) result {
	w.Helper()
	var out, err bytes.Buffer
	a := &app{in: bufio.NewReader(in), errOut: &err, print: output.Printer{Out: &out}, kopts: w.connect, osUser: anonymous}
	code := a.run(w.Context(), append([]string{"--bootstrap-server", "localhost:1"}, args...))
	return result{code, out.String(), err.String()}
}

func TestAStrangerTriesASessionTimeoutForATenthOfTheGroups(t *testing.T) {
	inDemo(t, func(w *world) {
		r := w.asked(strings.NewReader("demo\n"), "alter", "--all-users", "--set", "session.timeout.ms=30000", "--percent", "10", "--for", "10m", "--watch")
		assert.Equal(t, codeDone, r.code, r.err)
		w.compare("plan-trial", strings.SplitAfter(r.out, "Done.")[0])
		assert.Contains(t, r.out, "applied by 2 of 2 clients\n")
		assert.Contains(t, w.ok("status", "--user", "team-payments"), "applied by 2 of 2 clients\n")

		r = w.asked(strings.NewReader("demo\n"), "undo", "--watch")
		assert.Equal(t, codeDone, r.code, r.err)
		assert.Equal(t, "No override is in effect.\n", w.ok("status", "--user", "team-payments"))
	})
}

func TestNothingIsChangedWithoutTheRightAnswer(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup", "--name", "prod-eu")
		for i := range 21 {
			w.report(aReport(fmt.Sprint("many-", i), func(r *pushconfig.Report) { r.User = "bob" }))
		}
		w.report(aReport("one", nil))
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
			before := w.ok("history")
			r := w.asked(strings.NewReader(tt.answer), append([]string{"alter"}, strings.Fields(tt.args)...)...)
			if tt.want == "" {
				assert.Equal(t, codeDone, r.code, "%s: %s", tt.args, r.err)
				assert.NotEqual(t, before, w.ok("history"), tt.args)
				continue
			}
			assert.Equal(t, codeFailed, r.code, tt.args)
			assert.Contains(t, r.err, tt.want, tt.args)
			assert.Equal(t, before, w.ok("history"), tt.args)
		}
	})
}

// slowly calls think before it answers.
type slowly struct {
	think  func()
	answer io.Reader
}

func (s slowly) Read(b []byte) (int, error) {
	s.think()
	return s.answer.Read(b)
}

func TestAnOperatorWhoseTargetWasChangedSeesANewPlan(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup")
		w.report(aReport("one", nil))
		thoughts := 0
		r := w.asked(slowly{func() {
			if thoughts++; thoughts == 1 {
				w.ok("alter", "--user", "alice", "--set", "heartbeat.interval.ms=2005", "--yes")
				time.Sleep(time.Minute) // longer than --timeout
			}
		}, iotest.OneByteReader(strings.NewReader(strings.Repeat("yes\n", 2)))}, "alter", "--user", "alice", "--set", "heartbeat.interval.ms=2006")
		assert.Equal(t, codeDone, r.code, r.err)
		assert.Contains(t, r.err, "The updated plan follows")
		assert.Regexp(t, `heartbeat.interval.ms +- +2006\n(.*\n)+.*heartbeat.interval.ms +2005 +2006\n`, r.out)
	})
}

func TestChangesAreConfirmedSuspendedListedAndUndone(t *testing.T) {
	inWorld(t, func(w *world) {
		w.ok("setup", "--interval", "1m")
		w.report(aReport("one", nil))
		w.ok("alter", "--user", "alice", "--set", "heartbeat.interval.ms=2005", "--yes", "--reason", "why not")
		w.ok("alter", "--user", "alice", "--set", "heartbeat.interval.ms=2006", "--for", "1h", "--yes")
		w.golden("confirm", "confirm", "--yes")
		assert.Contains(t, w.ok("confirm", "--yes"), "nothing to change")
		w.golden("suspend", "suspend", "--yes", "--reason", "is it us?")
		assert.Contains(t, w.ok("status"), "No override is in effect.")
		w.ok("resume", "--yes")
		assert.Contains(t, w.ok("resume", "--yes"), "nothing to change")

		id := strings.Fields(strings.SplitAfter(w.ok("history"), "\n")[5])[0] // the first change
		r := w.run("undo", id, "--yes")
		assert.Equal(t, codeFailed, r.code)
		assert.Contains(t, r.err, "has a newer change")
		for _, want := range []string{"until", "else 2005  2005\n"} {
			assert.Contains(t, w.ok("undo", "--yes"), want)
		}
		w.golden("history", "history")
		assert.Contains(t, w.ok("history", "-o", "json"), `"reason": "why not"`)
	})
}
