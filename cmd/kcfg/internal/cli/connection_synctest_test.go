//go:build synctests

package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// The fixture's options replace the address, so every name leads to its cluster.
func TestEveryPrintedCommandRepeatsTheConnection(t *testing.T) {
	for _, fromVariables := range []bool{false, true} {
		withCluster(t, func(fx *fixture) {
			file := fx.writeTempFile("client.id=ops")
			flags := " --bootstrap-server prod:1 --command-config " + file
			given := flags
			if fromVariables {
				fx.Setenv("KCFG_BOOTSTRAP_SERVER", "prod:1")
				fx.Setenv("KCFG_COMMAND_CONFIG", file)
				given = ""
			}
			for _, step := range []struct{ line, before, after string }{
				{"clients", `run "kcfg setup`, `"`}, // an error of the library
				{"undo x", `run "kcfg history`, `"`},
				{"setup", "", ""},
				{alterHeartbeat + " --force unknown-target", `Run "kcfg undo 2`, `" to roll back`},
				{"undo --yes --reason a;b", "\n  kcfg undo 2 --yes --reason 'a;b'", "\n"},
				{"suspend --yes", `Run "kcfg resume`, `"`},
				{"status", `run "kcfg resume`, `"`},
				{"alter -y --topic orders --set segment.ms=1h", "\n  kcfg alter --topic orders --delete segment.ms", "\n"},
				{"alter -y --topic orders --set segment.ms=2h -o json", `"revert": "kcfg alter --topic orders --set segment.ms=3600000`, `"`},
				{"alter -y --topic orders --delete segmnt.ms -o json", `\"kcfg describe --all`, `\"`},
			} {
				if r := fx.runLine(step.line + given); step.before != "" {
					assert.Contains(fx, r.out+r.err, step.before+flags+step.after, step.line)
				}
			}
		})
	}
}

func TestAPrintedCommandKeepsSecretsAndReasons(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		r := fx.runLine("undo x --sasl-user ops --sasl-password-file hunter2")
		assert.Contains(fx, r.err, `"kcfg history --sasl-user ops --sasl-password-file FILE"`)

		const reason = `run kcfg resume, or "kcfg undo 2"`
		fx.mustRun("setup")
		fx.mustRunLine(alterHeartbeat + " --force unknown-target")
		fx.mustRun("suspend", "--yes", "--reason", reason)
		for _, line := range []string{"status", "history", "export"} {
			r := fx.runLine(line + " --bootstrap-server prod:1")
			assert.Contains(fx, r.out+r.err, reason, line)
		}
	})
}

func TestAFlagWithoutABrokerIsAUsageErrorBesideAVariable(t *testing.T) {
	t.Setenv("KCFG_BOOTSTRAP_SERVER", "prod:1")
	withCluster(t, func(fx *fixture) {
		for _, line := range []string{"suspend --yes --tls", "serve --tls"} {
			r := fx.runLine(line)
			assert.Equal(fx, exitUsage, r.code, line)
			assert.Contains(fx, r.err, "add --bootstrap-server", line)
		}
		fx.Setenv("KCFG_COMMAND_CONFIG", "no/such/file")
		for _, line := range []string{"version", "rules --tls", "acls --viewer a --if-no-acl deny"} { // these do not connect
			fx.mustRunLine(line)
		}
	})
}

func TestEveryCommandThatConnectsGetsTheFlags(t *testing.T) {
	for _, cmd := range new(app).rootCommand().Commands() {
		completed := output.Connection{"--tls"}.Complete(`"` + cmd.CommandPath() + `"`)
		isOffline := slices.Contains([]string{"broker", "rules", "version"}, cmd.Name())
		require.Equal(t, !isOffline, strings.Contains(completed, "--tls"), cmd.Name())
	}
}
