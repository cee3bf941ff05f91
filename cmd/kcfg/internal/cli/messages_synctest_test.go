//go:build synctests

package cli

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestErrorsHaveOnePrefixAndANextStep(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for args, nextStep := range map[string]string{
			"clients --topics-prefix x.":        "kcfg setup",
			"history --topics-prefix x.":        "kcfg setup",
			"clients --nosuchflag":              "kcfg clients --help",
			"restore":                           "kcfg restore --help",
			"show nobody":                       "kcfg clients",
			"undo 999 --yes":                    "kcfg history",
			"alter --user a --set acks=2":       "all, 1 or 0",
			"alter --user a --set acks=0 --yes": "--force",
			"alter --user a --set producer_byte_rate=1 --max-clients 1 --topics-prefix x.": "kcfg setup",
		} {
			message := fx.runLine(args).err
			assert.Regexp(t, "^kcfg: ", message, args)
			assert.Equal(t, 1, strings.Count(message, "kcfg: "), message)
			assert.NotRegexp(t, `: (client|admin|dynconfig|control): `, message, args)
			assert.Contains(t, message, nextStep, args)
		}
	})
}

func TestCommandsSuggestSetupOnANewCluster(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, args := range []string{"clients", "show", "drift", "check", "describe --user a", alterHeartbeat, "status", "confirm", "undo", "history", "suspend", "resume"} {
			r := fx.runLine(args)
			assert.Contains(t, r.out+r.err, "kcfg setup", args)
		}
	})
}

func TestSuspensionIsShownWithAuthorTimeAndReasonUntilResumed(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRun("suspend", "--yes", "--reason", "is it us")
		time.Sleep(time.Hour)
		fx.mustRun("setup", "--interval", "1m")
		views := []string{"status", "status -o json", "describe --user a", "describe --user a -o json", alterHeartbeat + " --dry-run"}
		for _, args := range views {
			for _, want := range []string{"ANONYMOUS", "2000-01-01T00:00:00", "is it us"} {
				assert.Contains(t, fx.runLine(args).out, want, args)
			}
		}
		fx.mustRun("resume", "--yes")
		for _, args := range views {
			assert.NotContains(t, fx.runLine(args).out, "is it us", args)
		}
	})
}

func TestWatchFailsWithoutReportingClients(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "1m")
		fx.produceReports(newReport("one", nil)) // the client never reports again
		r := fx.runLine(alterHeartbeat + " --watch")
		assert.Equal(t, exitTimedOut, r.code)
		assert.Contains(t, r.err, "no client to watch")
	})
}

func TestGuardErrorOmitsGuardsThatAreAlreadyForced(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		r := fx.runLine("alter --user a --set acks=0 --force acks-0 --yes")
		assert.Contains(t, r.err, "--force unknown-target")
		assert.NotContains(t, r.out+r.err, "--force acks-0")
	})
}

func TestAlterRetriesThroughABrokerFailover(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets, kmsg.InitProducerID, kmsg.Produce, kmsg.EndTxn} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(newReport("one", nil))
			recoversAt := time.Now().Add(18 * time.Second) // within the default --timeout of 30 seconds
			fx.kfake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				fx.kfake.KeepControl()
				return nil, io.EOF, time.Now().Before(recoversAt)
			})
			r := fx.runLine(alterHeartbeat)
			assert.Equal(t, exitOK, r.code, "%s: %s", key.Name(), r.err)
			assert.Equal(t, 1, strings.Count(fx.mustRun("history"), "alice"), key.Name())
		})
	}
}

func TestAlterAndDescribeFlagsImplyTheCommand(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("--alter", "--topic", "orders", "--add-config", "retention.ms=1234")
		assert.Contains(t, fx.mustRun("--describe", "--topic", "orders"), "1234")
		assert.Contains(t, fx.mustRun("--describe", "--entity-type", "clients"), "Nothing is set", "clients is also the name of a command")
	})
}

func TestShowSaysWhenToSetThePrincipal(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for user, wantHint := range map[string]bool{"": true, "ABCD1234EFGH5678": true, "alice": false} {
			fx.produceReports(newReport("one", func(r *pushconfig.Report) { r.User = user }))
			assert.Equal(t, wantHint, strings.Contains(fx.mustRun("show"), "client.Principal"), user)
		}
	})
}

func TestAWatchedChangeDoesNotSuggestStatus(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		for _, step := range [][2]string{
			{alterHeartbeat, `This is change 2. Run "kcfg undo 2" to roll back.` + "\nDone."},
			{"suspend -y", `Done. Run "kcfg resume" to re-enable the overrides.`},
			{"resume -y", `Done. Run "kcfg suspend" to disable the overrides again.`},
			{"undo LAST -y", "Done."},
		} {
			assert.Contains(fx, fx.runLine(step[0]+" --watch --timeout 5s").out, step[1]+"\n")
		}
	})
}

func TestAPlanThatEveryClientRefusesHasNoEffectiveTime(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.reportWith("session.timeout.ms heartbeat.interval.ms fetch.min.bytes")
		const refused = "alter --user alice --set session.timeout.ms=5000"
		out := fx.blockedPlan(refused)
		assert.Contains(fx, out, "--force refused-by-all")
		assert.NotRegexp(fx, "is effective|also applies", out)
		assert.Contains(fx, fx.blockedPlan(refused+" --set fetch.min.bytes=20"), "is effective")
	})
}
