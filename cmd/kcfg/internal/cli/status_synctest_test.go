//go:build synctests

package cli

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/change"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/testenv"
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
		assert.Regexp(fx, `60000 \(1m\) +pending +the client cannot poll for overrides: `+problem, plan)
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
		const want = "else 1: applied by 2 of 2 clients; 2 in the trial, out of 3 matching clients"
		permanent := acksAllApplied()
		permanent.Value, permanent.InForce = "1", "1"
		fx.mustRun("setup")
		fx.produceReports(reportIn(0, "alice", acksAllApplied()), reportIn(1, "alice", acksAllApplied()), reportIn(7, "alice", permanent))
		fx.mustRunLine("alter --user alice --set acks=1 -y")
		assert.Contains(fx, fx.mustRunLine("alter --user alice --set acks=all -y --percent 67 --watch"), want+"\n")
		assert.Contains(fx, fx.mustRunLine("status"), want+"; configured as 1 in 3 clients\n")
	})
}

const alterAlice = "alter --user alice --yes --force unknown-target "

var billingMember = []kgo.Opt{kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")}

// embeddingHook turns overrides off, as a failed self-test does.
type embeddingHook struct{ *client.Plugin }

func TestAClientThatCannotApplyOverridesIsPendingWithItsConfiguredValue(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1h")
		fx.mustRunLine(alterAlice + "--set acks=all")
		hook := embeddingHook{fx.newPlugin(client.PushOnlyKeys("linger.ms"))}
		cl := fx.startWithHook(hook, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		fx.assertStatusSays(exitTimedOut, `1 pending: .*embeds the Plugin.* \(as last reported\)`)
		require.ErrorContains(fx, cl.Status().PollErr, "embeds the Plugin")
		assert.Equal(fx, time.Hour, cl.Status().Interval)

		assert.Regexp(fx, `1 +acks +1 +1 +pending`, fx.runLine(alterAlice+"--set acks=1 --dry-run").out, "the current value is the reported one")
		fx.assertRefused(alterAlice+"--set acks=1", exitFailed, "--force violation") // the client may poll again
		assert.Regexp(fx, "has no effect on it.*\n.*assume that it will poll again", fx.mustRunLine(alterAlice+"--set acks=1 --for 3h --force violation --dry-run"))
		assert.NotContains(fx, fx.runLine(alterAlice+"--set fetch.min.bytes=2 --dry-run").out, "acks", "an unrelated change")
		fx.assertRefused(alterAlice+"--delete acks", exitFailed, "--force violation")
		fx.assertRefused("undo LAST --yes --max-clients 0", exitFailed, "affects 1 client")
		fx.mustRunLine(alterAlice + "--delete acks --force violation")
		fx.mustRun("status")
	})
}

func TestAClientThatCannotApplyOverridesKeepsItsLimits(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine(alterAlice + "--set session.timeout.ms=60000 --set compression.type=zstd")
		hook := embeddingHook{fx.newPlugin(client.AcceptOverrides(dynconfig.AllKeys()...))}
		custom := struct{ kgo.Compressor }{}
		fx.startWithHook(hook, append([]kgo.Opt{kgo.TransactionalID("t"), kgo.WithCompressor(custom)}, billingMember...)...)
		fx.assertStatusSays(exitOK, `(?s)custom compressor.*a transactional client`)
		fx.assertRefused(alterAlice+"--set fetch.max.wait.ms=60000", exitFailed, "refused-by-all")
	})
}

func TestStatusNamesThePolicyThatKeepsANewMemberOut(t *testing.T) {
	for _, versions := range []*kversion.Versions{kversion.V3_1_0(), kversion.V4_0_0()} {
		withCluster(t, func(fx *fixture) {
			fx.mustRunLine("setup --interval 1m")
			allowed := fx.rejectJoins(kerr.PolicyViolation, 0)
			fx.mustRunLine(alterAlice + "--set session.timeout.ms=60000")
			fx.startWithHook(fx.newPlugin(), billingMember...)
			time.Sleep(5 * time.Minute) // long enough to be mistaken for idle
			fx.assertStatusSays(exitFailed, "1 refused: .*POLICY_VIOLATION")

			allowed.Store(60_000)
			time.Sleep(20 * time.Second)
			fx.assertStatusSays(exitOK, "applied by 1 of 1")
		}, kfake.MaxVersions(versions))
	}
}

func TestAMemberReportsRejectedJoinsBeforeItsNextInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1h")
		fx.mustRunLine(alterAlice + "--set session.timeout.ms=60000")
		time.Sleep(time.Hour) // clients sync more often after a change
		cl := fx.startWithHook(fx.newPlugin(), billingMember...)
		fx.assertStatusSays(exitOK, "applied by 1 of 1")

		fx.rejectJoins(kerr.PolicyViolation, 0)
		cl.ForceRebalance()
		time.Sleep(20 * time.Second)
		fx.assertStatusSays(exitFailed, "1 refused: .*POLICY_VIOLATION")
	})
}

func TestAMemberReportsThatItsFallbackWorksBeforeItsNextInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1h")
		fx.mustRunLine(alterAlice + "--set session.timeout.ms=60000")
		time.Sleep(time.Hour) // clients sync more often after a change
		allowed := fx.rejectJoins(kerr.InvalidSessionTimeout, 0)
		fx.startWithHook(fx.newPlugin(), billingMember...)
		fx.assertStatusSays(exitFailed, "consumes nothing")

		allowed.Store(45_000)
		time.Sleep(20 * time.Second)
		fx.assertStatusSays(exitFailed, "1 refused")
		assert.NotContains(fx, fx.run("status").out, "consumes nothing")
	})
}

func TestAlternatingJoinErrorsCauseTwoEarlyReportsAMinute(t *testing.T) {
	for _, other := range []*kerr.Error{kerr.InvalidSessionTimeout, kerr.UnknownServerError} {
		withCluster(t, func(fx *fixture) {
			fx.mustRunLine("setup --interval 1h")
			fx.mustRunLine(alterAlice + "--set session.timeout.ms=45000") // the configured value, so that kgo gets every error
			time.Sleep(time.Hour)                                         // clients sync more often after a change
			var joins, reports atomic.Int32
			var isRepaired atomic.Bool
			intercept(fx, kmsg.JoinGroup, func(r *kmsg.JoinGroupRequest) kmsg.Response {
				if isRepaired.Load() {
					return nil
				}
				return &kmsg.JoinGroupResponse{Version: r.Version, ErrorCode: []int16{other.Code, kerr.PolicyViolation.Code}[joins.Add(1)%2]}
			})
			intercept(fx, kmsg.Produce, func(*kmsg.ProduceRequest) kmsg.Response { reports.Add(1); return nil })
			fx.startWithHook(fx.newPlugin(), billingMember...)
			time.Sleep(20 * time.Minute)
			require.Greater(fx, joins.Load(), int32(200))
			assert.InDelta(fx, 40, reports.Load(), 8, other.Message)

			isRepaired.Store(true)
			time.Sleep(50 * time.Second) // for the next join, and then for the limit
			fx.assertStatusSays(exitOK, "applied by 1 of 1")
		})
	}
}

