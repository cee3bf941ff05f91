//go:build synctests

package cli

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/change"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/demo"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// planForAlice returns the plan for overrides of the user alice. Each override is written as key=value, or as
// key=value/previous.
func planForAlice(state *change.State, overrides ...string) *planView {
	var changed []dynconfig.Override
	for _, text := range overrides {
		key, value, _ := strings.Cut(text, "=")
		value, before, _ := strings.Cut(value, "/")
		o := dynconfig.Override{Entity: dynconfig.User("alice"), Key: key}
		if value != "" {
			o.Standing = &value
		}
		if before != "" {
			o.Before.Standing = &before
		}
		changed = append(changed, o)
	}
	return newPlanView(change.New(state, changed))
}

func stateWith(reports ...pushconfig.Report) *change.State {
	state := &change.State{Cluster: plan.Cluster{Now: time.Now()}}
	state.Header = dynconfig.Header{Name: "prod-eu", IntervalMillis: 300_000}
	for _, r := range reports {
		state.Clients = append(state.Clients, admin.ClientReport{Report: r, At: time.Now()})
	}
	return state
}

func TestPlanCountsClientsAndGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reports []pushconfig.Report
		for i := range 50 {
			reports = append(reports, newReport(fmt.Sprint(i), func(r *pushconfig.Report) {
				if i < 3 {
					r.Limits.MinSessionTimeoutMillis = 90_000
				}
				if i%10 == 0 {
					r.Group = fmt.Sprint("group-", i)
					r.Configs = append(r.Configs, configs("partition.assignment.strategy=cooperative-sticky")...)
				} else {
					r.Configs = append(r.Configs, configs("partition.assignment.strategy=range")...)
				}
			}))
		}
		fx := &fixture{T: t}
		var out bytes.Buffer
		printer := output.Printer{Out: &out, Format: output.Formats()[0]}
		require.NoError(t, printer.Print(nil, planForAlice(stateWith(reports...), "session.timeout.ms=60000/50000", "acks=1").table))
		fx.assertGolden("plan-groups", out.String())
	})
}

func TestPlanIsNotBlockedIfATrialClientAlreadyUsesTheValue(t *testing.T) {
	trial := dynconfig.Trial{Value: new("30000"), Percent: 1}
	for !trial.Covers("tried") {
		trial.Percent++
	}
	other := "other"
	for trial.Covers(other) {
		other += "-"
	}
	p := change.New(stateWith(
		newReport("1", func(r *pushconfig.Report) { r.Group = "tried" }),
		newReport("2", func(r *pushconfig.Report) {
			r.Group = other
			r.Limits.MinSessionTimeoutMillis = 90_000
		}),
	), []dynconfig.Override{{Entity: dynconfig.User("alice"), Key: "session.timeout.ms", Setting: dynconfig.Setting{Standing: trial.Value}, Before: dynconfig.Setting{Trial: &trial}}})
	require.Len(t, p.Clients, 1)
	assert.Equal(t, pushconfig.Refused, p.Clients[0].State)
	set, _, err := new(app).readRules("")
	require.NoError(t, err)
	p.Check(&p.State.Cluster, set)
	assert.NotContains(t, p.Findings.Blocking(nil), "refused-by-all")
}

func TestPlanWarnsOfAShorterSessionForAUserWithAQuota(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		plan := func(millis string) string {
			return fx.mustRun("alter", "--user", "alice", "--set", "session.timeout.ms="+millis, "--dry-run")
		}
		fx.mustRun("alter", "-y", "--user", "bob", "--set", "consumer_byte_rate=1000")
		for _, entity := range []string{"--user alice", "--entity-type users --entity-default", "--entity-type clients --entity-name orders"} {
			assert.NotContains(t, plan("30000"), "quota", entity)
			fx.mustRun(splitArgs("alter -y --set consumer_byte_rate=1000 " + entity)...)
			assert.Contains(t, plan("30000"), "user alice has a quota", entity)
			assert.NotContains(t, plan("60000"), "quota", entity)
			fx.mustRun(splitArgs("alter -y --delete consumer_byte_rate " + entity)...)
		}
	})
}

