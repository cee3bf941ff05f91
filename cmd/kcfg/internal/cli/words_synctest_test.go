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

func TestCommandsSuggestSetupOnANewCluster(t *testing.T) {
	withCluster(t, func(w *fixture) {
		for _, args := range []string{"clients", "show", "drift", "check", "describe --user a", alterHeartbeat, "status", "confirm", "undo", "history", "suspend", "resume"} {
			r := w.runLine(args)
			assert.Contains(t, r.out+r.err, "kcfg setup", args)
		}
	})
}

func TestSuspensionIsShownWithAuthorTimeAndReasonUntilResumed(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.mustRun("suspend", "--yes", "--reason", "is it us")
		time.Sleep(time.Hour)
		w.mustRun("setup", "--interval", "1m")
		views := []string{"status", "status -o json", "describe --user a", "describe --user a -o json", alterHeartbeat + " --dry-run"}
		for _, args := range views {
			for _, want := range []string{"ANONYMOUS", "2000-01-01T00:00:00", "is it us"} {
				assert.Contains(t, w.runLine(args).out, want, args)
			}
		}
		w.mustRun("resume", "--yes")
		for _, args := range views {
			assert.NotContains(t, w.runLine(args).out, "is it us", args)
		}
	})
}

func TestWatchFailsWithoutReportingClients(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup", "--interval", "1m")
		w.produceReports(newReport("one", nil)) // the client never reports again
		r := w.runLine(alterHeartbeat + " --watch")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.err, "no client to watch")
	})
}

func TestGuardErrorOmitsGuardsThatAreAlreadyForced(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		r := w.runLine("alter --user a --set acks=0 --force acks-0 --yes")
		assert.Contains(t, r.err, "--force unknown-target")
		assert.NotContains(t, r.out+r.err, "--force acks-0")
	})
}

func TestAlterRetriesThroughABrokerFailover(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.ListOffsets, kmsg.InitProducerID, kmsg.Produce, kmsg.EndTxn} {
		withCluster(t, func(w *fixture) {
			w.mustRun("setup")
			w.produceReports(newReport("one", nil))
			recoversAt := time.Now().Add(18 * time.Second)
			w.kfake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				w.kfake.KeepControl()
				return nil, io.EOF, time.Now().Before(recoversAt)
			})
			r := w.runLine(alterHeartbeat)
			assert.Equal(t, exitOK, r.code, "%s: %s", key.Name(), r.err)
			assert.Equal(t, 1, strings.Count(w.mustRun("history"), "alice"), key.Name())
		})
	}
}

func TestAlterAndDescribeFlagsImplyTheCommand(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("--alter", "--topic", "orders", "--add-config", "retention.ms=1234")
		assert.Contains(t, w.mustRun("--describe", "--topic", "orders"), "1234")
		assert.Contains(t, w.mustRun("--describe", "--entity-type", "clients"), "Nothing is set", "clients is also the name of a command")
	})
}

func TestShowSaysWhenToSetThePrincipal(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		for user, wantHint := range map[string]bool{"": true, "ABCD1234EFGH5678": true, "alice": false} {
			w.produceReports(newReport("one", func(r *pushconfig.Report) { r.User = user }))
			assert.Equal(t, wantHint, strings.Contains(w.mustRun("show"), "client.Principal"), user)
		}
	})
}
