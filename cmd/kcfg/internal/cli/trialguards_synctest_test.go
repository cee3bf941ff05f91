//go:build synctests

package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// withCanary calls fn once a client has survived a canary of acks=all for half of alice's clients. report writes the
// reports of a client in the canary and of one outside it.
func withCanary(t *testing.T, flags string, fn func(fx *fixture, report func())) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.produceReports(reportIn(0, "alice"), reportIn(8, "alice"))
		fx.mustRunLine(setAcksAll + " --percent 50 -y " + flags)
		report := func() { fx.produceReports(reportIn(0, "alice", acksAllApplied()), reportIn(8, "alice")) }
		time.Sleep(2 * time.Minute)
		report()
		fn(fx, report)
	})
}

func TestSilentClientIgnoresClientsThatTheTrialCannotHaveStopped(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.produceReports(reportIn(1, "alice")) // killed long before the trial
		time.Sleep(125 * time.Second)
		fx.produceReports(reportIn(0, "alice"), reportIn(2, "alice"), reportIn(8, "alice"))
		fx.mustRunLine(setAcksAll + " --percent 50 -y")
		applied := []pushconfig.Report{reportIn(0, "alice", acksAllApplied()), reportIn(2, "alice", acksAllApplied())}
		fx.produceReports(applied...)
		assert.NotContains(fx, fx.blockedPlan(confirmYes), "stopped reporting")

		time.Sleep(125 * time.Second) // the client outside the canary is silent
		fx.produceReports(applied...)
		fx.mustRunLine(confirmYes + " --dry-run")

		time.Sleep(125 * time.Second)
		fx.produceReports(applied[0])
		fx.assertRefused(confirmYes, exitFailed, "add --force silent-client\n")
		fx.assertRefused("apply --yes "+fx.writeTempFile(acksAllFile), exitFailed, "add --force silent-client\n")
	})
}

func TestACanaryMustChangeTheValueOfOneClientOfAnyUser(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		safe := reportIn(0, "alice", acksAllApplied())
		safe.Configs, safe.Overrides[0].Own = configs("acks=all", "enable.idempotence=false"), "all"
		fx.mustRunLine("setup")
		fx.produceReports(safe, reportIn(8, "alice"), reportIn(4, "bob"))
		fx.mustRunLine(canaryForAll + "30")
		fx.outliveTrials(safe, reportIn(8, "alice"), reportIn(4, "bob"))
		assert.Contains(fx, fx.runLine(confirmYes).out, "untested-trial: the trial of acks for user alice has changed no client's value")

		fx.mustRunLine(canaryForAll + "60")
		fx.outliveTrials(safe, reportIn(4, "bob", acksAllApplied()))
		fx.mustRunLine(confirmYes)
	})
}

func TestConfirmTakesAColleaguesTrialOnlyWithATarget(t *testing.T) {
	withCanary(t, "", func(fx *fixture, _ func()) {
		fx.mustRunLine(confirmYes + " --dry-run")
		assert.Contains(fx, fx.runAs("colleague", "confirm", "--yes").err, "add --force foreign-trial\n")
		assert.Equal(fx, exitOK, fx.runAs("colleague", "confirm", "--yes", "--user", "alice").code)
	})
}

func TestAlterKeepsTheEndOfATrial(t *testing.T) {
	withCanary(t, "--for 1h", func(fx *fixture, _ func()) {
		fx.mustRunLine(setAcksAll + " -y --dry-run --percent 90 --for 1h")
		for _, flags := range []string{"", " --percent 50", " --percent 90"} {
			fx.assertRefused(setAcksAll+" -y"+flags, exitFailed, "add --force endless-trial\n")
		}
		before := fx.exportedYAML()
		fx.mustRunLine(setAcksAll + " -y --percent 20")
		assert.Equal(fx, strings.Replace(before, "percent: 50", "percent: 20", 1), fx.exportedYAML())
	})
}

func TestAFailingCanaryIsNarrowedAndEndedWithoutForce(t *testing.T) {
	withCanary(t, "--for 1h", func(fx *fixture, _ func()) {
		failing := acksAllApplied()
		failing.Problem = missingReplicas
		fx.produceReports(reportIn(0, "alice", failing))
		fx.assertRefused(setAcksAll+" -y --percent 20 --for 9h", exitFailed, "add --force failing-value\n")
		for _, line := range []string{setAcksAll + " --percent 30 --for 1h", setAcksAll + " --percent 30 --for 10m", setAcksAll + " --percent 20"} {
			assert.Contains(fx, fx.mustRunLine(line+" -y"), "Warning: acks=all for user alice is failing", line)
		}
		fx.mustRunLine("alter --user alice --delete acks -y")
	})
}