func TestSuspendProceedsWhileTheReportsHaveNoLeader(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.mustRun(splitArgs("alter --user alice --set heartbeat.interval.ms=2005 --yes")...)
		fx.kfake.ControlKey(kmsg.ListOffsets.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fx.kfake.KeepControl()
			requestedTopic := r.(*kmsg.ListOffsetsRequest).Topics[0]
			failed := make([]kmsg.ListOffsetsResponseTopicPartition, len(requestedTopic.Partitions))
			for i := range failed {
				failed[i].Partition = requestedTopic.Partitions[i].Partition
				failed[i].ErrorCode = kerr.LeaderNotAvailable.Code
			}
			topics := []kmsg.ListOffsetsResponseTopic{{Topic: requestedTopic.Topic, Partitions: failed}}
			return &kmsg.ListOffsetsResponse{Version: r.GetVersion(), Topics: topics}, nil, requestedTopic.Topic == "_kcfg_clients"
		})
		assert.NotEqual(t, exitOK, fx.run("suspend", "--yes", "--max-clients", "5").code)
		r := fx.run("suspend", "--yes")
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.err, "some clients are missing")
		assert.Equal(t, exitOK, fx.run("resume", "--yes").code)
	})
}

func TestAPlanNotesThatItDropsAFallbackInUse(t *testing.T) {
	const set = "alter --user alice --set session.timeout.ms="
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		for _, value := range []string{"120000", "900000", "600000 --dry-run"} {
			assert.NotContains(fx, fx.mustRunLine(set+value+" -y"), "fallback 120000")
		}
		refused := func(r *pushconfig.Report) {
			r.Limits.RefusedSessionMillis = append(r.Limits.RefusedSessionMillis, 900000)
		}
		fx.produceReports(newReport("one", refused), newReport("two", refused))
		for line, notes := range map[string]int{
			set + "600000":                    1,
			set + "9000000":                   1, // beyond the clients' limits
			set + "120000":                    0,
			set + "600000 --for 1h":           0,
			set + "600000 --client-id orders": 0,
			"alter --user alice --delete session.timeout.ms": 0,
			"undo LAST": 0,
		} {
			assert.Equal(fx, notes, strings.Count(fx.mustRunLine(line+" --dry-run"+unguarded), "fallback 120000"), line)
		}
	})
}

func TestAPlanPromisesNothingForAClientIDWithAHostName(t *testing.T) {
	const pod, note, promise = "depot-5d8b7c9f6-q7w2z", "contains the client's host name", "also applies to clients that start later"
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for _, client := range [][2]string{{"depot@" + pod, pod}, {"depot", pod}, {"db-writer", "db"}, {"web01-import", "web01"}, {"web01-import", "web02"}} {
			fx.produceReports(producerReport(client[0]+client[1], func(r *pushconfig.Report) { r.ClientID, r.Host = client[0], client[1] }))
		}
		for _, target := range []string{"--client-id depot", "--client-id db-writer", "--client-id web01-import", "--user alice"} {
			out := fx.mustRunLine("alter --set acks=all --dry-run " + target)
			assert.Contains(fx, out, promise, target)
			assert.NotContains(fx, out, note, target)
		}
		out := fx.mustRunLine("alter --set acks=all -y --client-id depot@" + pod)
		assert.Regexp(fx, note+".*stable client ID.*--user", out)
		assert.NotContains(fx, out, promise)
		assert.NotContains(fx, fx.mustRunLine("undo LAST --dry-run"), note, "no pod can miss a removal")
	})
}

