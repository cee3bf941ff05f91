//go:build synctests

package cli

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/dynconfig"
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
				job += fx.writeTempFile(emptyFileOfAlice)
			}
			job += " -y --force violation --watch --timeout 10s"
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

func TestWatchFollowsTheNamedOverridesBesideTheChanges(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("one", withAcksAll("")))
		fx.mustRunLine("alter --user alice --set compression.type=zstd -y") // stays pending
		for _, job := range []string{
			"apply " + fx.writeTempFile(acksAllFile+"- {user: alice, key: compression.type, value: zstd}\n"),
			"alter --user alice --set acks=all --set compression.type=zstd",
		} {
			assert.Contains(fx, fx.assertExit(job+" -y --watch --timeout 5s", exitTimedOut, "still pending").out, "zstd: applied by 0")
			assert.Equal(fx, "There is nothing to change.\n", fx.mustRunLine(job+" -y"))
			fx.mustRunLine("undo LAST -y")
		}
	})
}

func TestACanaryShowsHowManyClientsItLeavesOut(t *testing.T) {
	const canary = "alter --user alice --client-id orders --set acks=all --percent 50 -y"
	for before, rolloutClients := range map[string]int{
		"--user bob --set acks=all":                      4,
		"--user alice --set acks=1":                      4,
		"--user alice --client-id orders --set acks=1":   6,
		"--user alice --client-id invoices --set acks=1": 4,
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.mustRunLine("alter -y --force unknown-target,violation,refused-by-all " + before)
			fx.produceReports(producerReport("other", func(r *pushconfig.Report) { r.ClientID = "invoices" }))
			trial := dynconfig.Trial{Percent: 50}
			missing := map[bool]int{true: 4, false: 2} // by whether the trial selects the client
			for i := 0; missing[true]+missing[false] > 0; i++ {
				if instance := fmt.Sprint("instance-", i); missing[trial.Covers(instance)] > 0 {
					missing[trial.Covers(instance)]--
					fx.produceReports(producerReport(instance, nil))
				}
			}
			want := fmt.Sprintf("applied by 0 of %d clients; %[1]d pending; 4 in the trial, out of 6 matching clients", rolloutClients)
			assert.Contains(fx, fx.runLine(canary+" --watch --timeout 5s").out, want, before)
			assert.Contains(fx, fx.run("status").out, want, before)
			assert.Contains(fx, fx.runLine("status -o json").out, `"matchingClients": 6`, before)

			fx.mustRunLine("confirm -y --force untested-trial,silent-client")
			assert.Contains(fx, fx.run("status").out, "applied by 0 of 6 clients; 6 pending; the last client", before)
		})
	}
}

func TestARetriedWatchOfResumeOrSuspendStillFails(t *testing.T) {
	for _, tt := range []struct {
		job     string
		before  []string
		want    int
		settled func(*pushconfig.Report)
	}{
		{"resume", []string{"alter --user alice --set acks=all", "suspend"}, exitFailed, withAcksAll("")},
		{"suspend", []string{"alter --user alice --set acks=all"}, exitTimedOut, nil},
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(producerReport("one", withAcksAll(missingReplicas)))
			for _, command := range tt.before {
				fx.mustRunLine(command + " -y --force failing-value")
			}
			job := tt.job + " -y --watch --timeout 10s"
			assert.Equal(fx, tt.want, fx.runLine(job).code, job)
			assert.Equal(fx, tt.want, fx.runLine(job).code, "the retry of %s", job)
			fx.produceReports(producerReport("one", tt.settled))
			fx.mustRunLine(job)
		})
	}
}
