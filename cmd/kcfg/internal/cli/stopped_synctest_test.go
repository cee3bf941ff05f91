//go:build synctests

package cli

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	fixJob      = "alter --user alice --client-id job --set acks=all --yes"
	unfixJob    = "alter --user alice --client-id job --delete acks --yes"
	forceTarget = " --force unknown-target"
	unconfirmed = "no client has confirmed the change"
)

// jobReport returns the closed report of a producer of alice with acks=1. If modify is not nil, it edits the report.
func jobReport(instance string, modify func(*pushconfig.Report)) pushconfig.Report {
	return newReport(instance, func(r *pushconfig.Report) {
		r.ClientID, r.Group, r.Kind, r.Closed = "job", "", pushconfig.Producer, true
		r.Accepts, r.Limits, r.Configs = []string{"acks"}, pushconfig.Limits{MinAcks: "1"}, configs("client.id=job", "acks=1")
		if modify != nil {
			modify(r)
		}
	})
}

// withJob calls fn a second after the job has run.
func withJob(t *testing.T, modify func(*pushconfig.Report), fn func(*fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.produceReports(jobReport("run-1", modify))
		time.Sleep(time.Second)
		fn(fx)
	})
}

// assertPrints checks the exit status of a command, and that its output matches a pattern.
func (fx *fixture) assertPrints(code int, line, pattern string) {
	fx.Helper()
	r := fx.runLine(line)
	assert.Equal(fx, code, r.code, "%s\n%s%s", line, r.out, r.err)
	assert.Regexp(fx, pattern, r.out+r.err, line)
}

func TestAJobIsCheckedFixedAndProtectedBetweenItsRuns(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		job := fx.newLeaderAckProducer()
		require.NoError(fx, job.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		job.Close()
		time.Sleep(time.Minute)

		fx.assertPrints(exitViolation, "check", `1 of 1 \(1 stopped, last run 2000-01-01T00:00:00Z\)`)
		fx.assertPrints(exitOK, "alter --client-id orders --set acks=all --yes --watch --max-clients 0", `orders +2000-01-01T00:00:00Z +acks +1 +all(?s:.*)`+unconfirmed)
		fx.assertPrints(exitOK, "check", "have run since 1999-12-31T23:56:00Z.\nIt includes the last run of orders")
		fx.assertPrints(exitFailed, "alter --client-id orders --delete acks --yes", "add --force violation\n")
		fx.assertPrints(exitOK, "undo LAST --yes --watch", unconfirmed)
		fx.assertPrints(exitViolation, "check", "durable-writes")
	}, kfake.ClusterID(t.Name())) // a process leaves one report a minute for each cluster ID
}

func TestCommandsListAStoppedApplicationForFiveMinutes(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		time.Sleep(4*time.Minute + 50*time.Second)
		fx.produceReports(newReport("service", nil))
		fx.assertPrints(exitOK, "clients", `job .* stopped(?s:.*)1 client, and 1 stopped`)
		fx.assertPrints(exitOK, "show job", `STATE +stopped`)
		fx.assertPrints(exitViolation, "check --output junit", `last run 2000-01-01T00:00:00Z`)
		fx.assertPrints(exitViolation, "check --output json", `"lastRun": "2000-01-01T00:00:00Z"`)
		assert.NotContains(fx, fx.mustRunLine("drift --from-defaults"), "job")
		var listed map[string][]struct{ Instance string }
		require.NoError(fx, json.Unmarshal([]byte(fx.mustRunLine("clients --output json")), &listed))
		assert.Equal(fx, map[string][]struct{ Instance string }{"clients": {{"service"}}, "stopped": {{"run-1"}}}, listed)

		time.Sleep(10 * time.Second)
		assert.NotContains(fx, fx.mustRun("clients")+fx.mustRun("check"), "job")
	})
}

func TestRemovingAcksAllNeedsAReportOfAProducer(t *testing.T) {
	isFixed := func(r *pushconfig.Report) { r.Configs = configs("acks") }
	for name, tt := range map[string]struct {
		job    func(*pushconfig.Report)
		target string
		guard  string
	}{
		"weak job":       {nil, "--client-id job", "violation"},
		"fixed job":      {isFixed, "--client-id job", ""},
		"other job":      {isFixed, "--client-id other", "unknown-target"},
		"consumer":       {func(r *pushconfig.Report) { r.Kind, r.Configs = pushconfig.Consumer, nil }, "--client-id job", "unknown-target"},
		"withheld ID":    {func(r *pushconfig.Report) { r.ClientID, r.Withheld.ClientID = "", "secret" }, "--client-id job", "unknown-target"},
		"user, weak job": {nil, "", "violation"},
		"user, fixed":    {isFixed, "", "unknown-target"},
	} {
		t.Run(name, func(t *testing.T) {
			withJob(t, tt.job, func(fx *fixture) {
				alter := "alter --user alice --yes " + tt.target
				fx.mustRunLine(alter + " --set acks=all" + forceTarget)
				prune := "apply --prune --yes " + fx.writeTempFile("{version: 1, cluster: kfake, users: [alice], overrides: []}")
				if tt.guard == "" {
					fx.mustRunLine(prune)
					return
				}
				for _, removal := range []string{alter + " --delete acks", alter + " --delete acks --for 1h", prune} {
					fx.assertRefused(removal, exitFailed, "add --force "+tt.guard+"\n")
				}
				fx.mustRunLine(prune + " --force " + tt.guard)
			})
		})
	}
}