func TestAGuardRefusesToSpreadAFailingValue(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("healthy", nil), producerReport("other", func(r *pushconfig.Report) { r.User = "bob" }))
		fx.mustRunLine("alter --user alice --set acks=all --for 1h -y")
		fx.outliveTrials(producerReport("other", func(r *pushconfig.Report) { r.User = "bob" }),
			producerReport("healthy", withAcksAll("")), producerReport("stopped", withAcksAll(missingReplicas)))
		for _, change := range []string{"confirm", "alter --user alice --set acks=all", "alter --user alice --set acks=all --for 2h"} {
			fx.assertRefused(change+" -y", exitFailed, guardBlocked)
			assert.Regexp(fx, "--force failing-value: acks=all for user alice is failing on 1 client with "+missingReplicas+".*"+recoveryPage, fx.blockedPlan(change))
		}
		for _, change := range []string{"--user bob --set acks=all", "--user alice --set compression.type=zstd", "--user alice --delete acks"} {
			assert.NotContains(fx, fx.runLine("alter --dry-run "+change).out, "failing", change)
		}

		time.Sleep(150 * time.Second) // the failing client is silent
		fx.produceReports(producerReport("healthy", withAcksAll("")))
		fx.assertRefused("confirm -y", exitFailed, "add --force silent-client\n")
	})
}

const guardBlocked = "a guard blocked the change"

func TestAGuardRefusesAPruneThatUnmasksAnError(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.reportWith("acks=1 enable.idempotence=false")
		fx.mustRunLine("alter --client-id orders --set acks=all -y")
		prune := "apply --prune --overwrite -y " + fx.writeTempFile(emptyFileOfAlice)
		fx.assertRefused(prune+"", exitFailed, guardBlocked)
		fx.assertRefused(prune+" --rules "+fx.writeTempFile("rules: [{name: own, require: linger.ms < 100}]"), exitFailed, "--force violation")
		assert.Contains(fx, fx.mustRunLine(prune+" --force violation"), "violate the rule durable-writes")
	})
}

func TestAGuardRefusesAFetchMinimumAboveThePartitionLimit(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.reportWith("fetch.min.bytes=200000 max.partition.fetch.bytes=400000 fetch.max.bytes=900000")
		const alter = "alter --user alice -y "
		for _, change := range []string{"fetch.min.bytes=400001", "max.partition.fetch.bytes=199999", "fetch.min.bytes=400001 --for 1h"} {
			fx.assertRefused(alter+"--set "+change, exitFailed, guardBlocked)
		}
		fx.mustRunLine(alter + "--set fetch.min.bytes=400000")
		assert.Contains(fx, fx.mustRunLine("alter --user alice -y -o json --set fetch.min.bytes=600000 --force stalled-fetch"), `"guard": "stalled-fetch"`)
		fx.mustRunLine(alter + "--set fetch.min.bytes=500000") // an improvement
		fx.mustRunLine(alter + "--delete fetch.min.bytes")
	})
}

func TestZstdToGzipIsBlockedUnlessZstdIsFailing(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		const alter = "alter --user alice -y --set compression.type="
		fx.reportWith("compression.type=none batch.size=1048576")
		fx.mustRunLine(alter + "zstd")
		fx.assertRefused(alter+"gzip", exitFailed, "--force weaker-compression")
		quiet := fx.run(splitArgs("alter --alter --entity-type users --entity-name alice --add-config compression.type=gzip")...)
		assert.Equal(fx, exitFailed, quiet.code)
		assert.Contains(fx, quiet.err, "gzip compresses less than zstd")

		fx.reportWith("compression.type=none batch.size=1048576", pushconfig.Override{
			Key: "compression.type", Entity: "user", Value: "zstd", InForce: "zstd", Own: "none", State: pushconfig.Applied, Problem: "UNKNOWN_SERVER_ERROR",
		})
		assert.Contains(fx, fx.mustRunLine(alter+"gzip"), "Warning: for 1 client, gzip compresses less than zstd")
	})
}

