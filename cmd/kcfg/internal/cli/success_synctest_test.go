//go:build synctests

package cli

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// assertExit runs a command, and checks its exit status and a pattern in its standard error.
func (fx *fixture) assertExit(line string, code int, pattern string) runResult {
	fx.Helper()
	r := fx.runLine(line)
	assert.Equal(fx, code, r.code, "%s\n%s%s", line, r.out, r.err)
	assert.Regexp(fx, pattern, r.err, line)
	return r
}

// startQuietProducer starts a producer of alice that sends one record.
func (fx *fixture) startQuietProducer() {
	require.NoError(fx, fx.newLeaderAckProducer().ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	time.Sleep(time.Minute)
}

func TestAWatchNeedsAnAppliedClientOnlyForANewValue(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const alter, untested = "alter --user alice -y --watch --force violation ", "no client has applied it.*kcfg status"
		fx.mustRunLine("setup --interval 1m")
		fx.startQuietProducer()
		fx.assertExit(alter+"--set acks=all --for 1h", exitTimedOut, untested)
		fx.mustRunLine(alter + "--set acks=all --for 2h")
		fx.outliveTrials()
		fx.assertExit("confirm -y --watch --force untested-trial", exitTimedOut, untested)
		for _, line := range []string{alter + "--set acks=all", "status --watch", "suspend -y --watch"} {
			fx.mustRunLine(line)
		}
		fx.assertExit("resume -y --watch", exitTimedOut, untested)
		fx.mustRunLine(alter + "--delete acks")
		assert.Contains(fx, fx.mustRunLine("undo LAST -y --watch"), "1 idle")

		fx.mustRunLine(alter + "--delete acks")
		busy := fx.newLeaderAckProducer()
		fx.repeat(func() { busy.TryProduce(fx.Context(), &kgo.Record{Topic: "orders"}, nil) })
		time.Sleep(time.Minute)
		assert.Contains(fx, fx.mustRunLine(alter+"--set acks=all"), "applied by 1 of 2 clients; 1 idle")
	})
}

func TestAWatchDoesNotCreditACanaryWithTheClientsOutsideIt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.startProducerIn(8, "alice")
		require.NoError(fx, fx.newClientIn(0, "alice").ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		time.Sleep(time.Minute)
		fx.mustRunLine("alter --user alice --set acks=1 -y")
		r := fx.assertExit("alter --user alice --set acks=all --percent 30 -y --watch", exitTimedOut, "no client has applied it")
		assert.Contains(fx, r.out, "applied by 0 of 1 client; 1 idle")
	})
}

func TestAWatchFailsOnlyIfAClientOfTheValueFallsSilent(t *testing.T) {
	other := func(fx *fixture) { fx.produceReports(producerReport("other", nil)) }
	for name, tt := range map[string]struct {
		before func(*fixture)
		want   int
	}{
		"a producer is killed": {other, exitTimedOut},
		"it was already silent": {func(fx *fixture) {
			other(fx)
			time.Sleep(150 * time.Second)
		}, exitOK},
		"a consumer is killed": {func(fx *fixture) { fx.produceReports(newReport("consumer", nil)) }, exitOK},
		"a pod is replaced": {func(fx *fixture) {
			old := fx.newLeaderAckProducer()
			require.NoError(fx, old.Refresh(fx.Context()))
			time.AfterFunc(30*time.Second, old.Close)
		}, exitOK},
		"it reports again": {func(fx *fixture) {
			other(fx)
			time.AfterFunc(290*time.Second, func() { fx.produceReports(producerReport("other", withAcksAll(""))) })
		}, exitOK},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup --interval 1m")
				tt.before(fx)
				// This client keeps the watch running until the other reports have expired.
				appliesAt := time.Now().Add(5 * time.Minute)
				report := func() {
					if time.Now().Before(appliesAt) {
						fx.produceReports(producerReport("slow", nil))
					} else {
						fx.produceReports(producerReport("slow", withAcksAll("")))
					}
				}
				report()
				fx.repeat(report)
				r := fx.assertExit("alter --user alice --set acks=all -y --watch --timeout 10m", tt.want, "")
				if tt.want != exitOK {
					assert.Regexp(fx, "1 client fell silent.*instance other.*kcfg undo", r.err)
				}
			})
		})
	}
}

func TestAWatchPassesOnlyRollbacksDuringASuspension(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const set = "alter --user alice --set acks=all --set compression.type=zstd -y --watch"
		fx.mustRunLine("setup")
		fx.produceReports(producerReport("one", nil))
		fx.mustRunLine("suspend -y --watch")
		for range 2 {
			fx.assertExit(set, exitTimedOut, "overrides are suspended.*kcfg resume")
		}
		for _, line := range []string{
			"apply --prune -y " + fx.writeTempFile(acksAllFile), "undo LAST -y", "suspend -y", "status",
			"alter --user alice --delete acks -y", "alter --user alice --delete acks -y",
		} {
			fx.mustRunLine(line + " --watch")
		}
	})
}