func TestRemovingAcksAllOfAnUnknownJobIsFreeAsARollbackOrBelowTheUsersOverride(t *testing.T) {
	for _, steps := range [][]string{{"undo LAST --yes"}, {"suspend --yes", unfixJob}, {"alter --user alice --set acks=all --yes" + forceTarget, unfixJob}} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			for _, line := range append([]string{fixJob + forceTarget}, steps...) {
				fx.mustRunLine(line)
			}
		})
	}
}

func TestAViolationOfOneUserDoesNotExcuseThePruneOfAnother(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		fx.mustRunLine("alter --user alice --set acks=all --yes")
		fx.mustRunLine("alter --user bob --set acks=all --yes" + forceTarget)
		file := fx.writeTempFile("{version: 1, cluster: kfake, users: [alice, bob], overrides: []}")
		fx.assertPrints(exitFailed, "apply --prune --yes --force violation "+file, "unknown-target: a job of user bob")
	})
}

func TestAStoppedApplicationCountsForTheViolationAfterATrial(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		fx.mustRunLine(fixJob)
		file := fx.writeTempFile("{version: 1, cluster: kfake, overrides: [{user: alice, clientId: job, key: acks, trial: {value: all, until: 2000-01-02T00:00:00Z}}]}")
		fx.assertPrints(exitFailed, "apply --yes "+file, "violation: for 1 client, from 2000-01-02")
	})
}

func TestAStoppedApplicationSuppliesTheUserOnlyWithoutARunningClient(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		const plan = "alter --client-id job --set acks=all --yes --dry-run"
		fx.assertPrints(exitOK, plan, "user alice")
		fx.produceReports(jobReport("service", func(r *pushconfig.Report) { r.User, r.Closed = "bob", false }))
		fx.assertPrints(exitOK, plan, "user bob")
	})
}

func TestAStoppedProducerLiftsRefusedByAll(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		fx.produceReports(newReport("consumer", nil), newReport("other", func(r *pushconfig.Report) { r.User = "bob" }))
		fx.assertPrints(exitFailed, "alter --user bob --set acks=all --yes", "refused-by-all")
		fx.assertPrints(exitOK, "alter --user alice --set acks=all --yes --watch", unconfirmed)
	})
}

func TestAStoppedApplicationIsNoEvidenceForATrial(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		fx.assertPrints(exitTimedOut, fixJob+" --for 1h --watch", "the change is stored, but there is no client to watch")
		time.Sleep(2 * time.Minute)
		fx.produceReports(jobReport("run-2", func(r *pushconfig.Report) {
			r.Overrides = []pushconfig.Override{{Key: "acks", Entity: "client-id", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1"}}
		}))
		fx.assertPrints(exitFailed, "confirm --client-id job --yes", "add --force untested-trial\n")
	})
}

func TestAWatchWithoutARunningClient(t *testing.T) {
	isOther := func(r *pushconfig.Report) { r.ClientID = "other" }
	for name, tt := range map[string]struct {
		job   func(*pushconfig.Report)
		steps []string
		code  int
	}{
		"forced":                  {isOther, []string{fixJob + forceTarget}, exitOK},
		"repeated":                {nil, []string{fixJob, fixJob}, exitOK},
		"suspend":                 {nil, []string{fixJob, "suspend --yes"}, exitOK},
		"resume":                  {nil, []string{fixJob, "suspend --yes", "resume --yes"}, exitOK},
		"end of a trial":          {nil, []string{fixJob + " --for 1h", unfixJob}, exitOK},
		"forced trial":            {isOther, []string{fixJob + " --for 1h" + forceTarget}, exitTimedOut},
		"forced while suspended":  {isOther, []string{"suspend --yes", fixJob + forceTarget}, exitTimedOut},
		"undo for an unknown job": {isOther, []string{fixJob + forceTarget, "undo LAST --yes"}, exitTimedOut},
		"job cannot poll":         {func(r *pushconfig.Report) { r.PollProblem = "denied" }, []string{fixJob}, exitTimedOut},
		"job only reports":        {func(r *pushconfig.Report) { r.Accepts = nil }, []string{fixJob}, exitTimedOut},
		"no change, unknown job":  {isOther, []string{fixJob + forceTarget, fixJob + forceTarget}, exitFailed},
		"status":                  {nil, []string{fixJob, "status"}, exitFailed},
	} {
		t.Run(name, func(t *testing.T) {
			withJob(t, tt.job, func(fx *fixture) {
				last := len(tt.steps) - 1
				for _, line := range tt.steps[:last] {
					fx.mustRunLine(line)
				}
				r := fx.runLine(tt.steps[last] + " --watch")
				assert.Equal(fx, tt.code, r.code, r.err)
				if tt.code == exitOK {
					assert.Contains(fx, r.err, unconfirmed)
				}
			})
		})
	}
}

func TestAWatchDoesNotSucceedAfterItsClientHasClosed(t *testing.T) {
	withJob(t, func(r *pushconfig.Report) { r.Closed = false }, func(fx *fixture) {
		time.AfterFunc(10*time.Second, func() { fx.produceReports(jobReport("run-1", nil)) })
		fx.assertPrints(exitTimedOut, fixJob+forceTarget+" --watch", "1 pending(?s:.*)no client to watch")
	})
}

func TestAWatchWithoutAClientLeavesTheOutcomeOpenIfReportsAreMissing(t *testing.T) {
	withJob(t, nil, func(fx *fixture) {
		intercept(fx, kmsg.EndTxn, func(*kmsg.EndTxnRequest) kmsg.Response {
			go fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "_kcfg_clients", Err: kerr.UnknownServerError, Count: -1})
			return nil
		})
		fx.assertPrints(exitTimedOut, fixJob+" --watch", "the change is stored, but some clients are missing")
	})
}