func TestARollbackToAWeakerCodecOnlyWarns(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.reportWith("compression.type=snappy")
		fx.mustRunLine("alter --user alice -y --set compression.type=lz4")
		for _, steps := range [][2]string{
			{"--user alice", "undo LAST"},
			{"--user alice --for 1h", "undo LAST"},
			{"--user alice --for 1h", "alter --user alice --set compression.type=lz4"},
		} {
			fx.mustRunLine("alter -y --set compression.type=zstd " + steps[0])
			assert.Contains(fx, fx.mustRunLine(steps[1]+" -y"), "Warning: for 1 client, lz4 compresses less than zstd", steps)
		}

		fx.mustRunLine("alter -y --set compression.type=zstd --client-id orders")
		fx.assertRefused("alter -y --client-id orders --delete compression.type", exitFailed, "add --force weaker-compression\n")
	})
}

func TestAGuardRefusesOnlyANewFetchMinimumOfZero(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		const alter = "alter --user alice --force unknown-target -y "
		for _, step := range []struct {
			args  string
			warns bool
		}{
			{"--set fetch.min.bytes=0 --percent 20", true},
			{"--set fetch.min.bytes=0 --percent 10", false},
			{"--set fetch.min.bytes=0 --percent 50", true},
			{"--set fetch.min.bytes=0", true},
			{"--set fetch.min.bytes=0 --set fetch.max.wait.ms=100", false},
			{"--set fetch.min.bytes=1", false},
			{"--set fetch.min.bytes=0", true},
		} {
			assert.Equal(fx, step.warns, fx.runLine(alter+step.args+" --dry-run").code == exitFailed, step.args)
			assert.Equal(fx, step.warns, strings.Contains(fx.mustRunLine(alter+step.args+" --force busy-fetch,untested-trial"), "busy loop; use fetch.min.bytes=1"), step.args)
		}
		fx.reportWith("fetch.min.bytes")
		fx.mustRunLine("apply -y " + fx.writeTempFile(fx.mustRunLine(exportOverrides)))
		fx.mustRunLine(alter + "--client-id orders --set fetch.min.bytes=20")
		fx.assertRefused(alter+"--client-id orders --delete fetch.min.bytes", exitFailed, guardBlocked)
	})
}

// withRepairedClient calls fn with a client that configures acks=1, and has overrides of acks and its session timeout.
func withRepairedClient(t *testing.T, fn func(fx *fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		report := newReport("one", func(r *pushconfig.Report) {
			r.Kind, r.Accepts = pushconfig.Producer|pushconfig.Consumer, dynconfig.Keys()
			r.Configs = configs("acks=1", "fetch.max.wait.ms=5000", "fetch.min.bytes", "heartbeat.interval.ms", "session.timeout.ms")
		})
		fx.produceReports(report)
		fx.repeat(func() { fx.produceReports(report) })
		fx.mustRun(splitArgs("alter --user alice --yes --set session.timeout.ms=50000")...)
		fx.mustRun(splitArgs("alter --user alice --yes --set session.timeout.ms=60000 --set acks=all")...)
		fn(fx)
	})
}

func TestAGuardRefusesAPruneThatMakesATemporaryViolationPermanent(t *testing.T) {
	withRepairedClient(t, func(fx *fixture) {
		fx.mustRun(splitArgs("alter --user alice --yes --delete acks --for 1h --force violation")...)
		fx.outliveTrials()
		prune := "apply --yes --prune --overwrite --force untested-trial " + fx.writeTempFile(emptyFileOfAlice)
		fx.assertRefused(prune+"", exitFailed, "add --force violation\n")
		assert.Regexp(fx, "Bypassed the guard violation: for 1 client, from 2000-01-01T01:.*durable-writes", fx.mustRunLine(prune+" --force violation"))
		assert.NotContains(fx, fx.mustRun("undo", "LAST", "--yes"), "durable-writes")
	})
}