func TestAFailureExcusesOnlyTheRemovalOfItsOwnValue(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		failing := acksAllApplied()
		failing.Problem = missingReplicas
		fx.mustRunLine("setup")
		fx.produceReports(reportIn(0, "alice"), reportIn(0, "bob"))
		fx.mustRunLine("alter --all-users --set acks=all -y")
		fx.produceReports(reportIn(0, "alice", failing), reportIn(0, "bob", acksAllApplied()))
		for _, removal := range []string{"--user alice", "--user alice --for 1h"} {
			fx.mustRunLine("alter --delete acks -y --dry-run " + removal)
		}
		fx.mustRunLine("apply --prune -y --dry-run " + fx.writeTempFile(emptyFileOfAlice))
		both := fx.writeTempFile(strings.Replace(emptyFileOfAlice, "alice", "alice, bob", 1))
		for _, line := range []string{"alter --user bob --delete acks -y", "alter --all-users --delete acks -y", "apply --prune -y " + both} {
			fx.assertRefused(line, exitFailed, "add --force violation\n")
		}
		fx.produceReports(reportIn(0, "bob", failing))
		fx.mustRunLine("alter --all-users --delete acks -y --dry-run")
		fx.produceReports(reportIn(0, "bob", acksAllApplied()))
		fx.mustRunLine("suspend -y")
		fx.mustRunLine("apply --prune -y " + both)
	})
}

// Reverting the commit that added a user's only override leaves a file that does not mention that user.
func TestAPruneThatRollsBackNeedsNoListOfUsers(t *testing.T) {
	withCanary(t, "", func(fx *fixture, _ func()) {
		prune := []string{"apply", "--prune", "-y", "--dry-run", fx.writeTempFile(emptyBackup)}
		assertBlocked := func(r runResult) { assert.Regexp(fx, `add --force \S*unlisted-user`, r.err) }
		assert.Equal(fx, exitOK, fx.run(prune...).code) // ends the trial
		assertBlocked(fx.runAs("colleague", prune...))

		fx.mustRunLine(confirmYes)
		assertBlocked(fx.run(prune...))
		fx.mustRunLine("suspend -y")
		assert.Equal(fx, exitOK, fx.run(prune...).code)
		assertBlocked(fx.runAs("colleague", prune...))

		fx.mustRunLine("resume -y")
		failing := acksAllApplied()
		failing.Problem = missingReplicas
		fx.produceReports(reportIn(0, "alice", failing))
		assert.Equal(fx, exitOK, fx.runAs("colleague", prune...).code)
	})
}

func TestUndoOfAConfirmationReversesEveryStepOfTheTrial(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const alter = "alter --user alice -y --force unknown-target --set fetch.min.bytes="
		fx.mustRunLine("setup")
		fx.mustRunLine(alter + "4")
		fx.mustRunLine(alter + "5 --reason first")
		before := fx.exportedYAML()
		for _, flags := range []string{"--percent 10 --for 1h", "--percent 50 --for 1h", "--for 2h"} {
			time.Sleep(time.Minute)
			fx.mustRunLine(alter + "7 --reason trying " + flags)
		}
		fx.mustRunLine(confirmYes + " --force untested-trial")
		confirmed := fx.exportedYAML()
		change := func(line string) string {
			var printed struct{ ID *int64 }
			require.NoError(fx, json.Unmarshal([]byte(fx.mustRunLine(line+" -y -o json")), &printed))
			require.NotNil(fx, printed.ID)
			return fmt.Sprint("undo ", *printed.ID)
		}
		redo := change("undo LAST")
		assert.Equal(fx, before, fx.exportedYAML())
		var listed struct{ History []struct{ Undone bool } }
		require.NoError(fx, json.Unmarshal([]byte(fx.mustRunLine("history -o json")), &listed))
		var undone []bool
		for _, e := range listed.History[1:] {
			undone = append(undone, e.Undone)
		}
		assert.Equal(fx, []bool{true, true, true, true, false, false, false}, undone)
		assert.Regexp(fx, `fetch.min.bytes +5 +4\n`, fx.mustRunLine("undo --dry-run"), "the next undo goes further back")

		again := change(redo)
		assert.Equal(fx, confirmed, fx.exportedYAML())
		change(again)
		assert.Equal(fx, before, fx.exportedYAML())
	})
}

func TestUndoOfAConfirmationKeepsAPermanentValueThatCameWithTheTrial(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		file := strings.Replace(emptyBackup, "[]", "[{user: alice, key: fetch.min.bytes, value: 5, trial: {value: 7, percent: 10}}]", 1)
		for _, line := range []string{"apply " + fx.writeTempFile(file), "confirm", "undo LAST"} {
			fx.mustRunLine(line + unguarded)
		}
		assert.Equal(fx, []string{"fetch.min.bytes=5"}, fx.storedValues())
	})
}

func TestUndoWithYesPrintsTheWholeCommandInsteadOfGuessing(t *testing.T) {
	withCanary(t, "", func(fx *fixture, _ func()) {
		fx.assertRefused("undo --reason a;b -y", exitFailed, "\n  kcfg undo 2 --yes --bootstrap-server localhost:1 --reason 'a;b'")
		assert.Equal(fx, exitOK, fx.runInteractive(strings.NewReader("yes\n"), "undo").code)
		assert.Empty(fx, fx.storedValues())
	})
}