func TestATrialOfTheConfiguredTimeoutIsPendingWhileJoinsFail(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.rejectJoins(kerr.InvalidSessionTimeout, 60_000)
		fx.mustRunLine(alterAlice + "--set session.timeout.ms=60000")
		fx.mustRunLine(alterAlice + "--delete session.timeout.ms --for 30m")
		fx.startWithHook(fx.newPlugin(), billingMember...)
		time.Sleep(10 * time.Minute)
		fx.assertStatusSays(exitTimedOut, "1 pending: .*INVALID_SESSION_TIMEOUT")
	})
}

func TestStatusNamesTheErrorOfAConfiguredTimeoutThatAnOverrideHadReplaced(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 10s")
		fx.rejectJoins(kerr.InvalidSessionTimeout, 60_000)
		cl := fx.startWithHook(fx.newPlugin(), billingMember...)
		assert.Empty(fx, cl.Status().Overrides, "it never had an override")
		for _, step := range []struct {
			change  string
			code    int
			pattern string
		}{
			{"--set session.timeout.ms=50000", exitFailed, "1 refused: .*joins fail with INVALID_SESSION_TIMEOUT"},
			{"--set session.timeout.ms=60000", exitOK, "applied by 1 of 1"},
			{"--delete session.timeout.ms", exitTimedOut, "1 pending: .*INVALID_SESSION_TIMEOUT"},
			{"--set session.timeout.ms=60000", exitOK, "applied by 1 of 1"},
		} {
			fx.mustRunLine(alterAlice + step.change)
			time.Sleep(2 * time.Minute)
			fx.assertStatusSays(step.code, step.pattern)
		}
	})
}

func TestTheErrorOfANewClusterStartsWithSetup(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		assert.Regexp(fx, `not authorized; run "kcfg setup" if this is a new cluster\..*kcfg restore`, fx.run("status").err)
	})
}

func TestAClosedClientFailsStatusOnlyWhileItsValueIsStored(t *testing.T) {
	for rollback, again := range map[string]string{
		"alter --user alice --delete acks": "alter --user alice --set acks=all --force unknown-target",
		"suspend":                          "resume",
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.mustRunLine("alter --user alice --set acks=all --set fetch.min.bytes=2 --yes --force unknown-target")
			fx.closeFailingProducer()
			for _, wait := range []time.Duration{3 * time.Minute, 9 * time.Minute} { // a killed client is silent after 10
				time.Sleep(wait)
				fx.assertStatusSays(exitFailed, "1 failing: .*NOT_ENOUGH_REPLICAS; the client has closed")
			}
			assert.Regexp(fx, `orders .* closed`, fx.run("clients").out)

			start := time.Now()
			fx.assertPrints(exitOK, "alter --user alice --delete fetch.min.bytes --yes --watch", unconfirmed)
			fx.assertStatusSays(exitFailed, "1 failing")
			r := fx.runLine(rollback + " --yes --watch")
			assert.Equal(fx, exitOK, r.code, r.err)
			assert.Less(fx, time.Since(start), 10*time.Second, "no watch waits for the client")
			assert.Equal(fx, exitOK, fx.run("status").code)
			assert.Regexp(fx, `orders .* stopped`, fx.run("clients").out)

			fx.mustRunLine(again + " --yes")
			assert.NotContains(fx, fx.run("status").out, "failing", "the failure belongs to the earlier attempt")
		})
	}
}

func TestAClosedClientDoesNotVouchForItsOtherTrials(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --yes --force unknown-target")
		fx.mustRunLine("alter --user alice --set fetch.min.bytes=2 --for 2h --yes --force unknown-target")
		fx.closeFailingProducer()
		for _, wait := range []time.Duration{time.Minute, 11 * time.Minute} {
			time.Sleep(wait)
			r := fx.runLine("confirm --user alice --yes")
			assert.Equal(fx, exitFailed, r.code)
			assert.Contains(fx, r.err, "silent-client")
			assert.Contains(fx, r.err, "untested-trial")
		}
	})
}

func TestAClientThatClosedBeforeACanaryIsNoMemberOfIt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user bob --set acks=all --yes --force unknown-target")
		fx.failAndClose(fx.newClientIn(0, "bob", kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordRetries(3), kgo.ConsumeTopics("orders")))
		fx.newClientIn(1, "alice", kgo.ConsumeTopics("orders")) // any percentage that selects this client also selects bob's
		time.Sleep(time.Minute)
		fx.mustRunLine("alter --all-users --set fetch.min.bytes=2 --percent 30 --yes")
		time.Sleep(7 * time.Minute)
		fx.mustRunLine("confirm --yes")
	})
}

func TestAClosedClientStillFailsStatusAfterASetup(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --yes --force unknown-target")
		fx.closeFailingProducer()
		time.Sleep(time.Minute)
		fx.mustRunLine("setup --name production")
		fx.assertStatusSays(exitFailed, "1 failing: .*the client has closed")
	})
}

// These tests cover what scripts and operators meet while pods and brokers come and go.

func TestStatusExitsWith4OnlyIfEveryFailingValueIsRolledBack(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for _, user := range []string{"bob", "alice"} {
			fx.produceReports(producerReport(user, func(r *pushconfig.Report) { rejectedOn("orders")(r); r.User = user }))
			fx.mustRunLine("alter --set acks=all -y --force failing-value --user " + user)
		}
		for rolledBack, want := range []int{exitFailed, exitFailed, exitTimedOut} {
			if rolledBack > 0 {
				fx.mustRunLine("undo LAST -y")
			}
			r := fx.runLine("status -o json")
			assert.Equal(fx, want, r.code, r.err)
			assert.Equal(fx, rolledBack, strings.Count(r.out, `"rolledBackClients": 1`))
			assert.Equal(fx, 2, strings.Count(r.out, `"failing": 1`))
			assert.Contains(fx, r.err, "failing with "+missingReplicas+" for topic orders")
			assert.Equal(fx, want == exitTimedOut, strings.Contains(r.err, "already rolled back"))
		}
		fx.mustRunLine("alter --set acks=all -y --force failing-value --user bob")
		assert.Equal(fx, exitFailed, fx.run("status").code, "the value is current again")
	})
}

