//go:build synctests

package cli

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestWatchWaitsForActiveMembersButNotForIdleMembers(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "10s")
		for range 4 { // the topic has three partitions, so one member is idle
			opts := []kgo.Opt{kgo.ClientID("billing"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")}
			cl, err := client.New(append(opts, fx.clientOpts...), client.Principal("alice"))
			require.NoError(fx, err)
			fx.Cleanup(cl.Close)
		}
		time.Sleep(time.Minute)
		assert.Contains(fx, fx.mustRun(splitArgs("alter --user alice --set fetch.max.wait.ms=800 --for 1h --yes --watch")...), "applied by 3 of 4 clients; 1 idle")
		assert.Contains(fx, fx.mustRun("status", "--client-id", "billing"), "1 idle", "the override is inherited")
		assert.Contains(fx, fx.mustRun("clients", "--where", "'idle' in overrides"), "1 client.")

		fx.mustRun("undo", "LAST", "--yes")
		assert.Equal(fx, exitTimedOut, fx.run("status").code, "the clients have not polled yet")
		assert.Contains(fx, fx.mustRun("status", "--watch"), "No override is in effect.")
	})
}

func TestAClientThatCannotPollStaysPendingWithItsReason(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const problem = "the user needs Read on topic _kcfg_dynamic_configs"
		fx.mustRun("setup")
		denied := newReport("1", func(r *pushconfig.Report) { r.PollProblem = problem })
		fx.produceReports(denied)
		plan := fx.mustRun(splitArgs("alter --user alice --set session.timeout.ms=60000 --yes")...)
		assert.Regexp(fx, "60000 +pending +the client cannot poll for overrides: "+problem, plan)
		assert.Contains(fx, plan, "does not apply to 1 client that cannot poll")
		assert.Contains(fx, fx.mustRun("show", "orders"), problem)

		time.Sleep(time.Hour)
		fx.produceReports(denied)
		status := fx.run("status")
		assert.Equal(fx, exitTimedOut, status.code)
		assert.Contains(fx, status.out, "1 pending: the client cannot poll for overrides: "+problem)
		assert.NotContains(fx, status.out, "polls by")

		fx.produceReports(newReport("1", nil))
		assert.Contains(fx, fx.run("status").out, "1 pending; the last client polls by")
	})
}

func TestStatusShowsAnUnconfirmedSessionTimeoutUntilTheClientRestarts(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "10s")
		start := func() *client.Client {
			opts := []kgo.Opt{kgo.ClientID("billing"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")}
			cl, err := client.New(append(opts, fx.clientOpts...), client.Principal("alice"))
			require.NoError(fx, err)
			fx.Cleanup(cl.Close)
			time.Sleep(time.Minute)
			return cl
		}
		const unconfirmed = "applied by 1 of 1 client; 1 unconfirmed"
		cl := start()
		assert.Contains(fx, fx.mustRunLine("alter --user alice --set session.timeout.ms=60000 --for 1h --dry-run"), "and again after the trial")
		out := fx.mustRun(splitArgs("alter --user alice --set session.timeout.ms=60000 --yes --watch")...)
		assert.Contains(fx, out, "Warning: restart 1 client")
		assert.Contains(fx, out, unconfirmed)
		assert.Contains(fx, fx.mustRun("clients"), "60000 applied (unconfirmed)")

		cl.Close()
		cl = start()
		assert.NotContains(fx, fx.mustRun("status"), "unconfirmed")
		assert.Contains(fx, fx.mustRun("undo", "LAST", "--yes", "--watch"), unconfirmed)
		assert.Contains(fx, fx.mustRun("status"), unconfirmed)

		cl.Close()
		start()
		assert.Contains(fx, fx.mustRun("status"), "No override is in effect.")
	}, kfake.MaxVersions(kversion.V3_3_0()))
}

func TestPlansLookAheadToTheRestartThatAnOldBrokerNeeds(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set consumer_byte_rate=1000 -y")
		fx.produceReports(newReport("1", func(r *pushconfig.Report) {
			r.Limits.FirstSessionMillis = 45000
			r.Limits.FixedSession = true
			r.Limits.StaticMember = true
		}))
		plan := fx.mustRunLine("alter --user alice --set session.timeout.ms=10000 --dry-run")
		assert.Contains(fx, plan, "user alice has a quota")
		assert.Contains(fx, plan, "Keep a static member stopped")

		backup := fx.writeTempFile("version: 1\ncluster: kfake\noverrides:\n- {user: alice, key: session.timeout.ms, value: 60000}\n")
		assert.Contains(fx, fx.mustRun("restore", backup, "--dry-run", "--interval", "5m"), "Warning: restart 1 client")
	})
}