func TestAPlanWithALaterHarmSaysThatNoClientIsAffectedNow(t *testing.T) {
	withRepairedClient(t, func(fx *fixture) {
		fx.mustRunLine("alter --user alice --yes --delete acks --for 1h --force violation")
		out := fx.blockedPlan("alter --user alice --delete acks --for 2h")
		assert.Regexp(fx, `(?s)No reporting client is affected now\.\n.*--force violation: for 1 client, from `, out)
	})
}

func TestQuietAlterPrintsRisksOnStandardError(t *testing.T) {
	for _, flags := range []string{"", " --output json", " --set session.timeout.ms=6000 --force late-heartbeat"} {
		withRepairedClient(t, func(fx *fixture) {
			for _, step := range []struct {
				change, want string
				code         int
			}{
				{"--delete acks --for 1h", "the values configured in the applications violate the rule durable-writes", exitFailed},
				{"--set fetch.min.bytes=2000 --for 1h", "fetch.max.wait.ms later, which is 5000 ms for 1 client", exitOK},
			} {
				r := fx.runLine("--alter --user alice " + step.change + flags)
				require.Equal(fx, step.code, r.code, r.err)
				assert.Equal(fx, 1, strings.Count(r.err, step.want), "%s%s: %s", step.change, flags, r.err)
			}
		})
	}
}

// withTwoCanaryUsers calls fn with overrides of acks=all for alice and bob. Bob's code has acks=1. A canary of 10% selects
// alice's client, and none below 90% selects bob's.
func withTwoCanaryUsers(t *testing.T, fn func(fx *fixture)) {
	t.Helper()
	producer := func(user, acks string, percent int, isSelected bool) pushconfig.Report {
		instance := user
		for (&dynconfig.Trial{Percent: percent}).Covers(instance) != isSelected {
			instance += "x"
		}
		return newReport(instance, func(r *pushconfig.Report) {
			r.User, r.Group, r.Kind, r.Accepts, r.Limits.MinAcks = user, "", pushconfig.Producer, dynconfig.Keys(), "1"
			r.Configs = configs("acks=" + acks)
		})
	}
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		reports := []pushconfig.Report{producer("alice", "all", 10, true), producer("bob", "1", 89, false)}
		fx.produceReports(reports...)
		fx.repeat(func() { fx.produceReports(reports...) })
		fx.mustRunLine("alter --all-users --yes --set acks=all")
		fn(fx)
	})
}

func TestAGuardRefusesACanaryIntoWhichAClientCanRestart(t *testing.T) {
	const warning = "violation: for 1 client, after a restart into a canary, acks=1 would violate the rule durable-writes"
	for _, target := range []string{"--all-users", "--all-users --client-id orders"} {
		withTwoCanaryUsers(t, func(fx *fixture) {
			removal := "alter --yes --delete acks --percent 30 " + target
			fx.assertRefused(removal+"", exitFailed, "to proceed anyway, add --force violation\nForce violation only if you accept")
			assert.Contains(fx, fx.mustRunLine(removal+" --max-clients 1 --force violation"), warning)
		})
	}
}

func TestOnlyAChangeThatExtendsACanaryWarnsOfARestart(t *testing.T) {
	withTwoCanaryUsers(t, func(fx *fixture) {
		const removal = "alter --all-users --yes --delete acks "
		fx.mustRunLine(removal + "--percent 30 --force violation")
		export := fx.mustRunLine("describe --entity-type overrides --output yaml")
		apply := func(percent string) string {
			return "apply --yes " + fx.writeTempFile(strings.ReplaceAll(export, "percent: 30", "percent: "+percent))
		}
		fx.mustRunLine(apply("30")) // an export must be applied before it is edited
		fx.outliveTrials()
		fx.assertRefused(apply("60"), exitFailed, "add --force violation\n")
		for _, step := range []struct {
			line  string
			warns bool
		}{
			{apply("30"), false},
			{apply("20"), false},
			{"undo LAST --yes", false},
			{removal + "--percent 60 --force violation", true},
			{removal + "--percent 30 --for 1h", false},
			{removal + "--percent 20 --for 2h --force violation", true},
			{"confirm --yes --user alice --force untested-trial,unknown-target", false},
			{"alter --all-users --yes --set acks=all", false},
		} {
			assert.Equal(fx, step.warns, strings.Contains(fx.mustRunLine(step.line), "restart into a canary"), step.line)
			fx.outliveTrials()
		}
	})
}