func TestARollbackIsOverdueOnceItsDeadlineHasPassed(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("killed", rejectedOn("orders")))
		fx.mustRunLine("alter --user alice --set acks=all -y --force failing-value")
		time.Sleep(time.Minute)
		fx.mustRunLine("undo LAST -y")
		deadline := formatTime(time.Now().Add(5 * time.Minute))

		time.Sleep(5*time.Minute - time.Second)
		assert.Regexp(fx, "on its way.*polls by "+deadline, fx.run("status").out)
		time.Sleep(2 * time.Second)
		r := fx.run("status")
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Regexp(fx, "the value is overdue.*poll was due by "+deadline, r.out)
		for _, text := range []string{r.err, fx.mustRun("show")} {
			assert.Contains(fx, text, "was due by "+deadline)
			assert.NotContains(fx, text, "on its way")
		}
	})
}

func TestStatusNamesTheACLWithoutWhichItOffersNoCommand(t *testing.T) {
	for operation, key := range map[string]kmsg.Key{"Describe": kmsg.Metadata, "DescribeConfigs": kmsg.DescribeConfigs} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(producerReport("one", rejectedOn("orders", "payments", "deleted")))
			fx.mustRunLine("alter --user alice --set acks=all -y --force failing-value")
			assert.NotContains(fx, fx.run("status").err, "ACL")
			deny := func(topic string) {
				f := kfake.Fault{Keys: []kmsg.Key{key}, Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1}
				if key == kmsg.DescribeConfigs {
					f.Topic, f.Resource = "", topic
				}
				fx.kfake.Fault(f)
			}
			deny("orders")
			r := fx.run("status")
			assert.Equal(fx, exitFailed, r.code)
			assert.Contains(fx, r.err, "cannot check topic orders or offer a command for it, because its own Kafka user lacks the "+operation+" ACL on that topic.\n")
			deny("payments")
			assert.Contains(fx, fx.run("status").err, "it lacks an ACL on 2 of the topics")
		}, kfake.SeedTopics(1, "payments"))
	}
}

func TestPodsWithAHintInTheirClientIDsAreOneApplication(t *testing.T) {
	for _, hint := range []string{";host_override=kafka.example.org", ",zone=north-1a"} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			start := func(pod string) {
				fx.produceReports(producerReport(pod, func(r *pushconfig.Report) { r.ClientID, r.Host = pod+hint, pod }))
			}
			start("shop-7f9c6d5b8-x2k4p")
			before := fx.writeTempFile(fx.mustRunLine("clients --output json"))
			start("shop-5d8b7c9f6-q7w2z")
			assert.NotContains(fx, fx.mustRun("drift", "--against", before), "shop")
			assert.Contains(fx, fx.mustRunLine("alter --set acks=all --dry-run --client-id shop-7f9c6d5b8-x2k4p"+hint), "a replacement pod may get another ID")
		})
	}
}

func TestAnotherProgramWithTheSameLeadingHintDoesNotReplaceAFailingClient(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		report := func(program, problem string) {
			r := producerReport(program, withAcksAll(problem))
			r.Host, r.Application = program+"-7f9c6d5b8-x2k4p", "example.org/"+program+"@v1"
			r.ClientID, r.IntervalMillis = "az=north-1a,"+r.Host, 300_000
			if problem != "" {
				r.RepeatMillis = 60_000
			}
			fx.produceReports(r)
		}
		fx.mustRun("setup")
		fx.mustRunLine(setAcksAll + unguarded)
		report("shop", missingReplicas)
		time.Sleep(3 * time.Minute)
		report("mail", "")
		r := fx.run("status")
		assert.Equal(fx, exitFailed, r.code, r.out)
		assert.Contains(fx, r.out, "1 failing")
	})
}

func TestAlterMentionsWithheldIDsIfNoClientReportsTheID(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const alter = "alter --client-id order --set acks=all --dry-run"
		fx.mustRun("setup")
		fx.produceReports(producerReport("named", nil))
		assert.Contains(fx, fx.runLine(alter).err, "did you mean orders?\n")
		fx.produceReports(producerReport("withheld", func(r *pushconfig.Report) { r.ClientID, r.Withheld.ClientID = "", "value looks like a credential" }))
		assert.Contains(fx, fx.runLine(alter).err, "did you mean orders? A client that withholds its client ID may still match.\n")
	})
}

func TestATimeoutNamesAdvertisedListenersOnlyIfNoneConnects(t *testing.T) {
	for name, tc := range map[string]struct{ drops, oneIsUp bool }{"refused": {}, "dropped": {drops: true}, "one is up": {oneIsUp: true}} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup") // the first broker leads both topics
			advertised := fx.kfake.ListenAddrs()[0]
			if tc.oneIsUp {
				_, _, err := fx.kfake.AddNode(1, 1)
				require.NoError(fx, err)
				require.NoError(fx, fx.kfake.MoveTopicPartition("_kcfg_dynamic_configs", 0, 0))
			}
			cl, err := kgo.NewClient(fx.clientOpts...)
			require.NoError(fx, err)
			defer cl.Close()
			dial := cl.OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
			const forwarded = "127.0.0.1:19092"
			fx.clientOpts = append(fx.clientOpts, kgo.SeedBrokers(forwarded), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
				switch {
				case host == forwarded:
					return dial(ctx, network, advertised)
				case host != advertised:
					return dial(ctx, network, host)
				case tc.drops:
					<-ctx.Done()
					return nil, &net.OpError{Op: "dial", Err: ctx.Err()}
				}
				return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
			}))
			began := time.Now()
			r := fx.runLine("history --timeout 3s")
			assert.Equal(fx, exitTimedOut, r.code, name)
			assert.LessOrEqual(fx, time.Since(began), 5*time.Second, name)
			if tc.oneIsUp {
				assert.NotContains(fx, r.err, "advertised.listeners")
				return
			}
			assert.Regexp(fx, "cannot connect to "+advertised+" .*advertised.listeners", r.err, name)
			assert.NotContains(fx, r.err, "--timeout", name)
		})
	}
}

func TestStatusFailsForAFailingProducerOnADistantCluster(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 2s")
		fx.mustRunLine("alter --user alice --set acks=all --force unknown-target --yes")
		failing := producerReport("rejected", rejectedOn("orders"))
		withTwoSecondInterval(&failing)
		fx.repeatReport(failing, 0, 2*time.Second)
		r := fx.withRoundTrip(250 * time.Millisecond).runLine("status")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.out, "1 failing")
	})
}

const (
	missingReplicas = "NOT_ENOUGH_REPLICAS"
	recoveryPage    = "docs/recovery.md#replicas-are-missing"
)

