//go:build synctests

package cli

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAlterRunsAnInteractiveCanaryOnTheDemo(t *testing.T) {
	withDemo(t, func(fx *fixture) {
		r := fx.runInteractive(strings.NewReader("demo\n"), "alter", "--all-users", "--set", "session.timeout.ms=30000", "--percent", "10", "--for", "10m", "--watch")
		assert.Equal(t, exitOK, r.code, r.err)
		fx.assertGolden("plan-trial", strings.SplitAfter(r.out, "Done.")[0])
		assert.Contains(t, r.out, "applied by 2 of 2 clients; 2 in the trial, out of 8 matching clients\n")
		assert.Contains(t, fx.mustRun("status", "--user", "team-payments"), "applied by 2 of 2 clients; 2 in the trial, out of 8 matching clients\n")

		r = fx.runInteractive(strings.NewReader("demo\n"), "undo", "--watch")
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Equal(t, "No override is in effect.\n", fx.mustRun("status", "--user", "team-payments"))
	})
}

func TestAlterChangesNothingWithoutApproval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--name", "prod-eu")
		for i := range 21 { // one more than maxClientsForYes
			fx.produceReports(newReport(fmt.Sprint("many-", i), func(r *pushconfig.Report) { r.User = "bob" }))
		}
		fx.produceReports(newReport("one", nil))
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
			before := fx.mustRun("history")
			r := fx.runInteractive(strings.NewReader(tt.answer), append([]string{"alter"}, strings.Fields(tt.args)...)...)
			if tt.want == "" {
				assert.Equal(t, exitOK, r.code, "%s: %s", tt.args, r.err)
				assert.NotEqual(t, before, fx.mustRun("history"), tt.args)
				continue
			}
			assert.Equal(t, exitFailed, r.code, tt.args)
			assert.Contains(t, r.err, tt.want, tt.args)
			assert.Equal(t, before, fx.mustRun("history"), tt.args)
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
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		reads := 0
		r := fx.runInteractive(slowReader{func() {
			reads++
			if reads == 1 {
				fx.mustRun("alter", "--user", "alice", "--set", "heartbeat.interval.ms=2005", "--yes")
				time.Sleep(time.Minute) // longer than --timeout
			}
		}, iotest.OneByteReader(strings.NewReader(strings.Repeat("yes\n", 2)))}, "alter", "--user", "alice", "--set", "heartbeat.interval.ms=2006")
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.err, "The updated plan follows")
		assert.Regexp(t, `heartbeat.interval.ms +- +2006\n(.*\n)+.*heartbeat.interval.ms +2005 +2006\n`, r.out)
	})
}

func TestResumeShowsANewPlanIfAnOverrideIsSetAtThePrompt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.mustRun("suspend", "--yes")
		alter := sync.OnceFunc(func() { fx.mustRun("alter", "--user", "alice", "--set", "heartbeat.interval.ms=2005", "--yes") })
		r := fx.runInteractive(slowReader{alter, iotest.OneByteReader(strings.NewReader(strings.Repeat("yes\n", 2)))}, "resume")
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.err, "The updated plan follows")
		assert.Regexp(t, `No override is set(.*\n)+.*heartbeat.interval.ms +- +2005\n`, r.out)
	})
}

func TestChangesAreConfirmedSuspendedListedAndUndone(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "1m")
		fx.produceReports(newReport("one", nil))
		fx.mustRun("alter", "--user", "alice", "--set", "heartbeat.interval.ms=2005", "--yes", "--reason", "why not")
		fx.mustRun("alter", "--user", "alice", "--set", "heartbeat.interval.ms=2006", "--for", "1h", "--yes")
		fx.outliveTrials(newReport("one", nil))
		fx.runGolden("confirm", "confirm", "--yes", "--force", "untested-trial")
		assert.Contains(t, fx.mustRun("confirm", "--yes"), "nothing to change")
		fx.runGolden("suspend", "suspend", "--yes", "--reason", "is it us?")
		assert.Contains(t, fx.mustRun("status"), "No override is in effect.")
		fx.mustRun("resume", "--yes")
		assert.Contains(t, fx.mustRun("resume", "--yes"), "nothing to change")

		// The first change is listed below the column titles, the resume, the suspend, the confirm and the trial.
		id := strings.Fields(strings.SplitAfter(fx.mustRun("history"), "\n")[5])[0]
		r := fx.run("undo", id, "--yes")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.err, "has a newer change")
		assert.Regexp(t, `2006 +2005\n`, fx.mustRun("undo", "LAST", "--yes"))
		fx.runGolden("history", "history")
		assert.Contains(t, fx.mustRun("history", "-o", "json"), `"reason": "why not"`)
	})
}

func TestADryRunPrintsThePlanAndExitsAsTheCommandWouldWithYes(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.reportWith("fetch.min.bytes")
		const alter = "alter --user alice --set fetch.min.bytes="
		check := func(line string, code int) {
			for _, flags := range []string{"", " -y", " -o json"} {
				r := fx.runLine(line + " --dry-run" + flags)
				assert.Equal(fx, code, r.code, "%s%s: %s", line, flags, r.err)
				assert.Regexp(fx, `NOW +THEN|"then"`, r.out, line+flags)
			}
		}
		check(alter+"2", exitOK)
		check(alter+"0", exitFailed)
		check(alter+"0 --force busy-fetch", exitOK)
		check(alter+"2 --max-clients 0", exitFailed)
		check("--alter --entity-type users --entity-name alice --add-config fetch.min.bytes=0", exitFailed)
		assert.Empty(fx, fx.storedValues())

		fx.mustRunLine(alter + "2 -y")
		check("undo 2", exitOK)
		fx.mustRunLine("undo --dry-run") // needs no ID
		check("suspend --max-clients 0", exitFailed)

		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "_kcfg_clients", Err: kerr.KafkaStorageError, Count: -1})
		check(alter+"3", fx.runLine(alter+"3 -y").code)
		check(alter+"3", exitUnreliablePlan)
	})
}
