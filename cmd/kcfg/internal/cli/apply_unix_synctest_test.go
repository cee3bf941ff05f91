//go:build synctests && unix

package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/kcfg-go/kcfg/internal/testenv"
)

// commitAndCheckOut commits the overrides file $2 to the repository in $1, and enters a clone in $3.
const commitAndCheckOut = `
export COMMIT=abc123 GIT_CONFIG_GLOBAL=/dev/null
cd "$1" && git init -qb main && echo "$2" >overrides.yaml && git add . &&
	git -c user.name=ci -c user.email=ci@example.com commit -q --allow-empty -m change && git clone -q . "$3" && cd "$3" || exit 99
`

func TestTheManualsJobsForCIKeepTheClusterLikeTheFile(t *testing.T) {
	testenv.Parallel(t)
	_, block, _ := strings.Cut(readScript(t, "docs/scripts.md"), "```bash\n")
	block, _, _ = strings.Cut(block, "```")
	jobs := strings.Split(block, "\n\n")
	require.Len(t, jobs, 3)
	pullRequest, merge, schedule := jobs[0], jobs[1], jobs[2]
	const differs = 1 // the status of "jq -e" for false

	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.startCanaryFleet()
		branch := fx.TempDir()
		runAfter := func(commands, job, clientID string) int {
			file := "{version: 1, cluster: kfake, users: [ANONYMOUS], overrides: [{user: ANONYMOUS, clientId: " + clientID + ", key: acks, value: all}]}"
			job = strings.ReplaceAll(job, "apply overrides.yaml", `apply "$PWD/overrides.yaml"`) // kcfg runs in the test's directory
			return fx.runScript(commitAndCheckOut+commands+"\n"+job, []string{branch, file, fx.TempDir()}, func(string) {})
		}
		run := func(job, clientID string) int { return runAfter("", job, clientID) }
		printed := func(job, text string) bool {
			return runAfter("exec >log", job+"grep -q "+text+" log", "orders") == 0
		}

		assert.Equal(fx, exitFailed, run(pullRequest, "ordres"), "a typo")
		assert.Equal(fx, exitOK, run(pullRequest, "orders"))
		assert.Equal(fx, differs, run(schedule, "orders"), "before the merge")
		assert.Empty(fx, fx.storedValues(), "only the merge may write")

		assert.True(fx, printed(schedule, "acks"))
		assert.Equal(fx, differs, runAfter("git checkout -q HEAD~4", merge, "orders"), "a rerun of the pipeline with the typo")
		const gitFails = 128
		for _, shell := range []string{"set -e", "set +e"} {
			assert.Equal(fx, gitFails, runAfter(shell+"; git remote set-url origin gone", merge+"\ntrue", "orders"), shell)
		}
		assert.Equal(fx, differs, runAfter("set -e; git checkout -q HEAD~7", merge+"\ntrue", "orders"), "that rerun before another line")
		assert.Empty(fx, fx.storedValues())
		assert.Equal(fx, exitOK, runAfter("set -e", merge+"\ntrue", "orders"))
		assert.False(fx, printed(schedule, "acks"))
		assert.Contains(fx, fx.mustRun("status"), "applied by 24 of 24 clients")
		assert.Contains(fx, fx.mustRun("history"), "abc123")
		assert.Equal(fx, exitOK, run(schedule, "orders"))

		fx.mustRunLine("alter --user other --set fetch.min.bytes=2 --force unknown-target --yes")
		assert.Equal(fx, exitOK, run(schedule, "orders"), "the file does not own that user")
		fx.mustRunLine("alter --client-id orders --set acks=1 --for 1h --force violation --yes")
		assert.Equal(fx, differs, run(schedule, "orders"), "a trial that the file lacks")
		assert.Equal(fx, exitOK, run(merge, "orders"))
		assert.Contains(fx, fx.storedValues(), "trial of acks=1", "a change by hand stays")
		assert.Equal(fx, differs, run(schedule, "orders"), "and so does the difference")
		fx.mustRunLine("undo LAST --yes")

		fx.mustRunLine("alter --user ANONYMOUS --client-id gone --set acks=all --force unknown-target --yes")
		assert.Equal(fx, differs, run(schedule, "orders"), "an override that the file lacks")
		assert.Equal(fx, exitOK, run(pullRequest, "orders"), "no file has had it")
		fx.mustRunLine("alter --user ANONYMOUS --client-id gone --delete acks --force unknown-target --yes")
		assert.Equal(fx, exitOK, run(merge, "orders"))
		assert.ElementsMatch(fx, []string{"acks=all", "fetch.min.bytes=2"}, fx.storedValues())

		fx.mustRun("suspend", "--yes")
		assert.Equal(fx, exitTimedOut, run(merge, "orders"), "while suspended")
		assert.Equal(fx, differs, run(schedule, "orders"), "while suspended")
		assert.True(fx, printed(schedule, "ANONYMOUS"), "who has suspended the overrides")
		fx.mustRun("resume", "--yes")
		assert.Equal(fx, exitOK, run(schedule, "orders"))

		fx.dropTopic("_kcfg_dynamic_configs")
		assert.Equal(fx, exitFailed, run(schedule, "orders"), "a failure of kcfg keeps its status")
	})
}

func TestTheManualsRecipeKeepsAStandbyLikeThePrimary(t *testing.T) {
	_, recipe, _ := strings.Cut(readScript(t, "docs/recovery.md"), "## Fail over to a standby")
	parts := regexp.MustCompile("(?s)kcfg (apply standby.yaml[^\n]*).*?add `(--force [^`]*)`").FindStringSubmatch(recipe)
	require.NotNil(t, parts)
	var exports []string
	withCluster(t, func(primary *fixture) {
		primary.mustRunLine("setup")
		for _, change := range []string{
			"alice --set acks=all", "bob --set fetch.min.bytes=5", "bob --set fetch.min.bytes=9 --percent 50", "bob --set fetch.min.bytes=7",
			"bob --delete fetch.min.bytes", "alice --delete acks",
		} {
			primary.mustRunLine("alter --user " + change + unguarded)
			exports = append(exports, strings.Replace(primary.exportedYAML(), "kfake", "standby", 1))
		}
	})
	withCluster(t, func(standby *fixture) {
		standby.mustRunLine("setup")
		standby.mustRunLine("alter --user carol --set acks=all" + unguarded)
		for _, export := range exports {
			standby.mustRunLine(strings.Replace(parts[1], "standby.yaml", standby.writeTempFile(export), 1) + " --yes " + parts[2])
			assert.Equal(standby, export, standby.exportedYAML())
		}
	}, kfake.ClusterID("standby"))
}
