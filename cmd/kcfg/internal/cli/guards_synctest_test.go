//go:build synctests

package cli

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const guardBlocked = "a guard blocked the change"

// reportWith writes the report of a client of alice that has the given configs and accepts every key.
func (fx *fixture) reportWith(text string, overrides ...pushconfig.Override) {
	fx.produceReports(newReport("one", func(r *pushconfig.Report) {
		r.Kind = pushconfig.Producer | pushconfig.Consumer
		r.Accepts = dynconfig.AllKeys()
		r.Limits.MinAcks = "1"
		r.Configs = configs(strings.Fields(text)...)
		r.Overrides = overrides
	}))
}

func (fx *fixture) mustRunLine(args string) string {
	fx.Helper()
	return fx.mustRun(strings.Fields(args)...)
}

func TestAGuardRefusesAPruneThatUnmasksAnError(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.reportWith("acks=1 enable.idempotence=false")
		fx.mustRunLine("alter --client-id orders --set acks=all -y")
		prune := "apply --prune -y " + fx.writeTempFile(emptyFileOfAlice)
		fx.assertRefused(prune+"", exitFailed, guardBlocked)
		fx.assertRefused(prune+" --rules "+fx.writeTempFile("rules: [{name: own, require: linger.ms < 100}]"), exitFailed, "--force violation")
		assert.Contains(fx, fx.mustRunLine(prune+" --force violation"), "violate the rule durable-writes")
	})
}

func TestConfirmTakesOnlyATrialThatALiveClientRuns(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set fetch.min.bytes=7 --percent 50 --force unknown-target -y")
		const confirm = "confirm -y"
		fx.reportWith("fetch.min.bytes")
		fx.assertRefused(confirm, exitFailed, guardBlocked)
		fx.assertRefused("alter --user alice --set fetch.min.bytes=7 -y", exitFailed, guardBlocked)
		fx.mustRunLine("alter --user alice --delete fetch.min.bytes -y --dry-run")
		assert.Contains(fx, fx.blockedPlan("confirm"), "--force untested-trial: no live client runs the trial")

		applied := pushconfig.Override{Key: "fetch.min.bytes", Entity: "user", Value: "7", State: pushconfig.Applied, InForce: "7", Own: "1"}
		fromOtherOverride := applied
		fromOtherOverride.Entity = "client-id"
		fx.reportWith("fetch.min.bytes", fromOtherOverride)
		fx.assertRefused(confirm, exitFailed, guardBlocked)
		fx.reportWith("fetch.min.bytes", applied)
		time.Sleep(150 * time.Second) // the client is silent
		fx.assertRefused(confirm, exitFailed, guardBlocked)
		fx.reportWith("fetch.min.bytes", applied)
		assert.NotContains(fx, fx.mustRunLine(confirm), "Warning")
	})
}

func TestAGuardRefusesAFetchMinimumAboveThePartitionLimit(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.reportWith("fetch.min.bytes=200000 max.partition.fetch.bytes=400000 fetch.max.bytes=900000")
		const alter = "alter --user alice -y "
		for _, change := range []string{"fetch.min.bytes=400001", "max.partition.fetch.bytes=199999", "fetch.min.bytes=400001 --for 1h"} {
			fx.assertRefused(alter+"--set "+change, exitFailed, guardBlocked)
		}
		fx.mustRunLine(alter + "--set fetch.min.bytes=400000")
		assert.Contains(fx, fx.mustRunLine("alter --user alice -y -o json --set fetch.min.bytes=600000 --force stalled-fetch"), `"guard": "stalled-fetch"`)
		fx.mustRunLine(alter + "--set fetch.min.bytes=500000") // an improvement
		fx.mustRunLine(alter + "--delete fetch.min.bytes")
	})
}

func TestZstdToGzipIsBlockedUnlessZstdIsFailing(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		const alter = "alter --user alice -y --set compression.type="
		fx.reportWith("compression.type=none batch.size=1048576")
		fx.mustRunLine(alter + "zstd")
		fx.assertRefused(alter+"gzip", exitFailed, "--force weaker-compression")
		quiet := fx.run(splitArgs("alter --alter --entity-type users --entity-name alice --add-config compression.type=gzip")...)
		assert.Equal(fx, exitFailed, quiet.code)
		assert.Contains(fx, quiet.err, "gzip compresses less than zstd")

		fx.reportWith("compression.type=none batch.size=1048576", pushconfig.Override{
			Key: "compression.type", Entity: "user", Value: "zstd", InForce: "zstd", Own: "none", State: pushconfig.Applied, Problem: "UNKNOWN_SERVER_ERROR",
		})
		assert.Contains(fx, fx.mustRunLine(alter+"gzip"), "Warning: for 1 client, gzip compresses less than zstd")
	})
}