// producerReport returns the report of a producer with acks=1. If modify is not nil, it edits the report.
func producerReport(instance string, modify func(*pushconfig.Report)) pushconfig.Report {
	r := newReport(instance, nil)
	r.Kind = pushconfig.Producer
	r.Group = ""
	r.Accepts = []string{"acks", "compression.type"}
	r.Limits = pushconfig.Limits{MinAcks: "1"}
	r.Configs = configs("acks=1", "enable.idempotence=false", "compression.type=snappy")
	if modify != nil {
		modify(&r)
	}
	return r
}

// withAcksAll makes a producer report that it has applied its user's acks=all.
func withAcksAll(problem string) func(*pushconfig.Report) {
	return func(r *pushconfig.Report) {
		r.Overrides = []pushconfig.Override{{Key: "acks", Entity: "user", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1", Problem: problem}}
	}
}

func TestAFailingOverrideFailsStatusWithoutWaitingForPendingClients(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("slow", nil))
		fx.mustRunLine("alter --user alice --set acks=all -y")
		fx.produceReports(producerReport("healthy", withAcksAll("")), producerReport("stopped", withAcksAll(missingReplicas)))
		for _, command := range []string{"status", "status --watch"} {
			began := time.Now()
			r := fx.runLine(command)
			assert.Equal(fx, exitFailed, r.code, command)
			assert.Less(fx, time.Since(began), change.MinWatchPause)
			assert.Contains(fx, r.out, "applied by 1 of 3 clients; 1 failing: brokers answer produce requests with "+missingReplicas+"; 1 pending")
			assert.Regexp(fx, "acks for user alice is failing with "+missingReplicas+"\n  Next step: .*"+recoveryPage, r.err)
		}
		assert.Contains(fx, fx.runLine("status -o json").out, `"problem": "`+missingReplicas+`"`)
		assert.Regexp(fx, `(?s)failing +brokers answer produce requests with `+missingReplicas+".*"+recoveryPage, fx.mustRun("show", "stopped"))
		assert.NotContains(fx, fx.mustRun("show", "healthy"), "failing")
		assert.Regexp(fx, `acks=all failing \(`+missingReplicas+`\)\n1 client\.`, fx.mustRun("clients", "--where", "'failing' in overrides"))
		fx.produceReports(newReport("unrelated", func(r *pushconfig.Report) { r.User = "bob" }))
		assert.Equal(fx, exitOK, fx.runLine("status --user bob").code)

		fx.produceReports(producerReport("slow", withAcksAll("")), producerReport("stopped", withAcksAll("")))
		assert.Contains(fx, fx.mustRun("status", "--watch"), "applied by 3 of 3 clients; configured as 1 in 3 clients\n")
	})
}

func TestAClientIsFailingUntilTheRollbackArrives(t *testing.T) {
	for _, rollback := range []string{"undo 2", "suspend", "alter --user alice --delete acks", "alter --user alice --set acks=1 --force violation"} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(producerReport("one", withAcksAll(missingReplicas)))
			fx.mustRunLine("alter --user alice --set acks=all -y --force failing-value")
			time.Sleep(20 * time.Second)
			deadline := formatTime(time.Now().Add(5 * time.Minute))
			r := fx.runLine(rollback + " -y --watch --timeout 10s")
			assert.Equal(fx, exitTimedOut, r.code, "%s: %s", rollback, r.err)
			assert.Regexp(fx, "1 failing: .*"+missingReplicas+".*on its way.*polls by "+deadline, r.out, rollback)

			fx.produceReports(producerReport("one", rejectedOn("orders"))) // a repeat, which follows no poll
			assert.Equal(fx, exitTimedOut, fx.run("status").code, rollback)
			assert.Equal(fx, exitTimedOut, fx.runLine("status --watch --timeout 10s").code, rollback)
			for _, command := range []string{"status", "show"} {
				r = fx.runLine(command)
				assert.Contains(fx, r.out+r.err, "on its way and due by "+deadline, "%s after %s", command, rollback)
			}

			fx.produceReports(producerReport("one", nil))
			assert.NotContains(fx, fx.run("status").out, "failing", rollback)
		})
	}
}

func TestAClientThatFellBackToAFailingValueIsFailing(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("one", func(r *pushconfig.Report) {
			withAcksAll(missingReplicas)(r)
			r.Overrides[0].Value = "0"
			r.Overrides[0].State = pushconfig.Refused
			r.Overrides[0].Reason = "below the limit"
		}))
		fx.mustRunLine("alter --user alice --set acks=all -y --force failing-value")
		fx.mustRunLine("alter --user alice --set acks=0 --force acks-0,refused-by-all -y")
		r := fx.run("status")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.out, "1 failing: brokers answer produce requests with "+missingReplicas+"; the client refused the value and fell back: below the limit")
		assert.Contains(fx, r.err, recoveryPage)
		fx.assertRefused("alter --user alice --set acks=all -y", exitFailed, guardBlocked)
		assert.Regexp(fx, "(?s)refused.*acks=all fails with "+missingReplicas, fx.mustRun("show"))
	})
}

func TestAFailingCodecAdvisesARollback(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("one", func(r *pushconfig.Report) {
			r.Overrides = []pushconfig.Override{{
				Key: "compression.type", Entity: "user", Value: "zstd", State: pushconfig.Applied, InForce: "zstd", Own: "snappy", Problem: "MESSAGE_TOO_LARGE",
			}}
		}))
		r := fx.runLine("alter --user alice --set compression.type=zstd -y --force failing-value --watch")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "failing with MESSAGE_TOO_LARGE\n"+`  Next step: roll the override back with "kcfg undo"`)

		fx.mustRunLine("undo LAST -y")
		for _, command := range []string{"status", "show", "alter --user alice --set compression.type=zstd --dry-run"} {
			r = fx.runLine(command)
			assert.Contains(fx, r.out+r.err, "MESSAGE_TOO_LARGE", command)
			assert.NotContains(fx, r.out+r.err, "kcfg undo", "%s: a second undo would revert another change", command)
		}
		fx.mustRunLine("alter --user alice --set compression.type=zstd -y --force failing-value")
		assert.Contains(fx, fx.run("status").err, "kcfg undo", "the value is back")
	})
}

func TestAProblemThatIsNoErrorNameIsNeverPrinted(t *testing.T) {
	for _, problem := range []string{"FORGED\nkcfg: done", "\x1b[2JFORGED", strings.Repeat("FORGED", 1000)} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(producerReport("one", withAcksAll(problem)))
			fx.mustRunLine("alter --user alice --set acks=all --for 1h -y --force failing-value")
			for _, command := range []string{"status", "status -o json", "show", "clients", "clients -o json", "confirm --dry-run"} {
				r := fx.runLine(command)
				assert.Contains(fx, r.out, "an unknown error", command)
				assert.NotContains(fx, r.out+r.err, "FORGED", command)
			}
		})
	}
}

