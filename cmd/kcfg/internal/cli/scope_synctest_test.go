//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

const overridesFileHead = "version: 1\ncluster: kfake\n"

func (w *fixture) exportedYAML() string {
	return w.mustRun("describe", "--entity-type", "overrides", "--output", "yaml")
}

func TestPruneStaysWithinTheUsersOfItsFiles(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.produceReports(newReport("1", nil))
		w.produceReports(newReport("2", func(r *pushconfig.Report) { r.User = "bob" }))
		document := func(user string) string {
			return overridesFileHead + "overrides: [{user: " + user + ", key: heartbeat.interval.ms, value: 2000}]\n"
		}
		alice, bob := w.writeTempFile(document("alice")), w.writeTempFile(document("bob"))
		w.mustRun("apply", "-y", w.writeTempFile("---\n"+document("alice")+"---\n"+document("bob")+"---\n"))
		assert.Contains(t, w.mustRun("apply", alice, bob, "--prune"), "nothing to change")
		w.mustRun("undo", "-y")
		assert.Contains(t, w.exportedYAML(), "overrides: []")
		w.mustRun("apply", "-y", alice, bob)
		assert.Contains(t, w.mustRun("apply", alice, "--prune", "--dry-run"), "removes all overrides of user bob")
		assert.Contains(t, w.run("apply", alice, alice).err, "listed twice")
		assert.Contains(t, w.run("apply", w.writeTempFile(document("bob")+"users: [alice]")).err, "outside the file's scope")
		assert.Contains(t, w.run("apply", w.writeTempFile(document("bob")+"users:")).err, "line 4: users is empty")

		scoped := w.writeTempFile(overridesFileHead + "users: ['User:alice']\noverrides: []")
		assert.Contains(t, w.run("apply", scoped, bob, "--prune").err, "add users to both")
		assert.NotContains(t, w.mustRun("apply", scoped, "--prune", "-y"), "Warning")
		assert.NotContains(t, w.exportedYAML(), "alice")
		assert.Contains(t, w.exportedYAML(), "bob")
	})
}

func TestApplyIsIdempotentAndCanBeUndone(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.produceReports(newReport("1", nil))
		var exports []string
		for _, step := range []struct{ fields, plan, export string }{
			{"value: 2000, reason: first", "2000", "first"},
			{"value: 2000, reason: second", `from "first" to "second"`, "second"},
			{"value: 2000, reason: first", `from "second" to "first"`, "first"},
			{"value: 2000, fallback: 1500", `from "" to "1500"`, `(?s)1500.*first`},
			{"value: 2000, reason: ''", `from "first" to ""`, `1500"\n$`},
			{"value: 2100, fallback: 1500, reason: third", "2100", `(?s)1500.*third`},
			{"value: 2100, fallback: null", `from "1500" to ""`, `2100"\s+reason: "third`},
			{"value: 2100, trial: {value: null, until: 2100-01-01}, trialReason: test", "2100-01-01", `(?s)third.*test`},
		} {
			exports = append(exports, w.exportedYAML())
			file := w.writeTempFile(overridesFileHead + "overrides: [{user: alice, key: heartbeat.interval.ms, " + step.fields + "}]")
			assert.Contains(t, w.mustRun("apply", file, "-y", "--reason", "deploy"), step.plan)
			assert.Regexp(t, step.export, w.exportedYAML())
			assert.Contains(t, w.mustRun("apply", file), "nothing to change")
			assert.Contains(t, w.mustRun("apply", w.writeTempFile(w.exportedYAML())), "nothing to change")
		}
		for i := range exports {
			w.mustRun("undo", "-y")
			assert.Equal(t, exports[len(exports)-1-i], w.exportedYAML())
		}
	})
}

func TestTrialKeepsThePermanentReason(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup", "--interval", "1m")
		w.produceReports(newReport("1", nil))
		w.mustRun(splitArgs("alter -y --user alice --set heartbeat.interval.ms=2000 --reason INC-1")...)
		permanent := w.exportedYAML()
		trial := splitArgs("alter -y --user alice --set heartbeat.interval.ms=1000 --for 1h --reason latency")
		confirm := splitArgs("confirm -y --user alice")
		assert.Contains(t, w.run(confirm...).err, "no trial is running")

		w.mustRun(trial...)
		running := w.exportedYAML()
		assert.Regexp(t, `reason: "INC-1"\s+trialReason: "latency"`, running)
		assert.Contains(t, w.run("confirm", "-y", "--client-id", "").err, "is empty")
		assert.Regexp(t, `was started by \S+ at .* \(latency\)`, w.mustRun(confirm...))
		assert.Contains(t, w.exportedYAML(), `reason: "latency"`)
		w.mustRun("undo", "-y")
		assert.Equal(t, running, w.exportedYAML())
		w.mustRun("undo", "-y", "--reason", "too slow")
		assert.Equal(t, permanent, w.exportedYAML())

		w.mustRun(trial...)
		time.Sleep(2 * time.Hour)
		assert.Equal(t, permanent, w.exportedYAML())
		assert.Contains(t, w.run(confirm...).err, "has expired")
	})
}