func TestARollbackToAWeakerCodecOnlyWarns(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.reportWith("compression.type=snappy")
		fx.mustRunLine("alter --user alice -y --set compression.type=lz4")
		for _, steps := range [][2]string{
			{"--user alice", "undo LAST"},
			{"--user alice --for 1h", "undo LAST"},
			{"--user alice --for 1h", "alter --user alice --set compression.type=lz4"},
		} {
			fx.mustRunLine("alter -y --set compression.type=zstd " + steps[0])
			assert.Contains(fx, fx.mustRunLine(steps[1]+" -y"), "Warning: for 1 client, lz4 compresses less than zstd", steps)
		}

		fx.mustRunLine("alter -y --set compression.type=zstd --client-id orders")
		fx.assertRefused("alter -y --client-id orders --delete compression.type", exitFailed, "add --force weaker-compression\n")
	})
}

func TestUndoOfAnExtensionPrintsACommandThatEndsTheTrialWithoutForce(t *testing.T) {
	for _, permanent := range []string{"--set fetch.min.bytes=3", "--delete fetch.min.bytes"} {
		withCluster(t, func(fx *fixture) {
			const alter, export = "alter --user alice --client-id orders --force unknown-target -y ", "describe --entity-type overrides -o yaml"
			const prefix = " --topics-prefix x."
			fx.mustRunLine("setup" + prefix)
			fx.mustRunLine(alter + permanent + prefix)
			before := fx.mustRunLine(export + prefix)
			require.Equal(fx, exitOK, fx.runAs("bob", strings.Fields(alter+"--set fetch.min.bytes=9 --for 1h"+prefix)...).code)
			undo := regexp.MustCompile(`Run "kcfg (undo .*)" to`).FindStringSubmatch(fx.mustRunLine(alter + "--set fetch.min.bytes=9 --for 2h" + prefix))
			printed := regexp.MustCompile(`To end the trial, run:\n +kcfg (.*)`).FindStringSubmatch(fx.mustRunLine(undo[1] + " -y"))
			require.NotNil(fx, printed)
			assert.NotContains(fx, printed[1], "--force")
			fx.mustRunLine(printed[1] + " -y") // although no client is left
			assert.Equal(fx, before, fx.mustRunLine(export+prefix))
		})
	}
}

func TestConfirmTakesARemovalOnlyIfClientsKeepTheTriedValue(t *testing.T) {
	for name, tt := range map[string]struct {
		forUser, forClientID string
		withholdsID, warns   bool
	}{
		"no override for the user":          {forClientID: "20"},
		"the user has the configured value": {forUser: "1", forClientID: "20"},
		"the user has another value":        {forUser: "50", forClientID: "20", warns: true},
		"no permanent value to remove":      {forUser: "50", warns: true},
		"a withheld client ID":              {forUser: "50", forClientID: "20", withholdsID: true, warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRun("setup")
				fx.reportWith("fetch.min.bytes")
				for entity, value := range map[string]string{"--user alice": tt.forUser, "--client-id orders": tt.forClientID} {
					if value != "" {
						fx.mustRunLine("alter -y --force refused-by-all " + entity + " --set fetch.min.bytes=" + value)
					}
				}
				fx.mustRunLine("alter --client-id orders --delete fetch.min.bytes --for 1h -y")
				fx.outliveTrials(newReport("one", func(r *pushconfig.Report) {
					r.Accepts = dynconfig.AllKeys()
					r.Overrides = []pushconfig.Override{{Key: "fetch.min.bytes", Entity: "client-id", State: pushconfig.Applied, InForce: "1", Own: "1"}}
					if tt.withholdsID {
						r.ClientID, r.Withheld.ClientID = "", "it looks like a credential"
					}
				}))
				assert.NotContains(fx, fx.mustRunLine("undo --dry-run"), "Warning")
				if !tt.warns {
					fx.mustRunLine("confirm -y")
					return
				}
				fx.assertRefused("confirm -y", exitFailed, guardBlocked)
				assert.Regexp(fx, "untested-trial: 1 client in the trial .* would go from 1 to 50", fx.blockedPlan("confirm"))
			})
		})
	}
}

func TestAGuardRefusesOnlyANewFetchMinimumOfZero(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		const alter = "alter --user alice --force unknown-target -y "
		for _, step := range []struct {
			args  string
			warns bool
		}{
			{"--set fetch.min.bytes=0 --percent 20", true},
			{"--set fetch.min.bytes=0 --percent 10", false},
			{"--set fetch.min.bytes=0 --percent 50", true},
			{"--set fetch.min.bytes=0", true},
			{"--set fetch.min.bytes=0 --set fetch.max.wait.ms=100", false},
			{"--set fetch.min.bytes=1", false},
			{"--set fetch.min.bytes=0", true},
		} {
			assert.Equal(fx, step.warns, fx.runLine(alter+step.args+" --dry-run").code == exitFailed, step.args)
			assert.Equal(fx, step.warns, strings.Contains(fx.mustRunLine(alter+step.args+" --force busy-fetch,untested-trial"), "busy loop; use fetch.min.bytes=1"), step.args)
		}
		fx.reportWith("fetch.min.bytes")
		fx.mustRunLine("apply -y " + fx.writeTempFile(fx.mustRunLine(exportOverrides)))
		fx.mustRunLine(alter + "--client-id orders --set fetch.min.bytes=20")
		fx.assertRefused(alter+"--client-id orders --delete fetch.min.bytes", exitFailed, guardBlocked)
	})
}