// rejectedOn makes a producer report that the topics lack replicas, and that it repeats the report every minute.
func rejectedOn(topics ...string) func(*pushconfig.Report) {
	return func(r *pushconfig.Report) {
		withAcksAll(missingReplicas)(r)
		r.IntervalMillis = 300_000
		r.RepeatMillis = 60_000
		r.RejectedTopics = map[string][]string{"acks": topics}
	}
}

func TestOnlyATopicThatLacksReplicasComesWithACommand(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("one", rejectedOn("orders", "__consumer_offsets")), producerReport("two", func(r *pushconfig.Report) {
			rejectedOn("ledger")(r)
			r.User = "bob"
		}))
		fx.mustRunLine("alter --user alice --set acks=all --for 1h -y --force failing-value")
		fx.mustRunLine("alter --user bob --set acks=all -y --force failing-value")
		assert.NotContains(fx, fx.run("status").err+fx.mustRun("show"), "kcfg alter", "no topic lacks replicas")
		assert.Regexp(fx, `"rejectedTopics": \[\s+"orders"\s+\]`, fx.runLine("status -o json").out)

		require.NoError(fx, fx.kfake.CreateTopic("ledger", 1, map[string]string{"min.insync.replicas": "2"}))
		fx.mustRunLine("alter -y --topic orders --set min.insync.replicas=2")
		fx.assertGolden("status-failing", fx.run("status").err)
		const lower = "alter --topic orders --set min.insync.replicas=1"
		assert.Contains(fx, fx.mustRunLine("show one"), "\n    kcfg "+lower+"\n")
		assert.NotContains(fx, fx.mustRunLine("show one"), "ledger")
		assert.NotContains(fx, fx.blockedPlan("confirm"), lower, "a plan does not ask the cluster")

		fx.mustRunLine(lower + " -y")
		assert.NotContains(fx, fx.run("status").err, lower)
		assert.Contains(fx, fx.run("status").err, "--topic ledger")
		fx.denyDescribeConfigs()
		assert.NotContains(fx, fx.run("status").err, "kcfg alter")
	})
}

func TestAKilledClientDoesNotDelayAnUndo(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("killed", rejectedOn("orders")))
		fx.mustRunLine("alter --user alice --set acks=all -y --force failing-value")
		time.Sleep(200 * time.Second)
		fx.produceReports(producerReport("replacement", nil))
		assert.Equal(fx, exitFailed, fx.run("status").code, "the replacement shows nothing about the value")
		assert.Contains(fx, fx.mustRunLine("undo LAST -y --watch"), "applied by 1 of 2 clients; 1 silent")
		assert.Regexp(fx, "silent +last reported problem: "+missingReplicas, fx.mustRunLine("show killed"))

		fx.mustRunLine("alter --user alice --set acks=all -y --force failing-value")
		assert.Equal(fx, exitFailed, fx.run("status").code, "the value is back")
	})
}

func TestAnOverdueReportIsFailingUntilAnotherClientSucceeds(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("killed", rejectedOn("orders")))
		fx.mustRunLine("alter --user alice --set acks=all --for 1h -y --force failing-value")
		assert.NotContains(fx, fx.run("status").out, "overdue")
		time.Sleep(200 * time.Second)
		const overdue = "; 1 report of a problem overdue, from 3 minutes ago"
		r := fx.run("status")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.out, missingReplicas+overdue)
		assert.Regexp(fx, `"overdueClients": 1,\s+"overdueMs": 200\d{3}\b`, fx.runLine("status -o json").out)

		replacement := producerReport("replacement", withAcksAll(""))
		replacement.Host = "host-2" // on the same host, it would show that the trial has lost a client
		fx.produceReports(replacement)
		for _, command := range []string{"status", "status --watch"} {
			assert.Contains(fx, fx.mustRunLine(command), "applied by 1 of 2 clients; 1 silent"+overdue)
		}
		fx.mustRunLine("confirm -y --dry-run --force silent-client")
		assert.NotContains(fx, fx.mustRunLine("show killed"), "fails with")

		fx.produceReports(producerReport("killed", rejectedOn("orders"))) // it was only cut off
		assert.Equal(fx, exitFailed, fx.run("status").code)
	})
}

const raiseAcks = "alter --client-id orders --set acks=all --yes --watch"

// busyProducer is a running client with acks=1, whose broker can reject its requests with acks=all.
type busyProducer struct {
	written    atomic.Int64 // records that the broker has acknowledged
	rejectNext atomic.Int64 // how many more requests the broker rejects
}

// writes reports whether the broker acknowledges a record within the next 10 seconds.
func (p *busyProducer) writes() bool {
	before := p.written.Load()
	time.Sleep(10 * time.Second)
	return p.written.Load() > before
}

func TestAnErrorThatTheFirstRetryCuresFailsNoCommand(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "1s")
		p := fx.startBusyProducer(kerr.NotEnoughReplicas, 0)
		p.rejectNext.Store(1)
		assert.Contains(fx, fx.mustRunLine(raiseAcks+" --for 1h"), "applied by 1 of 1 client\n")
		require.Zero(fx, p.rejectNext.Load())

		fx.outliveTrials()
		p.rejectNext.Store(1)
		for range 20 {
			assert.Contains(fx, fx.mustRun("status"), "applied by 1 of 1 client; configured as 1 in 1 client\n")
			fx.mustRunLine("confirm --yes --dry-run")
			time.Sleep(500 * time.Millisecond)
		}
		require.Zero(fx, p.rejectNext.Load())
		assert.True(fx, p.writes())
	})
}

// sendSlowly produces a record that the broker answers after four seconds.
func (s sensor) sendSlowly() <-chan error {
	s.fx.kfake.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		s.fx.kfake.DropControl()
		s.fx.kfake.SleepControl(func() { time.Sleep(4 * time.Second) })
		return nil, nil, false
	})
	done := make(chan error, 1)
	s.Produce(s.fx.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 5000)}, func(_ *kgo.Record, err error) { done <- err })
	time.Sleep(time.Second)
	return done
}

func TestARejectionAfterTheUndoCountsInTheSecondTrial(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const trial = alterSensor + "acks=all --for 1h"
		fx.mustRun("setup")
		s := fx.withOpts(kgo.RecordRetries(0)).newAcksSensor()
		s.follow(alterSensor+"acks=1", trial)
		require.NoError(fx, s.send(1))
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Err: kerr.NotEnoughReplicas, Count: -1})
		fx.mustRun(splitArgs("undo LAST --force violation --yes")...)
		done := s.sendSlowly()
		require.NoError(fx, s.Refresh(fx.Context()))
		require.ErrorIs(fx, <-done, kerr.NotEnoughReplicas)
		s.follow(trial)
		assert.False(fx, s.canConfirm())
	})
}