func TestAWatchOfAFileJudgesTheEntriesThatWereAlreadySet(t *testing.T) {
	codec := func(state pushconfig.State, problem string) []pushconfig.Override {
		o := pushconfig.Override{Key: dynconfig.CompressionType, Entity: "user", Value: "zstd", State: state, InForce: "snappy", Own: "snappy", Problem: problem}
		if state == pushconfig.Applied {
			o.InForce = o.Value
		}
		return []pushconfig.Override{o}
	}
	for name, tt := range map[string]struct {
		reported []pushconfig.Override
		isAbsent bool
		want     int
	}{
		"failing": {codec(pushconfig.Applied, "UNSUPPORTED_COMPRESSION_TYPE"), false, exitFailed},
		"refused": {codec(pushconfig.Refused, ""), false, exitFailed},
		"pending": {nil, false, exitTimedOut},
		"idle":    {codec(pushconfig.Pending, ""), false, exitOK},
		"absent":  {nil, true, exitOK},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup --interval 1m")
				fx.mustRunLine("alter --user bob --set compression.type=zstd" + unguarded)
				since := time.Now()
				time.Sleep(10 * time.Minute)
				fx.produceReports(producerReport("one", withAcksAll("")))
				if !tt.isAbsent {
					fx.produceReports(producerReport("two", func(r *pushconfig.Report) { r.User, r.Since, r.Overrides = "bob", since, tt.reported }))
				}
				file := fx.writeTempFile(acksAllFile + "- {user: bob, key: compression.type, value: zstd}\n")
				for range 2 { // the job is repeated
					fx.assertExit("apply -y --watch --timeout 20s "+file, tt.want, "")
				}
			})
		})
	}
}

func TestARemovalThatRemovesNothingFailsIfItMissesItsTarget(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.produceReports(producerReport("one", nil))
		fx.mustRunLine("alter --client-id orders --set acks=all -y")
		fx.mustRunLine("alter --user alice --set compression.type=zstd -y")
		const wrongLevel = "--delete acks removes nothing.*user alice, client-id orders; .*add its --client-id"
		for _, flags := range []string{"--user alice -y", "--user alice --alter", "--user alice -y -o json", "--all-users -y", "--all-users -y --percent 99", "--user alice -y --for 1h"} {
			fx.assertRefused("alter --delete acks "+flags, exitFailed, "--delete acks removes nothing")
		}
		fx.assertRefused("alter --client-id orders --delete compression.type -y", exitFailed, "--user without --client-id")
		fx.assertRefused("alter --user alcie --delete acks -y", exitFailed, "did you mean user alice?")
		fx.assertRefused("alter --user alice --client-id ordres --delete acks --for 1h -y", exitFailed, "--force unknown-target")
		fx.mustRunLine("alter --user alcie --delete acks -y --force unknown-target")
		fx.mustRunLine("alter --user alice --delete fetch.min.bytes -y")
		fx.mustRunLine("alter --client-id orders --delete compression.type --for 1h -y --dry-run")

		fx.mustRunLine("suspend -y")
		fx.assertExit("alter --user alice --delete acks --delete compression.type -y --watch", exitFailed, wrongLevel)
		assert.Equal(fx, []string{"acks=all"}, fx.storedValues(), "the rest of a rollback is stored")

		time.Sleep(time.Hour) // the application has stopped
		for range 2 {
			fx.mustRunLine("alter --user alice --client-id orders --delete acks -y")
		}
		assert.Empty(fx, fx.storedValues())
	})
}

func TestApplyNamesTheOwnedOverridesThatItKeeps(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.produceReports(producerReport("one", nil))
		fx.mustRunLine("alter --user alice --set fetch.min.bytes=2" + unguarded + " --force refused-by-all")
		fx.mustRunLine("alter --user bob --set acks=all" + unguarded)
		apply := "apply -y " + fx.writeTempFile("users: [alice]\n"+acksAllFile)
		for _, line := range []string{apply, apply, apply + " -o json"} {
			out := fx.mustRunLine(line)
			assert.Regexp(fx, "fetch.min.bytes for user alice stays.*--prune removes it", out)
			assert.NotContains(fx, out, "bob")
		}
		assert.NotContains(fx, fx.mustRunLine(apply+" --prune"), "stays")

		many := acksAllFile
		for i := range 21 {
			many += fmt.Sprintf("- {user: alice, clientId: job%d, key: acks, value: all}\n", i)
		}
		fx.mustRunLine("apply " + fx.writeTempFile(many) + unguarded)
		assert.Contains(fx, fx.mustRunLine(apply), "1 other override;")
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

func TestReadsFailOnlyWhileATransactionHidesAChange(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		reads := []string{exportOverrides, "status", "status --watch", "history"}
		fx.mustRunLine("setup")
		fx.produceReports(producerReport("one", withAcksAll("")))
		fx.mustRunLine("alter --user alice --set acks=all -y")
		abort := fx.openTransaction("other", 1)
		for _, line := range reads {
			fx.mustRunLine(line)
		}
		fx.assertExit("alter --user bob --set acks=all"+unguarded, exitTimedOut, "the change is stored")
		for _, line := range reads {
			r := fx.assertExit(line, exitTimedOut, "hides a stored change.*run the command again")
			if line == exportOverrides {
				assert.Empty(fx, r.out, "the output must not look like a backup")
			} else {
				assert.Contains(fx, r.out, "alice", line)
			}
		}
		abort()
		for _, line := range reads {
			assert.Contains(fx, fx.mustRunLine(line), "bob", line)
		}
	})
}
