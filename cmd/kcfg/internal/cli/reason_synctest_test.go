//go:build synctests

package cli

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAReasonWithASecretIsWithheldAndStopsNothing(t *testing.T) {
	const secret = "moved to postgres://a:hunter2@db"
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		var written strings.Builder
		intercept(fx, kmsg.Produce, func(r *kmsg.ProduceRequest) kmsg.Response {
			written.Write(r.Topics[0].Partitions[0].Records)
			return nil
		})
		run := func(line string) runResult {
			r := fx.run(append(strings.Fields(line), "--yes", "--reason", secret)...)
			assert.NotContains(fx, r.out+r.err, "hunter2", line)
			assert.Contains(fx, r.err, "stored as (withheld)", line)
			return r
		}
		const alter = "alter --user app --force unknown-target --set fetch.min.bytes="
		for _, line := range []string{alter + "2", alter + "3 --for 1h", "undo LAST", "suspend", "resume"} {
			r := run(line)
			require.Equal(fx, exitOK, r.code, r.err)
		}
		assert.Contains(fx, run("undo").err, "--reason '(withheld)'")

		const head = "version: 1\ncluster: kfake\n"
		const entries = "overrides:\n- {user: app, key: fetch.min.bytes, value: '4', reason: '" + secret + "'}\n"
		file := fx.writeTempFile(head + entries)
		fx.mustRun("apply", file, "--yes", "--force", "unknown-target")
		history := fx.mustRun("history", "-o", "json")
		assert.Contains(fx, history, "(withheld)")
		assert.NotContains(fx, history, "hunter2")
		fx.mustRun("apply", file, "--yes")
		assert.Equal(fx, history, fx.mustRun("history", "-o", "json"), "the same file changes nothing")

		fx.dropTopic("_kcfg_dynamic_configs")
		r := run("restore " + fx.writeTempFile(head+"suspension: {by: a, at: 1999-01-01T00:00:00Z, reason: '"+secret+"'}\n"+entries))
		require.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, written.String(), "(withheld)")
		assert.NotContains(fx, written.String(), "hunter2")
	})
}
