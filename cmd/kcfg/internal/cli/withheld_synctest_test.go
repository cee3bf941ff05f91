//go:build synctests

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestWithheldNamesAreExplainedAndDoNotMerge(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for program, timeout := range map[string]string{"orders": "10000", "billing": "20000"} {
			fx.produceReports(newReport(program+"-1", func(r *pushconfig.Report) {
				r.ClientID = ""
				r.Group = ""
				r.Application = program + "@v1.0.0"
				r.Configs = configs("session.timeout.ms=" + timeout)
				r.Withheld = pushconfig.Withheld{ClientID: "a token", Group: "\x1b" + strings.Repeat("x", 500), Host: "ignored"}
			}))
		}
		for _, command := range []string{"clients", "show"} {
			out := fx.mustRun(command)
			assert.Contains(t, out, "withheld: a token")
			assert.Contains(t, out, `withheld: \x1b`+strings.Repeat("x", 124)+"...") // cut to 128 bytes, including ESC and "..."
			assert.NotContains(t, out, "ignored")
		}
		out := fx.run("check").out
		assert.Contains(t, out, "withheld (orders): a token")
		assert.Contains(t, out, "2 of 2 applications")
		assert.Equal(t, "No differences found.\n", fx.mustRun("drift"))
		assert.Contains(t, fx.mustRun("drift", "--from-defaults", "--by", "client-id"), "withheld (orders-1): a token")
	})
}

func TestUnlistedKeysCauseNoViolationAndNoDrift(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		report := func(partial bool, values ...string) {
			fx.produceReports(newReport("1", func(r *pushconfig.Report) {
				r.Kind = pushconfig.Producer
				r.Partial = partial
				r.Configs = configs(values...)
			}))
		}
		saved := filepath.Join(t.TempDir(), "saved.json")
		save := func() {
			require.NoError(t, os.WriteFile(saved, []byte(fx.mustRun("clients", "-o", "json")), 0o600))
		}
		drift := func() string { return fx.run("drift", "--against", saved).out }

		report(false, "acks=1", "enable.idempotence=false")
		save()
		report(false, "enable.idempotence=false")
		assert.Contains(t, drift(), "acks")
		assert.Contains(t, fx.run("check").out, "no-duplicates")

		report(true, "enable.idempotence=false")
		assert.NotContains(t, drift(), "acks")
		assert.Regexp(t, "^[^\n]*durable-writes has no verdict without acks", fx.run("check").out, "no-duplicates is not violated")
		assert.Contains(t, fx.mustRun("show"), "allow-list")

		save()
		report(false, "acks=1", "enable.idempotence=true")
		assert.NotContains(t, drift(), "acks")
		assert.Contains(t, drift(), "enable.idempotence false -> true")
	})
}
