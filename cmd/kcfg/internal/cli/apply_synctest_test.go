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

func (w *world) save(content string) (path string) {
	path = filepath.Join(w.TempDir(), "file")
	require.NoError(w, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestOverridesAreRestoredFromTheirFile(t *testing.T) {
	inWorld(t, func(w *world) {
		describe := func() string { return w.ok("describe", "--entity-type", "overrides", "--output", "yaml") }
		alter := func(args string) { w.ok(words("alter --yes --user alice " + args)...) }
		w.ok("setup", "--interval", "1m")
		w.report(aReport("1", nil))
		alter("--set session.timeout.ms=50000 --set producer_byte_rate=1000")
		alter(`--set session.timeout.ms=60000 --reason "slow disks"`)
		alter("--client-id orders --set heartbeat.interval.ms=2000 --for 1h --reason trying")
		saved := describe()
		file := w.save(saved)
		w.compare("overrides-file", saved)
		assert.Equal(t, "There is nothing to change.\n", w.ok("apply", file, "--prune"))

		kafka, err := kadm.NewOptClient(w.connect...)
		require.NoError(t, err)
		defer kafka.Close()
		_, err = kafka.DeleteTopic(w.Context(), "_kcfg_dynamic_configs")
		require.NoError(t, err)
		lost := w.run("describe", "--entity-type", "overrides", "--output", "yaml")
		assert.Equal(t, []any{codeFailed, ""}, []any{lost.code, lost.out}, "a lost topic is no empty file")
		w.ok("setup", "--interval", "1m")
		assert.Contains(t, w.run("apply", w.save(strings.Replace(saved, "kfake", "other", 1)), "--yes").err, "for cluster other")
		assert.Contains(t, w.run("apply", file, "--yes", "--topics-prefix", "a.").err, "prefix")
		assert.Contains(t, w.run("apply", w.save(strings.Replace(saved, "orders", "oders", 1)), "--yes").err, "unknown-target")
		w.golden("apply", "apply", file, "--yes")
		assert.Equal(t, saved, describe())
		w.ok("undo", "--yes")
		assert.Contains(t, describe(), "overrides: []", "it was one change")
		assert.Equal(t, 1, strings.Count(w.ok("history"), "slow disks"), "an undo has its own reason")

		time.Sleep(2 * time.Hour)
		w.report(aReport("1", nil))
		alter("--set heartbeat.interval.ms=1000")
		assert.NotContains(t, w.ok("apply", file, "--yes"), "heartbeat", "the trial has ended, and the file does not name the other")
		assert.Contains(t, describe(), "heartbeat")
		w.ok("apply", file, "--yes", "--prune")
		assert.NotContains(t, describe(), "heartbeat")
		assert.Contains(t, describe(), "60000")
		w.ok("undo", "--yes")
		assert.Regexp(t, "(?s)heartbeat.*60000", describe(), "a removal is the last change, and no undo")
	})
}

func TestAPlanSaysThatARemovalBringsAFaultBack(t *testing.T) {
	inDemo(t, func(w *world) {
		assert.Contains(t, w.ok(words("alter --client-id shipping-tracker --delete acks --yes")...), "configured in the applications violate the rule durable-writes")
	})
}

func TestDriftSaysWhatChangedSinceAFileWasSaved(t *testing.T) {
	inWorld(t, func(w *world) {
		run := func(id, release, library, linger string) {
			for _, n := range []string{"1", "2", "3"} {
				w.report(aReport(id+release+n, func(r *pushconfig.Report) {
					r.ClientID, r.Kind, r.Application, r.Software, r.Configs = id, pushconfig.Producer, id+"@"+release, library, configs("linger.ms="+linger)
				}))
			}
		}
		w.ok("setup")
		for _, id := range []string{"orders", "same", "old"} {
			run(id, "v2.0.0", "kgo/v1.20.0", "10")
		}
		against := []string{"drift", "--against", w.save(w.ok("clients", "-o", "json"))}
		assert.Regexp(t, "^0 applications changed", w.ok(against...))
		time.Sleep(time.Hour)
		run("orders", "v2.1.0", "kgo/v1.22.4", "0")
		run("same", "v2.1.0", "kgo/v1.20.0", "10")
		run("fresh", "v1.0.0", "kgo/v1.22.4", "10")
		w.golden("drift-against", against...)
		assert.Regexp(t, `CHANGE\norders +alice +linger.ms 10 -> 0 .*\n1 application`, w.ok(append(against, "--where", "linger.ms == 0", "--key", "linger.ms")...))
		assert.Regexp(t, `CHANGE\nold +alice +gone`, w.ok(append(against, "--client-id", "old")...))
		assert.Equal(t, codeUsage, w.run("drift", "--against", w.save(w.ok("clients"))).code)
	})
}

func TestTheDemonstrationAlwaysHasAChange(t *testing.T) {
	inDemo(t, func(w *world) {
		time.Sleep(25 * time.Second)
		file := w.save(w.ok("clients", "-o", "json"))
		time.Sleep(20 * time.Second)
		assert.Regexp(t, `inventory-api .* linger.ms 20 -> 21 \(2 clients\)\n1 application`, w.ok("drift", "--against", file))
	})
}
