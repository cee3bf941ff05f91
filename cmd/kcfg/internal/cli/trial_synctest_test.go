//go:build synctests

package cli

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestCommandsAccountForEarlierChanges(t *testing.T) {
	for name, tt := range map[string]struct {
		steps []string
		want  string // expected in the output of the last step
		code  int
	}{
		"delete leaves a late heartbeat": {[]string{"alter --user alice --set session.timeout.ms=60000 --set heartbeat.interval.ms=20000", "alter --user alice --delete session.timeout.ms"}, "late-heartbeat", exitFailed},
		"a heartbeat after a trial":      {[]string{"alter --user alice --set session.timeout.ms=60000 --for 30m", "alter --user alice --set heartbeat.interval.ms=20000"}, "late-heartbeat", exitFailed},
		"confirm extends acks=0":         {[]string{"alter --user bob --set acks=0 --percent 99 --force acks-0,violation", "confirm"}, "--force acks-0", exitFailed},
		"resume":                         {[]string{"alter --user alice --set session.timeout.ms=8000 --force late-heartbeat", "suspend", "resume"}, "Done", exitOK},
		"a trial over another":           {[]string{"alter --user alice --set heartbeat.interval.ms=2005 --percent 99", "alter --user alice --set heartbeat.interval.ms=2006 --for 1h"}, "kcfg alter --user alice --delete heartbeat.interval.ms", exitFailed},
		"a trial gets an end time":       {[]string{"alter --user alice --set heartbeat.interval.ms=2005 --percent 99", "survive", "alter --user alice --set heartbeat.interval.ms=2005 --for 1h"}, "Done", exitOK},
		"no percentage helps":            {[]string{"alter --user alice --set fetch.min.bytes=5 --percent 1"}, "no client would apply the change", exitFailed},
		"undo after a trial":             {[]string{"alter --user alice --set heartbeat.interval.ms=2005", "alter --user alice --set heartbeat.interval.ms=2006 --for 5m", "wait", "undo 2"}, "2005  -\n", exitOK},
		"confirm after a trial":          {[]string{"alter --user alice --set heartbeat.interval.ms=2006 --for 5m", "wait", "confirm"}, "has expired", exitFailed},
		"a change while suspended":       {[]string{"suspend", "alter --user alice --set heartbeat.interval.ms=2006"}, "after \"kcfg resume\", and then within 1m0s", exitOK},
		"history after a trial":          {[]string{"alter --user alice --set heartbeat.interval.ms=2006 --for 5m", "wait", "history"}, " ended\n", exitOK},
		"undo after compaction":          {[]string{"alter -y --topic _kcfg_dynamic_configs --set retention.ms=-1", "alter --user alice --set heartbeat.interval.ms=2005", "undo 2", "compact", "undo"}, "no change of yours", exitFailed},
		"quotas are not undone":          {[]string{"alter --user alice --set heartbeat.interval.ms=2005 --set producer_byte_rate=5"}, "but not the quotas", exitOK},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRun("setup", "--interval", "1m")
				fx.produceReports(newReport("one", nil), newReport("two", func(r *pushconfig.Report) {
					r.User = "bob"
					r.Kind = pushconfig.Producer
					r.Accepts = []string{"acks"}
					r.Limits.MinAcks = "0"
					r.Configs = configs("acks", "enable.idempotence=false")
				}))
				var last runResult
				for i, step := range tt.steps {
					switch args := strings.Fields(step); args[0] {
					case "wait":
						time.Sleep(10 * time.Minute)
						continue
					case "survive":
						fx.outliveTrials(newReport("one", nil))
						continue
					case "compact":
						time.Sleep(31 * 24 * time.Hour)
						fx.kfake.Compact()
						continue
					case "history":
						last = fx.run(args...)
					default:
						last = fx.run(append(args, "--yes")...)
					}
					if i < len(tt.steps)-1 {
						require.Equal(t, exitOK, last.code, "%s: %s%s", step, last.out, last.err)
					}
				}
				assert.Equal(t, tt.code, last.code, last.err)
				assert.Contains(t, last.out+last.err, tt.want)
			})
		})
	}
}

func TestLoweringThePercentageAlsoUpdatesUnselectedUsers(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil), newReport("two", func(r *pushconfig.Report) {
			r.User = "bob"
			r.Group = "other"
		}))
		// Find the smallest percentage that selects a group. It must select only one of the two.
		selectedGroups := 0
		percent := "1"
		for n := 1; selectedGroups == 0; n++ {
			percent = strconv.Itoa(n)
			for _, group := range []string{"billing", "other"} {
				if (&dynconfig.Trial{Percent: n}).Covers(group) {
					selectedGroups++
				}
			}
		}
		require.Equal(t, 1, selectedGroups)
		for _, p := range []string{"99", percent} {
			fx.mustRun("alter", "--all-users", "--set", "heartbeat.interval.ms=2005", "--percent", p, "--yes")
		}
		for _, user := range []string{"alice", "bob"} {
			assert.Contains(t, fx.mustRun("describe", "--user", user), "for "+percent+"%", user)
		}
	})
}

func TestTrialDurationStartsAfterThePrompt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "1m")
		fx.produceReports(newReport("one", nil))
		r := fx.runInteractive(slowReader{func() { time.Sleep(time.Hour) }, strings.NewReader("yes\n")}, "alter", "--user", "alice", "--set", "heartbeat.interval.ms=2005", "--for", "10m")
		require.Equal(t, exitOK, r.code, r.err)
		time.Sleep(9 * time.Minute)
		assert.Contains(t, fx.mustRun("describe", "--user", "alice"), "2005")
	})
}

func TestConfirmChangesNothingIfATrialExpiresBeforeTheAnswer(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "1m")
		fx.produceReports(newReport("one", nil))
		fx.mustRun(splitArgs("alter --user alice --set heartbeat.interval.ms=2005 --for 10m --yes")...)
		fx.mustRun(splitArgs("alter --user alice --set session.timeout.ms=60000 --for 5h --yes")...)
		fx.outliveTrials(newReport("one", nil))
		r := fx.runInteractive(slowReader{func() { time.Sleep(time.Hour) }, strings.NewReader("yes\n")}, "confirm", "--force", "untested-trial")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.err, "has just expired")
	})
}