func TestARollbackCountsABatchThatWasAcceptedDuringTheTrial(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		s := fx.newAcksSensor()
		s.follow(alterSensor + "acks=all")
		fx.mustRun(splitArgs(alterSensor + "acks=1 --for 1h --yes")...)
		done := s.sendSlowly()
		require.NoError(fx, s.Refresh(fx.Context()))
		require.NoError(fx, <-done)
		s.follow("undo LAST")
		assert.Contains(fx, fx.mustRun("status"), "applied by 1 of 1")
		assert.Equal(fx, "all", s.Status().Effective["acks"])
	})
}

func TestARollbackIgnoresARejectionThatHasExpired(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		s := fx.newAcksSensor()
		s.follow(alterSensor + "compression.type=lz4")
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Err: kerr.MessageTooLarge, Count: 1})
		require.Error(fx, s.send(5000))
		require.NoError(fx, s.send(5000))
		s.follow(alterSensor + "compression.type=zstd --for 1h")
		time.Sleep(10 * time.Minute)
		s.follow("undo LAST")
		assert.Contains(fx, fx.mustRun("status"), "applied by 1 of 1")
	})
}

func TestARollbackDoesNotBlameAProvenCodecForAnInvalidRecord(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		s := fx.newAcksSensor()
		s.follow(alterSensor + "compression.type=lz4")
		require.NoError(fx, s.send(5000))
		fx.mustRun(splitArgs(alterSensor + "compression.type=zstd --for 1h --yes")...)
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Err: kerr.InvalidRecord, Count: 1})
		done := s.sendSlowly()
		require.NoError(fx, s.Refresh(fx.Context()))
		require.ErrorIs(fx, <-done, kerr.InvalidRecord)
		s.follow("undo LAST")
		assert.Contains(fx, fx.mustRun("status"), "applied by 1 of 1")
	})
}

func TestStatusWarnsIfTheReportsTopicNeedsTwoReplicas(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const setup, raise, status = "setup --topics-prefix a.", "alter -y --topic a._kcfg_clients --set min.insync.replicas=2", "status --topics-prefix a."
		fx.mustRunLine(setup)
		fx.mustRunLine(raise)
		r := fx.runLine(status)
		assert.Equal(t, exitOK, r.code)
		assert.Regexp(t, `a._kcfg_clients has min.insync.replicas=2.*"kcfg alter --topic=a._kcfg_clients --set min.insync.replicas=1[ "]`, r.err)

		fx.mustRunLine(setup)
		fx.mustRunLine(status) // requires that there is no warning

		fx.mustRunLine(raise)
		fx.denyDescribeConfigs()
		fx.mustRunLine(status)
	})
}

func TestStatusAndWatchesExitWith4WhileTheReportsTopicLacksReplicas(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const topic, raiseAcks = "_kcfg_clients", "alter --user alice --set acks=all -y --watch"
		fx.mustRunLine("setup")
		fx.startProducerIn(0, "alice")
		time.Sleep(time.Minute)
		fx.mustRunLine(raiseAcks)

		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		metadata, err := control.RequestMetadata(fx.Context(), cl, topic)
		require.NoError(fx, err)
		metadata.Topics[0].Partitions[0].Replicas = []int32{0, 1, 2} // of which only the first is in sync
		intercept(fx, kmsg.Metadata, func(r *kmsg.MetadataRequest) kmsg.Response {
			if len(r.Topics) != 1 || r.Topics[0].Topic == nil || *r.Topics[0].Topic != topic {
				return nil
			}
			resp := *metadata
			resp.Version = r.Version
			return &resp
		})

		for _, step := range []struct {
			needed   string
			wantCode int
		}{{"1", exitOK}, {"2", exitTimedOut}, {"1", exitOK}} {
			fx.setTopicConfigs(topic, "min.insync.replicas="+step.needed)
			for _, line := range []string{"status", "status --watch", raiseAcks} {
				r := fx.runLine(line)
				assert.Equal(fx, step.wantCode, r.code, "%s: %s", line, r.err)
				assert.Equal(fx, r.code != exitOK, strings.Contains(r.err, topic+" has 1 of 3 replicas in sync and needs 2"), line)
			}
		}
	})
}

func TestAnInterruptedWatchExitsWith4AndSaysHowToResumeIt(t *testing.T) {
	const raiseAcks, interrupted = "alter --user alice --set acks=all -y --watch", `the watch was interrupted; run "kcfg status --watch"`
	withCluster(t, func(fx *fixture) {
		interrupt := func(line string) string {
			ctx, cancel := context.WithCancel(fx.Context())
			time.AfterFunc(time.Second, cancel)
			var stderr strings.Builder
			a := &app{errOut: &stderr, printer: output.Printer{Out: io.Discard}, kopts: fx.clientOpts, osUser: anonymous}
			assert.Equal(fx, exitTimedOut, a.run(ctx, strings.Fields(line)), line)
			return stderr.String()
		}
		fx.mustRun("setup")
		fx.produceReports(reportIn(0, "alice"))
		assert.Contains(fx, interrupt(raiseAcks), "the change is stored, but "+interrupted)
		assert.Equal(fx, []string{"acks=all"}, fx.storedValues())
		assert.Contains(fx, interrupt("status --watch"), interrupted)

		// The override is applied, so only the last check keeps this watch from succeeding.
		fx.produceReports(reportIn(0, "alice", acksAllApplied()))
		fx.mustRunLine(raiseAcks)
		fx.kfake.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			topics := r.(*kmsg.MetadataRequest).Topics
			return nil, nil, len(topics) == 1 && topics[0].Topic != nil && *topics[0].Topic == "_kcfg_clients"
		})
		assert.Contains(fx, interrupt(raiseAcks), interrupted, "during the last check")

		fx.ignoreRequests(kmsg.Fetch)
		assert.Contains(fx, interrupt("status --watch"), interrupted, "during a read")
	})
}

const defaultRejectedSeeds = 8

var (
	rejectedSeeds     = flag.Uint64("rejected.seeds", defaultRejectedSeeds, "the `number` of generated producers whose topics lose replicas")
	rejectedSeedsFrom = flag.Uint64("rejected.from", 1, "the first `seed` of -rejected.seeds")
)

// docs/overrides.md promises these delays.
const (
	rejectionShowsWithin = 2 * time.Minute
	recoveryShowsWithin  = 150 * time.Second
)

// replicatedTopic is a topic that can lose replicas. It records how the broker answers batches with acks=all.
type replicatedTopic struct {
	name       string
	partitions int32

	mu            sync.Mutex
	lacksReplicas bool
	answers       answerRun
}