func TestCheckNamesTheOverrideThatCausesAViolation(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		check := func(configured string) string {
			fx.produceReports(newReport("1", func(r *pushconfig.Report) {
				r.Kind = pushconfig.Producer
				r.Configs = configs("acks=" + configured)
				r.Overrides = []pushconfig.Override{{Key: "acks", Value: "0", State: pushconfig.Applied, InForce: "0", Own: configured}}
			}))
			return fx.run("check").out
		}
		assert.Contains(fx, check("all"), "remove the override acks=0")
		assert.NotContains(fx, check("all"), "kgo.RequiredAcks")
		assert.Contains(fx, check("1"), "kgo.RequiredAcks")
	})
}

func TestMissingNamesAreExplainedAndCauseNoDrift(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("1", nil), newReport("2", func(r *pushconfig.Report) {
			r.User = ""
			r.Configs = configs("fetch.min.bytes=9")
		}), newReport("3", func(r *pushconfig.Report) {
			r.ClientID = ""
			r.Withheld.ClientID = "a token"
		}))
		for _, command := range []string{"clients", "show", "status"} {
			assert.Contains(fx, fx.mustRun(command), fleet.UnknownUser, command)
		}
		assert.Contains(fx, fx.mustRun("clients", "--client-id="), "0 clients")
		assert.Equal(fx, "No differences found.\n", fx.mustRun("drift"))
	})
}

func TestWatchReadsOnlyNewRecordsOfTheOverridesTopic(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("1", nil))
		fx.mustRunLine("alter --user alice --set session.timeout.ms=60000 --yes")
		id := fx.kfake.TopicInfo("_kcfg_dynamic_configs").TopicID
		fullReads := func(args ...string) int64 {
			var n atomic.Int64
			fx.kfake.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				if topic := r.(*kmsg.FetchRequest).Topics[0]; topic.TopicID == id && topic.Partitions[0].FetchOffset == 0 {
					n.Add(1)
				}
				return nil, nil, false
			})
			assert.Equal(fx, exitTimedOut, fx.run(args...).code)
			return n.Load()
		}
		once := fullReads("status")
		assert.Positive(fx, once)
		assert.LessOrEqual(fx, fullReads("status", "--watch", "--timeout", "1m"), once)
	})
}

func TestARemovalNamesTheConfiguredValueOnlyIfNoOtherOverrideRemains(t *testing.T) {
	const user, clientID = "alter -y --force refused-by-all --user alice ", "alter -y --client-id orders "
	const remove = "--delete fetch.min.bytes --watch --timeout 5s"
	for _, order := range [][2]string{{user, clientID}, {clientID, user}} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.reportWith("fetch.min.bytes")
			fx.mustRunLine("alter -y --force unknown-target --user bob --set fetch.min.bytes=70")
			fx.mustRunLine(user + "--set fetch.min.bytes=50 --set heartbeat.interval.ms=2000")
			fx.mustRunLine(clientID + "--set fetch.min.bytes=20")
			assert.NotContains(fx, fx.mustRunLine("describe --entity-type users"), "configured value")
			assert.NotContains(fx, fx.mustRunLine("suspend -y --watch"), "another override")
			fx.mustRunLine("resume -y")

			out := fx.runLine(order[0] + remove).out
			assert.Contains(fx, out, "removal of fetch.min.bytes (another override remains)")
			assert.NotContains(fx, out, "configured value")
			assert.Contains(fx, fx.mustRunLine(order[1]+remove), "fetch.min.bytes back to the configured value")
		})
	}
}

func TestTheUndoOfAUsersOverrideCountsOnlyTheClientsThatLoseIt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		ledger := producerReport("ledger", withAcksAll(missingReplicas)) // its failure is not that of the undo
		ledger.ClientID, ledger.Overrides[0].Entity = "ledger", "client-id"
		fx.mustRunLine("alter --user alice --client-id ledger --set acks=all -y --force unknown-target")
		fx.mustRunLine("alter --user alice --set acks=all -y --force unknown-target")
		fx.produceReports(ledger)
		assert.Contains(fx, fx.mustRunLine("undo LAST -y --watch"), "applied by 0 of 0 clients; 1 other client with an override for the client ID\n")

		fx.produceReports(producerReport("one", nil), producerReport("two", nil))
		fx.mustRunLine("alter --user alice --set acks=all -y --force failing-value")
		assert.Contains(fx, fx.mustRunLine("undo LAST -y --watch"),
			"acks back to the configured value: applied by 2 of 2 clients; 2 with acks=1; 1 other client with an override for the client ID\n")
	})
}

func TestATrialOverAPermanentValueIsAppliedOnlyByItsClients(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const want = "else 1: applied by 2 of 2 clients; 2 in the trial, out of 3 matching clients\n"
		permanent := acksAllApplied()
		permanent.Value, permanent.InForce = "1", "1"
		fx.mustRun("setup")
		fx.produceReports(reportIn(0, "alice", acksAllApplied()), reportIn(1, "alice", acksAllApplied()), reportIn(7, "alice", permanent))
		fx.mustRunLine("alter --user alice --set acks=1 -y")
		assert.Contains(fx, fx.mustRunLine("alter --user alice --set acks=all -y --percent 50 --watch"), want)
		assert.Contains(fx, fx.mustRunLine("status"), want)
	})
}
