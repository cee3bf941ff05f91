//go:build synctests && unix

package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheManualsJobsForCIKeepTheClusterLikeTheFile(t *testing.T) {
	_, block, _ := strings.Cut(readScript(t, "docs/scripts.md"), "```bash\n")
	block, _, _ = strings.Cut(block, "```")
	jobs := strings.Split(block, "\n\n")
	require.Len(t, jobs, 3)
	pullRequest, merge, schedule := jobs[0], jobs[1], jobs[2]
	const differs = 1 // the status of "jq -e" for false

	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.startCanaryFleet()
		run := func(job, clientID string) int {
			file := fx.writeTempFile("{version: 1, cluster: kfake, users: [ANONYMOUS], overrides: [" +
				"{user: ANONYMOUS, clientId: " + clientID + ", key: acks, value: all}]}")
			script := "COMMIT=abc123\n" + strings.ReplaceAll(job, "overrides.yaml", `"$1"`)
			return fx.runScript(script, []string{file}, func(string) {})
		}

		assert.Equal(fx, exitFailed, run(pullRequest, "ordres"), "a typo")
		assert.Equal(fx, exitOK, run(pullRequest, "orders"))
		assert.Equal(fx, differs, run(schedule, "orders"), "before the merge")
		assert.Empty(fx, fx.storedValues(), "only the merge may write")

		assert.Equal(fx, exitOK, run(merge, "orders"))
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
		fx.mustRun("resume", "--yes")
		assert.Equal(fx, exitOK, run(schedule, "orders"))

		fx.dropTopic("_kcfg_dynamic_configs")
		assert.Equal(fx, exitFailed, run(schedule, "orders"), "a failure of kcfg keeps its status")
	})
}
