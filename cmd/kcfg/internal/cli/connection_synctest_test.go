//go:build synctests

package cli

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/pushconfig"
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
				{"undo --yes --user alice --reason a;b", "\n  kcfg undo 2 --yes --user alice --reason 'a;b'", "\n"},
				{"undo 0 --yes", `use "kcfg suspend`, `"`},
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

		const reason = `1) run kcfg undo 7, or "kcfg undo 2" now`
		fx.mustRun("setup")
		fx.mustRun(append(strings.Fields(alterHeartbeat+" --force unknown-target --reason"), reason)...)
		fx.mustRun("suspend", "--yes", "--reason", reason)
		for _, line := range []string{"status", "history", "export", "undo 2 --dry-run", "describe --entity-type overrides"} {
			r := fx.runLine(line + " --bootstrap-server prod:1")
			assert.Contains(fx, r.out+r.err, reason, line)
			assert.NotRegexp(fx, `kcfg undo( 2| 7)? --bootstrap-server prod:1"( 7| now)`, r.out+r.err, line)
		}
	})
}

func TestTheTextOfClientsRulesAndBrokersGetsNoFlags(t *testing.T) {
	for _, text := range []string{`run "kcfg status --bootstrap-server staging:9092" now`, `run "kcfg history" now`} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(newReport("one", nil))
			fx.mustRunLine(alterHeartbeat)
			fx.produceReports(newReport("one", func(r *pushconfig.Report) {
				r.PollProblem, r.Host = text, text
				r.Overrides = []pushconfig.Override{{Key: "session.timeout.ms", Value: "50000", InForce: "50000", Own: "45000", State: pushconfig.Applied, Reason: text}}
			}))
			fx.mustRun("alter", "-y", "--topic", "orders", "--set", "leader.replication.throttled.replicas="+text)
			rules := fx.writeTempFile("rules:\n  - {name: mine, severity: warning, require: fetch.min.bytes == 2, why: '" + text + "'}\n")
			for _, line := range []string{
				"show orders", "status", "status -o json", "alter --user alice --set heartbeat.interval.ms=1000 --dry-run",
				"check --rules " + rules, "--describe --topic orders",
			} {
				r := fx.runLine(line + " --bootstrap-server prod:1")
				assert.Contains(fx, strings.ReplaceAll(r.out+r.err, `\"`, `"`), text, line)
				assert.NotRegexp(fx, `prod:1\\?" now`, r.out+r.err, line)
			}
		})
	}
}

func TestTheCommandForAKIP848GroupRepeatsTheConnection(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", func(r *pushconfig.Report) { r.Configs = configs("group.protocol=consumer") }))
		const command = "kcfg alter --group billing --set consumer.heartbeat.interval.ms=2000"
		for _, line := range []string{alterHeartbeat, alterHeartbeat + " -o json"} {
			out := fx.runLine(line + " --bootstrap-server prod:1").out
			assert.Equal(fx, 2, strings.Count(out, command+" --bootstrap-server prod:1"), "in the reason and in the guard: %s", out)
		}
	})
}

func TestTheNotesOfCheckRepeatTheConnection(t *testing.T) {
	withRedundantOverrides(t, func(fx *fixture) {
		for _, format := range []string{"table", "json", "junit"} {
			out := fx.mustRunLine("check byhand --bootstrap-server prod:1 -o " + format)
			assert.Contains(fx, out, "--client-id byhand --delete fetch.min.bytes --bootstrap-server prod:1", format)
		}
	})
}

func TestTheHintForUnconfirmedClientsRepeatsTheConnection(t *testing.T) {
	view := rolloutView{Clients: 1, Unconfirmed: 1, rollout: new(fleet.Rollout)}
	assert.Contains(t, view.text(false, output.Connection{"--tls"}), `(see "kcfg show CLIENT-ID --tls")`)
}

func TestTheFormOfKafkaConfigsNamesAReplacedQuotaOnStandardError(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("alter -y --user-defaults --set producer_byte_rate=52428800")
		r := fx.runLine("--alter --user alice --add-config producer_byte_rate=1048576")
		assert.Equal(fx, "Completed updating config for user alice.\n", r.out)
		assert.Contains(fx, r.err, "The new quota replaces producer_byte_rate=52428800")

		fx.mustRunLine("alter -y --user-defaults --delete producer_byte_rate")
		fx.mustRunLine("alter -y --client-id orders --set producer_byte_rate=52428800")
		r = fx.runLine("--alter --user alice --delete-config producer_byte_rate")
		assert.Equal(fx, "Completed updating config for user alice.\n", r.out)
		assert.Contains(fx, r.err, "Some clients then get producer_byte_rate=52428800")
	})
}

func TestCredentialsInAVariableNeverGoToTheDefaultAddress(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.Setenv("KCFG_COMMAND_CONFIG", fx.writeTempFile("client.id=ops"))
		for _, line := range []string{"status", "serve"} {
			r := fx.runLine(line)
			assert.Equal(fx, exitUsage, r.code, line)
			assert.Contains(fx, r.err, "no broker is named; set KCFG_BOOTSTRAP_SERVER", line)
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
