//go:build synctests

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// writeTempFile writes content to a new temporary file and returns its path.
func (w *fixture) writeTempFile(content string) (path string) {
	path = filepath.Join(w.TempDir(), "file")
	require.NoError(w, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestApplyRecreatesOverridesFromAnExport(t *testing.T) {
	withCluster(t, func(w *fixture) {
		describe := func() string { return w.mustRun("describe", "--entity-type", "overrides", "--output", "yaml") }
		alter := func(args string) { w.mustRun(splitArgs("alter --yes --user alice " + args)...) }
		w.mustRun("setup", "--interval", "1m")
		w.produceReports(newReport("1", nil))
		alter("--set session.timeout.ms=50000 --set producer_byte_rate=1000")
		alter(`--set session.timeout.ms=60000 --reason "slow disks"`)
		alter("--client-id orders --set heartbeat.interval.ms=2000 --for 1h --reason trying")
		saved := describe()
		file := w.writeTempFile(saved)
		w.assertGolden("overrides-file", saved)
		assert.Equal(t, "There is nothing to change.\n", w.mustRun("apply", file, "--prune"))

		kafka, err := kadm.NewOptClient(w.clientOpts...)
		require.NoError(t, err)
		defer kafka.Close()
		_, err = kafka.DeleteTopic(w.Context(), "_kcfg_dynamic_configs")
		require.NoError(t, err)
		lost := w.run("describe", "--entity-type", "overrides", "--output", "yaml")
		assert.Equal(t, []any{exitFailed, ""}, []any{lost.code, lost.out}, "a lost topic must not be exported as an empty file")
		w.mustRun("setup", "--interval", "1m")
		assert.Contains(t, w.run("apply", w.writeTempFile(strings.Replace(saved, "kfake", "other", 1)), "--yes").err, "for cluster other")
		assert.Contains(t, w.run("apply", file, "--yes", "--topics-prefix", "a.").err, "prefix")
		assert.Contains(t, w.run("apply", w.writeTempFile(strings.Replace(saved, "orders", "oders", 1)), "--yes").err, "unknown-target")
		w.runGolden("apply", "apply", file, "--yes")
		assert.Equal(t, saved, describe())
		w.mustRun("undo", "--yes")
		assert.Contains(t, describe(), "overrides: []", "apply made a single change")
		assert.Equal(t, 1, strings.Count(w.mustRun("history"), "slow disks"), "an undo has its own reason")

		time.Sleep(2 * time.Hour)
		w.produceReports(newReport("1", nil))
		alter("--set heartbeat.interval.ms=1000")
		assert.NotContains(t, w.mustRun("apply", file, "--yes"), "heartbeat", "the trial has ended, and the file does not list the other override")
		assert.Contains(t, describe(), "heartbeat")
		w.mustRun("apply", file, "--yes", "--prune")
		assert.NotContains(t, describe(), "heartbeat")
		assert.Contains(t, describe(), "60000")
		w.mustRun("undo", "--yes")
		assert.Regexp(t, "(?s)heartbeat.*60000", describe(), "the removal counts as the last change, not as an undo")
	})
}

func TestPlanWarnsThatARemovalUnmasksAViolation(t *testing.T) {
	withDemo(t, func(w *fixture) {
		assert.Contains(t, w.mustRun(splitArgs("alter --client-id shipping-tracker --delete acks --yes")...), "configured in the applications violate the rule durable-writes")
	})
}

func TestDriftListsChangesSinceASnapshot(t *testing.T) {
	withCluster(t, func(w *fixture) {
		run := func(id, release, library, linger string) {
			for _, n := range []string{"1", "2", "3"} {
				w.produceReports(newReport(id+release+n, func(r *pushconfig.Report) {
					r.ClientID = id
					r.Kind = pushconfig.Producer
					r.Application = id + "@" + release
					r.Software = library
					r.Configs = configs("linger.ms=" + linger)
				}))
			}
		}
		w.mustRun("setup")
		for _, id := range []string{"orders", "same", "old"} {
			run(id, "v2.0.0", "kgo/v1.20.0", "10")
		}
		against := []string{"drift", "--against", w.writeTempFile(w.mustRun("clients", "-o", "json"))}
		assert.Regexp(t, "^0 applications changed", w.mustRun(against...))
		time.Sleep(time.Hour)
		run("orders", "v2.1.0", "kgo/v1.22.4", "0")
		run("same", "v2.1.0", "kgo/v1.20.0", "10")
		run("fresh", "v1.0.0", "kgo/v1.22.4", "10")
		w.runGolden("drift-against", against...)
		assert.Regexp(t, `CHANGE\norders +alice +linger.ms 10 -> 0 .*\n1 application`, w.mustRun(append(against, "--where", "linger.ms == 0", "--key", "linger.ms")...))
		assert.Regexp(t, `CHANGE\nold +alice +gone`, w.mustRun(append(against, "--client-id", "old")...))
		assert.Equal(t, exitUsage, w.run("drift", "--against", w.writeTempFile(w.mustRun("clients"))).code)
	})
}

func TestDemoKeepsProducingDrift(t *testing.T) {
	withDemo(t, func(w *fixture) {
		time.Sleep(25 * time.Second)
		file := w.writeTempFile(w.mustRun("clients", "-o", "json"))
		time.Sleep(20 * time.Second)
		assert.Regexp(t, `inventory-api .* linger.ms 20 -> 21 \(2 clients\)\n1 application`, w.mustRun("drift", "--against", file))
	})
}