func TestAPlanThatEveryClientRefusesHasNoEffectiveTime(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.reportWith("session.timeout.ms heartbeat.interval.ms fetch.min.bytes")
		const refused = "alter --user alice --set session.timeout.ms=5000"
		out := fx.blockedPlan(refused)
		assert.Contains(fx, out, "--force refused-by-all")
		assert.NotRegexp(fx, "is effective|also applies", out)
		assert.Contains(fx, fx.blockedPlan(refused+" --set fetch.min.bytes=20"), "is effective")
	})
}

func TestAPlanWarnsIfTheOverridesTopicLacksReplicas(t *testing.T) {
	const topic = "_kcfg_dynamic_configs"
	for name, tt := range map[string]struct {
		inSync    []int32
		minInSync string // empty if it may not be read
		warns     bool
	}{
		"one of three":              {[]int32{0}, "2", true},
		"two of three":              {[]int32{0, 1}, "2", false},
		"lowered during the outage": {[]int32{0}, "1", false},
		"raised":                    {[]int32{0, 1}, "3", true},
		"one, setting denied":       {[]int32{0}, "", true},
		"two, setting denied":       {[]int32{0, 1}, "", false},
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.mustRunLine(alterHeartbeat + " --force unknown-target")
			if tt.minInSync == "" {
				fx.denyDescribeConfigs()
			} else {
				fx.mustRunLine("alter -y --topic " + topic + " --set min.insync.replicas=" + tt.minInSync)
			}
			fx.describeReplicas(0, map[string][]int32{topic: tt.inSync})
			warning := fmt.Sprintf("topic %s has %d of 3 replicas in sync and needs", topic, len(tt.inSync))
			for _, command := range []string{"undo LAST", "suspend", "undo LAST -o json", "alter --user alice --delete heartbeat.interval.ms"} {
				start := time.Now()
				assert.Equal(t, tt.warns, strings.Contains(fx.mustRunLine(command+" --dry-run"), warning), "%s: %s", name, command)
				assert.Less(t, time.Since(start), time.Second)
			}

			var down atomic.Bool
			down.Store(true)
			fx.failRequests(kmsg.InitProducerID, kerr.CoordinatorNotAvailable, &down)
			for _, command := range []string{"suspend --yes", "undo LAST --yes -o json"} { // these write before they print a plan
				assert.Equal(t, tt.warns, strings.HasPrefix(fx.runLine(command).err, "kcfg: "+warning), "%s: %s", name, command)
			}
		})
	}
}

const planSessionTimeout = "alter --user alice --set session.timeout.ms=60000 --dry-run"

func TestPlanSaysHowManyRebalancingGroupsItOmits(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		planWithGroups := func(n int) string {
			var reports []pushconfig.Report
			for i := range n {
				reports = append(reports, newReport(fmt.Sprint(i), func(r *pushconfig.Report) { r.Group = fmt.Sprint("group-", i) }))
			}
			fx.produceReports(reports...)
			out := fx.mustRun(splitArgs(planSessionTimeout)...)
			assert.Equal(fx, 20, strings.Count(out, "rebalances once"))
			return out
		}
		assert.NotContains(fx, planWithGroups(20), "that will also rebalance")
		assert.Contains(fx, planWithGroups(21), "Not shown: 1 group that will also rebalance.")
		assert.Contains(fx, planWithGroups(23), "Not shown: 3 groups that will also rebalance.")
	})
}

