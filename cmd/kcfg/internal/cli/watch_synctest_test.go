//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

const acksAllFile = `version: 1
cluster: kfake
overrides:
- {user: alice, key: acks, value: all}
`

func TestARetriedWatchFailsUntilTheRolloutSucceeds(t *testing.T) {
	refuses := func(r *pushconfig.Report) {
		r.Overrides = []pushconfig.Override{{Key: "acks", Entity: "user", Value: "all", State: pushconfig.Refused, InForce: "1", Own: "1"}}
	}
	for _, job := range []string{
		"alter --user alice --set acks=all -y",
		"alter --all-users --set acks=all -y -o json",
		"alter --user alice --set acks=all --set producer_byte_rate=1000000 -y",
		"alter --alter --entity-type users --entity-name alice --add-config acks=all",
		"apply -y ",
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			if job == "apply -y " {
				job += fx.writeTempFile(acksAllFile)
			}
			fx.produceReports(producerReport("one", nil))
			fx.mustRunLine("alter --user alice --set compression.type=zstd -y") // stays pending, and no job names it
			for _, step := range []struct {
				state func(*pushconfig.Report)
				want  int
			}{{nil, exitTimedOut}, {nil, exitTimedOut}, {refuses, exitFailed}, {withAcksAll(missingReplicas), exitFailed}, {withAcksAll(""), exitOK}} {
				time.Sleep(6 * time.Minute) // an unexpected refusal counts only once the client has had time to poll
				fx.produceReports(producerReport("one", step.state))
				r := fx.runLine(job + " --watch --timeout 10s")
				assert.Equal(fx, step.want, r.code, "%s: %s%s", job, r.out, r.err)
				assert.Regexp(fx, `acks=all: applied by|"progress"`, r.out, job)
			}
		})
	}
}

func TestARetriedWatchOfARemovalWaitsForTheClients(t *testing.T) {
	for _, job := range []string{"alter --user alice --delete acks", "apply --prune "} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			if job == "apply --prune " {
				job += fx.writeTempFile(emptyBackup)
			}
			job += " -y --watch --timeout 10s"
			fx.produceReports(producerReport("one", withAcksAll("")))
			fx.mustRunLine("alter --user alice --set acks=all -y")
			assert.Equal(fx, exitTimedOut, fx.runLine(job).code, job)
			retried := fx.runLine(job)
			assert.Equal(fx, exitTimedOut, retried.code, job)
			assert.Contains(fx, retried.out, "There is nothing to change.")
			fx.mustRunLine("apply -y --watch " + fx.writeTempFile(emptyBackup))
			fx.mustRunLine("apply -y --watch --prune " + fx.writeTempFile("version: 1\ncluster: kfake\nusers: [bob]\noverrides: []\n"))

			fx.produceReports(producerReport("one", nil))
			fx.mustRunLine(job)
		})
	}
}

func TestWatchFollowsOnlyTheChangesIfThereAreAny(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("one", withAcksAll("")))
		fx.mustRunLine("alter --user alice --set compression.type=zstd -y") // stays pending
		for _, job := range []string{
			"alter --user alice --set acks=all --set compression.type=zstd",
			"apply " + fx.writeTempFile(acksAllFile+"- {user: alice, key: compression.type, value: zstd}\n"),
		} {
			assert.NotContains(fx, fx.mustRunLine(job+" -y --watch"), "zstd", job)
			assert.Equal(fx, "There is nothing to change.\n", fx.mustRunLine(job+" -y"))
			fx.mustRunLine("undo -y")
		}
	})
}
