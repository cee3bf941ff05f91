//go:build synctests

package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// withRepairedClient calls fn with a client that configures acks=1, and has overrides of acks and its session timeout.
func withRepairedClient(t *testing.T, fn func(fx *fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		report := newReport("one", func(r *pushconfig.Report) {
			r.Kind, r.Accepts = pushconfig.Producer|pushconfig.Consumer, dynconfig.Keys()
			r.Configs = configs("acks=1", "fetch.max.wait.ms=5000", "fetch.min.bytes", "heartbeat.interval.ms", "session.timeout.ms")
		})
		fx.produceReports(report)
		fx.repeat(func() { fx.produceReports(report) })
		fx.mustRun(splitArgs("alter --user alice --yes --set session.timeout.ms=50000")...)
		fx.mustRun(splitArgs("alter --user alice --yes --set session.timeout.ms=60000 --set acks=all")...)
		fn(fx)
	})
}

func TestAGuardRefusesAPruneThatMakesATemporaryViolationPermanent(t *testing.T) {
	withRepairedClient(t, func(fx *fixture) {
		fx.mustRun(splitArgs("alter --user alice --yes --delete acks --for 1h --force violation")...)
		fx.outliveTrials()
		prune := "apply --yes --prune --force untested-trial " + fx.writeTempFile(emptyFileOfAlice)
		fx.assertRefused(prune+"", exitFailed, "add --force violation\n")
		assert.Regexp(fx, "Bypassed the guard violation: for 1 client, from 2000-01-01T01:.*durable-writes", fx.mustRunLine(prune+" --force violation"))
		assert.NotContains(fx, fx.mustRun("undo", "LAST", "--yes"), "durable-writes")
	})
}

func TestAPlanWithALaterHarmSaysThatNoClientIsAffectedNow(t *testing.T) {
	withRepairedClient(t, func(fx *fixture) {
		fx.mustRunLine("alter --user alice --yes --delete acks --for 1h --force violation")
		out := fx.blockedPlan("alter --user alice --delete acks --for 2h")
		assert.Regexp(fx, `(?s)No reporting client is affected now\.\n.*--force violation: for 1 client, from `, out)
	})
}

func TestUndoOfTwoKeysReturnsToAViolatingConfiguredValue(t *testing.T) {
	withRepairedClient(t, func(fx *fixture) {
		assert.Equal(fx, 1, strings.Count(fx.mustRun("undo", "LAST", "--yes"), "durable-writes"))
	})
}

func TestQuietAlterPrintsRisksOnStandardError(t *testing.T) {
	for _, flags := range []string{"", " --output json", " --set session.timeout.ms=6000 --force late-heartbeat"} {
		withRepairedClient(t, func(fx *fixture) {
			for _, step := range []struct {
				change, want string
				code         int
			}{
				{"--delete acks --for 1h", "the values configured in the applications violate the rule durable-writes", exitFailed},
				{"--set fetch.min.bytes=2000 --for 1h", "fetch.max.wait.ms later, which is 5000 ms for 1 client", exitOK},
			} {
				r := fx.runLine("--alter --user alice " + step.change + flags)
				require.Equal(fx, step.code, r.code, r.err)
				assert.Equal(fx, 1, strings.Count(r.err, step.want), "%s%s: %s", step.change, flags, r.err)
			}
		})
	}
}

// withTwoCanaryUsers calls fn with overrides of acks=all for alice and bob. Bob's code has acks=1. A canary of 10% selects
// alice's client, and none below 90% selects bob's.
func withTwoCanaryUsers(t *testing.T, fn func(fx *fixture)) {
	t.Helper()
	producer := func(user, acks string, percent int, isSelected bool) pushconfig.Report {
		instance := user
		for (&dynconfig.Trial{Percent: percent}).Covers(instance) != isSelected {
			instance += "x"
		}
		return newReport(instance, func(r *pushconfig.Report) {
			r.User, r.Group, r.Kind, r.Accepts, r.Limits.MinAcks = user, "", pushconfig.Producer, dynconfig.Keys(), "1"
			r.Configs = configs("acks=" + acks)
		})
	}
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		reports := []pushconfig.Report{producer("alice", "all", 10, true), producer("bob", "1", 89, false)}
		fx.produceReports(reports...)
		fx.repeat(func() { fx.produceReports(reports...) })
		fx.mustRunLine("alter --all-users --yes --set acks=all")
		fn(fx)
	})
}

func TestAGuardRefusesACanaryIntoWhichAClientCanRestart(t *testing.T) {
	const warning = "violation: for 1 client, after a restart into a canary, acks=1 would violate the rule durable-writes"
	for _, target := range []string{"--all-users", "--all-users --client-id orders"} {
		withTwoCanaryUsers(t, func(fx *fixture) {
			removal := "alter --yes --delete acks --percent 30 " + target
			fx.assertRefused(removal+"", exitFailed, "to proceed anyway, add --force violation\n")
			assert.Contains(fx, fx.mustRunLine(removal+" --max-clients 1 --force violation"), warning)
		})
	}
}

func TestOnlyAChangeThatExtendsACanaryWarnsOfARestart(t *testing.T) {
	withTwoCanaryUsers(t, func(fx *fixture) {
		const removal = "alter --all-users --yes --delete acks "
		fx.mustRunLine(removal + "--percent 30 --force violation")
		export := fx.mustRunLine("describe --entity-type overrides --output yaml")
		apply := func(percent string) string {
			return "apply --yes " + fx.writeTempFile(strings.ReplaceAll(export, "percent: 30", "percent: "+percent))
		}
		fx.outliveTrials()
		fx.assertRefused(apply("60"), exitFailed, "add --force violation\n")
		for _, step := range []struct {
			line  string
			warns bool
		}{
			{apply("30"), false},
			{apply("20"), false},
			{"undo LAST --yes", true},
			{removal + "--percent 60 --force violation", true},
			{"undo LAST --yes", false},
			{removal + "--percent 30 --for 1h", false},
			{removal + "--percent 20 --for 2h --force violation", true},
			{"confirm --yes --user alice --force untested-trial,unknown-target", false},
			{"alter --all-users --yes --set acks=all", false},
		} {
			assert.Equal(fx, step.warns, strings.Contains(fx.mustRunLine(step.line), "restart into a canary"), step.line)
			fx.outliveTrials()
		}
	})
}