func TestPlanMentionsMembersWithoutAReport(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		assert.NotContains(fx, fx.mustRun(splitArgs(planSessionTimeout)...), "without a report")

		member, err := kgo.NewClient(append(fx.clientOpts, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics(demo.Topics()[0]))...)
		require.NoError(fx, err)
		defer member.Close()
		time.Sleep(10 * time.Second)
		assert.Contains(fx, fx.mustRun(splitArgs(planSessionTimeout)...), "The change may also affect 1 member without a report in the same groups.")
	})
}

const defaultGuardSeeds = 16

var (
	guardSeeds     = flag.Uint64("guards.seeds", defaultGuardSeeds, "the `number` of generated fleets with poll problems")
	guardSeedsFrom = flag.Uint64("guards.from", 1, "the first `seed` of -guards.seeds")
)

// generator creates clients of the user alice, and commands that change them.
type generator struct {
	*rand.Rand
	settings []string // few, so that most commands change an override that is stored; the first is the safest
}

func newGenerator(seed uint64) generator {
	settings := [][]string{
		{"acks=all", "acks=1"},
		{"compression.type=zstd", "compression.type=lz4", "compression.type=gzip"},
		{"acks=all", "acks=1", "acks=0", "fetch.min.bytes=2000000"},
		{"session.timeout.ms=60000", "session.timeout.ms=7000", "heartbeat.interval.ms=2000"},
	}
	return generator{rand.New(rand.NewPCG(seed, 0)), settings[seed%uint64(len(settings))]}
}

func (g generator) oneOf(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g generator) report(instance int) pushconfig.Report {
	return newReport(fmt.Sprint(instance), func(r *pushconfig.Report) {
		r.ClientID = g.oneOf("orders", "billing")
		r.Group, r.Kind, r.Accepts = r.ClientID, pushconfig.Producer|pushconfig.Consumer, dynconfig.AllKeys()
		r.Limits.MinAcks = g.oneOf("0", "1")
		r.Configs = configs("client.id="+r.ClientID, "enable.idempotence=false", "acks="+g.oneOf("1", "all"),
			"compression.type="+g.oneOf("none", "lz4", "zstd"), "fetch.min.bytes", "max.partition.fetch.bytes=1048576",
			"heartbeat.interval.ms", "session.timeout.ms="+g.oneOf("10000", "45000"))
	})
}

// alter returns a command that sets or deletes an override.
func (g generator) alter() string {
	setting := g.oneOf(g.settings...)
	key, _, _ := strings.Cut(setting, "=")
	return "alter --user alice " + g.oneOf("", "", "--client-id orders ", "--client-id billing ") +
		g.oneOf("--set "+setting, "--set "+setting, "--set "+setting+" --for 1h", "--set "+setting+" --percent 60", "--delete "+key)
}

// command returns a dry run of any change. emptyFile is an overrides file without overrides.
func (g generator) command(emptyFile string) string {
	line := g.oneOf(g.alter(), g.alter(), g.alter(), g.oneOf("confirm", "apply --prune --overwrite "+emptyFile, "undo LAST", "suspend"))
	return line + g.oneOf("", "", " --max-clients "+g.oneOf("0", "1", "3")) + " --dry-run --yes"
}

// store makes some changes, and returns the overrides before the first change and after each one.
func (g generator) store(fx *fixture) (versions [][]dynconfig.Override) {
	cl, err := kgo.NewClient(fx.clientOpts...)
	require.NoError(fx, err)
	defer cl.Close()
	adm, err := admin.New(cl)
	require.NoError(fx, err)
	versions = append(versions, nil)
	for _, line := range []string{"alter --user alice --set " + g.settings[0], g.alter(), g.alter()} {
		fx.runLine(line + " --yes --force " + strings.Join(plan.Guards(), ",")) // a canary may select no client
		stored, err := adm.Overrides(fx.Context())
		require.NoError(fx, err)
		versions = append(versions, stored.All)
	}
	return versions
}