func TestWideningForAllUsersReachesAUserWithoutAClient(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.produceReports(reportIn(0, "alice"), reportIn(8, "bob"))
		fx.mustRunLine(canaryForAll + "30 --for 1h")
		fx.mustRunLine("alter --user carol --set acks=1 --percent 30" + unguarded) // another trial
		time.Sleep(10 * time.Minute)
		fx.produceReports(reportIn(0, "alice", acksAllApplied()))
		fx.mustRunLine(canaryForAll + "60 --for 3h")
		assert.Equal(fx, 2, strings.Count(fx.exportedYAML(), "percent: 60"))
		assert.Contains(fx, fx.storedValues(), "trial of acks=1")
	})
}

func TestMaxClientsCountsAClientOnlyIfTheEndOfATrialGivesItAnotherValue(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.reportWith("fetch.min.bytes")
		const trial = "alter --client-id orders -y --set fetch.min.bytes=7 --for "
		fx.mustRunLine(trial + "1h")
		fx.mustRunLine(trial + "2h --max-clients 0")
		fx.assertRefused("alter --user alice -y --set fetch.min.bytes=9 --max-clients 0", exitFailed, "affects 1 client")
	})
}

func TestApplyGuardsShortTrialsUnlistedUsersAndSuspendedExports(t *testing.T) {
	withCanary(t, "--for 5m", func(fx *fixture, report func()) {
		apply := func(file string) string { return "apply -y --prune " + fx.writeTempFile(file) }
		time.Sleep(3 * time.Minute)
		report()
		export := fx.exportedYAML()
		fx.mustRunLine(apply(export) + " --reason unchanged") // its trial has a minute left
		fx.mustRunLine(apply(strings.Replace(export, "percent: 50", "percent: 40", 1)))
		fx.assertRefused(apply(export), exitFailed, "add --force short-trial,silent-client\n")

		fx.mustRunLine("alter --user bob --set fetch.min.bytes=2" + unguarded)
		fx.mustRunLine(apply(emptyFileOfAlice))
		fx.assertRefused(apply(acksAllFile), exitFailed, "add --force unlisted-user\n")

		fx.mustRunLine(setAcksAll + " -y")
		fx.mustRunLine("suspend -y")
		export = fx.runLine(exportOverrides).out
		fx.mustRunLine("alter --user alice --delete acks -y")
		fx.mustRunLine(apply(export) + " --dry-run") // the cluster is suspended too
		fx.mustRunLine("resume -y")
		fx.assertRefused(apply(export), exitFailed, "add --force suspended-file\n")
	})
}

func TestRestoreStopsOnlyIfAClientWouldDropAnOverrideInUse(t *testing.T) {
	withCanary(t, "--for 5m", func(fx *fixture, report func()) {
		restore := func(file string) runResult { return fx.runLine("restore -y --dry-run " + fx.writeTempFile(file)) }
		export := fx.exportedYAML()
		fx.dropTopic("_kcfg_dynamic_configs")
		assert.Equal(fx, exitOK, restore(export).code)
		assert.Equal(fx, exitOK, fx.runLine("restore -y --dry-run --suspended "+fx.writeTempFile(export)).code)
		for _, stale := range []string{emptyBackup, strings.Replace(export, `"all"`, `"1"`, 1), export + "suspension: {by: ops}\n"} {
			assert.Contains(fx, restore(stale).err, "add --force lost-overrides\n", stale)
		}
		time.Sleep(230 * time.Second)
		report()
		time.Sleep(30 * time.Second) // the trial has ended since the report
		assert.Equal(fx, exitOK, restore(export).code)
	})
}

func TestConfirmFailsIfTheTrialIsRolledBackAtThePrompt(t *testing.T) {
	for _, args := range [][]string{{"confirm"}, {"confirm", "--user", "alice"}} {
		withCanary(t, "", func(fx *fixture, _ func()) {
			rollBack := func() { fx.mustRunLine("alter --user alice --delete acks -y") }
			r := fx.runInteractive(slowReader{rollBack, strings.NewReader("yes\n")}, args...)
			assert.Equal(fx, exitFailed, r.code, r.out)
			assert.Contains(fx, r.err, "nothing was changed: another change has ended the trial")
		})
	}
}

func TestAnUntestedTrialIsToBeWidenedOnlyIfThatReachesAnotherValue(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		safe := reportIn(0, "alice", acksAllApplied())
		safe.Configs, safe.Overrides[0].Own = configs("acks=all", "enable.idempotence=false"), "all"
		fx.mustRunLine("setup")
		fx.produceReports(safe)
		for _, trial := range []string{"--for 1h", "--for 1h --percent 30"} {
			fx.mustRunLine("alter --user alice --set acks=all -y " + trial)
			out := fx.runLine(confirmYes).out
			assert.Contains(fx, out, "untested; no running client has another value", trial)
			assert.NotContains(fx, out, "widen the trial", trial)
		}
		fx.produceReports(reportIn(8, "alice"))
		assert.Contains(fx, fx.runLine(confirmYes).out, "untested; widen the trial")
	})
}