// answerRun describes the broker's latest answers, which are all rejections or all successes.
type answerRun struct {
	rejected    bool
	first, last time.Time
}

func (t *replicatedTopic) answer() (rejects bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.answers.first.IsZero() || t.answers.rejected != t.lacksReplicas {
		t.answers = answerRun{rejected: t.lacksReplicas, first: time.Now()}
	}
	t.answers.last = time.Now()
	return t.lacksReplicas
}

func (t *replicatedTopic) setLacksReplicas(lacks bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lacksReplicas = lacks
}

func (t *replicatedTopic) latestAnswers() answerRun {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.answers
}

func pickOne[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

func TestStatusSucceedsOnlyWhileBrokersAcceptEachTopic(t *testing.T) {
	testenv.Parallel(t)
	failures := 0
	for seed := *rejectedSeedsFrom; seed < *rejectedSeedsFrom+testenv.Seeds(*rejectedSeeds); seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				r := rand.New(rand.NewPCG(seed, 0))
				fx.mustRun("setup")
				topics := fx.startGeneratedProducer(r)
				time.Sleep(time.Minute)
				fx.mustRunLine("alter --client-id orders --set acks=all --yes")
				for range 4 {
					for _, topic := range topics {
						topic.setLacksReplicas(r.IntN(2) == 0)
					}
					for range 2 + r.IntN(15) {
						time.Sleep(time.Duration(20+r.IntN(120)) * time.Second)
						if mustFail, _ := fx.checkStatusAgainst(topics); mustFail {
							failures++
						}
					}
				}
				for _, topic := range topics {
					topic.setLacksReplicas(false)
				}
				time.Sleep(20 * time.Minute)
				_, mustSucceed := fx.checkStatusAgainst(topics)
				assert.True(fx, mustSucceed, "each topic has accepted a batch")
			})
		})
	}
	if testenv.Seeds(*rejectedSeeds) >= defaultRejectedSeeds {
		assert.Positive(t, failures, "no generated producer was rejected")
	}
}

func TestARejectedClientStillCountsAsRunningItsTrial(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --for 1h --force unknown-target --yes")
		r := producerReport("quiet", withAcksAll(""))
		r.Overrides[0].State, r.Overrides[0].Reason = pushconfig.Pending, control.RejectedReason+missingReplicas
		fx.produceReports(r)
		out := fx.blockedPlan("confirm")
		assert.Contains(fx, out, "brokers rejected a batch")
		assert.NotContains(fx, out, "no live client")
	})
}

func TestStatusAndDriftFailForANameThatMatchesNothing(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.mustRunLine("status")
		fx.mustRunLine("drift")
		fx.produceReports(newReport("gone", func(r *pushconfig.Report) { r.ClientID = "gone" }))
		against := " --against " + fx.writeTempFile(fx.mustRunLine("clients -o json"))
		time.Sleep(time.Hour)
		fx.produceReports(producerReport("one", nil))
		fx.mustRunLine("alter --user alice --client-id nightly --set acks=all" + unguarded)
		for _, line := range []string{
			"status --client-id orders", "status --client-id nightly", "drift --key acks", "drift --key acks --where nobody",
			"drift --client-id gone --key session.timeout.ms" + against,
		} {
			fx.mustRunLine(line)
		}
		for _, line := range []string{"status --client-id ordres", "status --user alcie -o json", "drift --user alcie", "drift --group x" + against} {
			fx.assertExit(line, exitFailed, "no reporting client matches.*kcfg clients")
		}
		for _, flags := range []string{"", " --from-defaults", against} {
			fx.assertExit("drift --key acks --key compresion.type"+flags, exitFailed, "did you mean compression.type")
			fx.assertExit("drift --key workers"+flags, exitFailed, "reports the key workers.*kcfg show")
		}
	})
}

func TestAWatchOfTheStatusWaitsUntilAClientCanPollAgain(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.mustRunLine("alter --user alice --set acks=all" + unguarded)
		var cause atomic.Value
		cause.Store(lacksReadACL)
		report := func() { fx.produceReports(keepingAcksAll("one", "alice", fmt.Sprint(cause.Load()))) }
		report()
		fx.repeat(report)
		fx.assertExit("status --watch", exitTimedOut, "cannot poll")
		time.AfterFunc(time.Minute, func() { cause.Store("") })
		fx.mustRunLine("status --watch")
	})
}

func TestStatusPassesDuringARollingRestartOfBrokers(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for id := range int32(3) {
			_, _, err := fx.kfake.AddNode(id+1, int(id)+1)
			require.NoError(fx, err)
		}
		fx.mustRunLine("setup --interval 10s")
		for range 5 {
			cl := fx.newLeaderAckProducer()
			fx.repeat(func() { cl.TryProduce(fx.Context(), &kgo.Record{Topic: "orders"}, nil) })
		}
		time.Sleep(time.Minute)
		fx.mustRunLine("alter --user alice --set acks=all -y --watch")
		for id := int32(1); id <= 3; id++ {
			require.NoError(fx, fx.kfake.MoveTopicPartition("_kcfg_dynamic_configs", 0, id))
			time.Sleep(20 * time.Second)
			require.NoError(fx, fx.kfake.RemoveNode(id))
			for range 20 {
				time.Sleep(time.Second)
				fx.assertExit("status", exitOK, "")
			}
			_, _, err := fx.kfake.AddNode(id, int(id))
			require.NoError(fx, err)
		}
	})
}

const lacksReadACL = "the user needs Read on topic _kcfg_dynamic_configs"

// keepingAcksAll returns the report of a producer that uses acks=all, but cannot poll.
func keepingAcksAll(instance, user, cause string) pushconfig.Report {
	r := producerReport(instance, withAcksAll(""))
	r.User, r.PollProblem = user, cause
	return r
}