// checkPollProblems runs commands against a fleet in which every client has polled. It repeats those that are refused
// after some clients have lost their polls, and report the overrides of an earlier poll or none. It returns the errors.
func (g generator) checkPollProblems(fx *fixture) (refusals []string) {
	fx.mustRun("setup")
	emptyFile := fx.writeTempFile(fx.mustRunLine(exportOverrides))
	var reports []pushconfig.Report
	for i := range 1 + g.IntN(5) {
		reports = append(reports, g.report(i))
	}
	fx.produceReports(reports...)
	versions := g.store(fx)
	for i := range reports {
		reports[i].Overrides = dynconfig.Decide(&reports[i], versions[len(versions)-1], time.Now()).States
	}
	fx.produceReports(reports...)
	var refused []string
	for range 20 {
		line := g.command(emptyFile)
		// The guard against an untested trial follows the reported values, and an earlier poll may have had the trial.
		if r := fx.runLine(line); r.code != exitOK && !strings.Contains(r.out, "the value is untested") {
			refused = append(refused, line)
			refusals = append(refusals, r.err)
		}
	}

	for _, i := range g.Perm(len(reports))[g.IntN(2)*g.IntN(len(reports)):] {
		reports[i].PollProblem = "the request timed out"
		reports[i].Overrides = dynconfig.Decide(&reports[i], versions[g.IntN(2)*g.IntN(len(versions))], time.Now()).States
	}
	fx.produceReports(reports...)
	for _, line := range refused {
		r := fx.runLine(line)
		assert.NotEqual(fx, exitOK, r.code, "kcfg %s\n%s", line, r.out)
	}
	return refusals
}

func TestAPollProblemNeverTurnsARefusedChangeIntoAnAcceptedOne(t *testing.T) {
	testenv.Parallel(t)
	var refusals []string
	for seed := *guardSeedsFrom; seed < *guardSeedsFrom+testenv.Seeds(*guardSeeds); seed++ {
		withCluster(t, func(fx *fixture) {
			fx.Logf("-guards.from=%d -guards.seeds=1", seed)
			refusals = append(refusals, newGenerator(seed).checkPollProblems(fx)...)
		})
	}
	if testenv.Seeds(*guardSeeds) >= defaultGuardSeeds {
		for _, cause := range []string{"violation", "weaker-compression", "late-heartbeat", "unlisted-user", "but --max-clients is"} {
			assert.Contains(t, strings.Join(refusals, ""), cause, "no generated command was refused with %q", cause)
		}
	}
}

// paste returns the arguments that bash passes to the program of a suggested command.
func paste(t *testing.T, command string) []string {
	t.Helper()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("needs bash to interpret the quoting")
	}
	_, args, _ := strings.Cut(command, " ")
	out, err := exec.CommandContext(t.Context(), "bash", "-c", `printf '%s\0' `+args).Output()
	require.NoError(t, err)
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}

func TestTheSuggestedCommandEndsTheTrialOfAnyName(t *testing.T) {
	for _, name := range []string{"orders\n", "orders\u00a0api", "orders  api", "--yes", "it's $HOME", strings.Repeat("\u3000", 500)} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			trial := []string{"alter", "--user=" + name, "--client-id=" + name, "--for", "1h", "--yes", "--force", "unknown-target", "--set"}
			fx.mustRun(append(trial, "fetch.min.bytes=5")...)
			command := regexp.MustCompile(`kcfg alter .*`).FindString(fx.run(append(trial, "fetch.min.bytes=6")...).err)
			require.Contains(fx, fx.mustRun("describe", "--entity-type", "overrides"), "fetch.min.bytes")
			fx.mustRun(append(paste(fx.T, command), "--yes")...)
			assert.NotContains(fx, fx.mustRun("describe", "--entity-type", "overrides"), "fetch.min.bytes", command)
		})
	}
}