func TestStatusFailsForLiveClientsThatUseAnOverrideButCannotPoll(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --force unknown-target -y")
		withoutOverride := keepingAcksAll("plain", "bob", lacksReadACL)
		withoutOverride.Overrides = nil
		fx.produceReports(keepingAcksAll("one", "alice", lacksReadACL), producerReport("healthy", withAcksAll("")), withoutOverride)
		const warning = "1 client with an override cannot poll.*" + lacksReadACL
		assert.Regexp(fx, warning, fx.assertExit("status", exitTimedOut, "fix the cause").out)
		assert.Regexp(fx, warning, fx.assertExit("status --watch --timeout 5s", exitTimedOut, "fix the cause").out)
		assert.NotContains(fx, fx.mustRunLine("status --user bob"), "cannot poll")
		for _, format := range []string{"json", "yaml"} {
			r := fx.run("status", "-o", format)
			assert.Equal(fx, exitTimedOut, r.code)
			assert.Regexp(fx, warning, r.err)
			assert.NotContains(fx, r.out, "cannot poll")
		}

		for i := range 7 {
			r := keepingAcksAll(fmt.Sprint(i), "alice", fmt.Sprint("two\nlines ", i))
			r.Host = fmt.Sprint("pod-", i) // on one host, they would look like a crash loop
			fx.produceReports(r)
		}
		r := fx.runLine("status -o json")
		assert.True(fx, json.Valid([]byte(r.out)))
		assert.Equal(fx, 7, strings.Count(r.err, "\n"), r.err)
		assert.Contains(fx, r.err, "3 other reasons")

		time.Sleep(3 * time.Minute)
		out := fx.assertExit("status", exitTimedOut, "its clients are silent").out
		assert.Contains(fx, out, "9 silent")
		assert.NotContains(fx, out, "cannot poll")
	})
}

// withUnreadReports runs fn while a silent broker leads the partition with the report of the client "hidden". Another
// client's acks=all is failing. The snapshot is from before the fault.
func withUnreadReports(t *testing.T, silence string, fn func(c *silentCluster, snapshot string)) {
	t.Helper()
	withSilentCluster(t, 0, leaderNode, func(c *silentCluster) {
		cl, err := kgo.NewClient(append(c.clientOpts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
		require.NoError(c, err)
		defer cl.Close()
		c.mustRunLine("alter --user alice --set acks=all --force refused-by-all --yes")
		c.mustRunLine("alter --user bob --set acks=all --force unknown-target --yes")
		for partition, r := range []pushconfig.Report{
			producerReport("hidden", func(r *pushconfig.Report) { r.User, r.ClientID = "bob", "hidden" }),
			producerReport("stopped", withAcksAll(missingReplicas)),
		} {
			r.IntervalMillis = 600_000
			value, err := json.Marshal(r)
			require.NoError(c, err)
			record := &kgo.Record{Topic: "_kcfg_clients", Partition: int32(partition), Key: []byte(r.Instance), Value: value}
			require.NoError(c, cl.ProduceSync(c.Context(), record).FirstErr())
		}
		snapshot := c.writeTempFile(c.mustRunLine("clients -o json"))
		require.NoError(c, c.kfake.MoveTopicPartition("_kcfg_clients", 0, otherNode))
		c.dialers.Store(c.addrs[otherNode], silences[silence])
		fn(c, snapshot)
	})
}

func TestStatusShowsWhatItHasReadBesideASilentBroker(t *testing.T) {
	for silence := range silences {
		withUnreadReports(t, silence, func(c *silentCluster, _ string) {
			for _, line := range []string{"status", "status --timeout 30s -o json", "status --watch", "status --watch --timeout 30s"} {
				start := time.Now()
				r := c.runLine(line)
				assert.Less(c, time.Since(start), 40*time.Second, "%s, %s", silence, line)
				assert.Equal(c, exitTimedOut, r.code, r.err)
				assert.Contains(c, r.out, missingReplicas, r.err)
				assert.NotContains(c, r.out, "no reporting client matches")
				assert.Contains(c, r.err, "some clients are missing")
				assert.NotContains(c, r.err, "cannot read the history")
			}
			c.dialers.Clear()
			assert.Equal(c, exitFailed, c.runLine("status").code, "a complete read shows the failure")
		})
	}
}

func TestStatusKeepsAPartialResultIfTheHistoryFailsToo(t *testing.T) {
	withUnreadReports(t, "mute", func(c *silentCluster, _ string) {
		time.AfterFunc(20*time.Second, func() { c.lead(otherNode, "_kcfg_dynamic_configs") })
		start := time.Now()
		r := c.runLine("status")
		assert.Less(c, time.Since(start), 40*time.Second)
		assert.Equal(c, exitTimedOut, r.code)
		assert.Contains(c, r.out, missingReplicas)
		assert.Regexp(c, "cannot read the history.*\nkcfg: some clients are missing", r.err)
	})
}

func TestCommandsDoNotTakeUnreadClientsForAbsent(t *testing.T) {
	withUnreadReports(t, "mute", func(c *silentCluster, snapshot string) {
		for _, test := range []struct {
			line, shows string
			code        int
		}{
			{"clients", "acks=all failing", exitFailed},
			{"show orders", "acks=all fails with", exitFailed},
			{"show hidden", "none of the clients that could be read", exitFailed},
			{"check -o junit", `errors="1"`, exitFailed},
			{"check hidden -o junit", `errors="1"`, exitFailed},
			{"drift --against " + snapshot, "0 applications changed", exitFailed},
			{"status --client-id hidden", "", exitTimedOut},
			{"describe --user bob", "supported.configs may be incomplete", exitOK},
		} {
			r := c.runLine(test.line)
			assert.Equal(c, test.code, r.code, test.line)
			assert.Contains(c, r.out+r.err, test.shows, test.line)
			assert.Equal(c, 1, strings.Count(r.err, "some clients are missing"), r.err)
			assert.NotRegexp(c, "cannot read the|No override is in effect|no reporting client", r.out+r.err, test.line)
		}
		c.lead(otherNode, "_kcfg_clients")
		r := c.runLine("check -o junit")
		assert.Equal(c, exitTimedOut, r.code, "no client was read")
		assert.Contains(c, r.out, `errors="1"`)
	})
}

// A tenth of the deadline is too short for a discovery that asks the silent broker first, as every third one does.
func TestAFollowerReadsTheOverridesBesideASilentBroker(t *testing.T) {
	withUnreadReports(t, "mute", func(c *silentCluster, _ string) {
		cl, err := kgo.NewClient(c.clientOpts...)
		require.NoError(c, err)
		defer cl.Close()
		require.NoError(c, cl.Ping(c.Context()))
		adm, err := admin.New(cl)
		require.NoError(c, err)
		follower := adm.Follow()
		defer follower.Close()
		read := func() (admin.Overrides, error) {
			ctx, cancel := context.WithTimeout(c.Context(), 8*time.Second)
			defer cancel()
			_, overrides, err := follower.Read(ctx)
			return overrides, err
		}
		for _, command := range []string{"suspend", "resume", "suspend", "resume"} {
			require.Equal(c, exitOK, c.run(command, "--yes").code)
			overrides, err := read()
			require.Error(c, err)
			assert.Len(c, overrides.All, 3)
			assert.Equal(c, command == "suspend", overrides.Header.Suspended)
		}
		c.lead(leaderNode, "_kcfg_clients")
		_, err = read()
		assert.NoError(c, err, "the next read finds the new leader")
	})
}
