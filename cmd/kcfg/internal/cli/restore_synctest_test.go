//go:build synctests

package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	emptyBackup      = "version: 1\ncluster: kfake\noverrides: []\n"
	emptyFileOfAlice = "version: 1\ncluster: kfake\nusers: [alice]\noverrides: []\n"
)

func TestRestoreKeepsOverridesEffectiveEvenIfItFails(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "10s")
		fx.mustRun(splitArgs("alter --user bob --set acks=all --force unknown-target -y")...)
		cl, err := client.New(append(fx.clientOpts, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())), client.Principal("bob"))
		require.NoError(fx, err)
		defer cl.Close()
		acksAfterAMinute := func() string {
			for range 6 {
				require.NoError(fx, cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
				time.Sleep(10 * time.Second)
			}
			o, _ := cl.Status().Override("acks")
			return o.InForce
		}
		require.Equal(fx, "all", acksAfterAMinute())
		file := fx.writeTempFile(fx.backup())
		fx.dropTopic("_kcfg_dynamic_configs")
		assert.Equal(fx, "all", acksAfterAMinute())
		assert.Contains(fx, fx.run("restore", fx.writeTempFile(emptyBackup), "-y", "--force", "lost-overrides", "--max-clients", "0").err, "affects 1 client")

		fx.kfake.ControlKey(kmsg.EndTxn.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			return &kmsg.EndTxnResponse{Version: r.GetVersion(), ErrorCode: kerr.TransactionalIDAuthorizationFailed.Code}, nil, true
		})
		assert.Equal(fx, exitNotAuthorized, fx.run("restore", file, "-y").code)
		assert.Equal(fx, "all", acksAfterAMinute())

		fx.mustRun("restore", file, "-y", "--max-clients", "0", "--watch")
		assert.Equal(fx, "all", acksAfterAMinute())
		fx.mustRun("suspend", "-y")
		assert.NotEqual(fx, "all", acksAfterAMinute(), "the client follows the new topic")
	})
}

func TestRestoredClusterExportsTheSameFile(t *testing.T) {
	for _, lastCommand := range []string{"resume -y", "suspend -y --reason overload"} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup", "--name", "prod-eu", "--interval", "10s")
			for _, change := range []string{"acks=1", "acks=all --reason INC-1", "acks=1 --for 2h --reason test", "fetch.min.bytes=2"} {
				fx.mustRun(splitArgs("alter --user carol --force unknown-target -y --set " + change)...)
			}
			fx.mustRun(splitArgs(lastCommand)...)
			exported := fx.backup()
			file := fx.writeTempFile(exported)
			assert.Contains(fx, fx.run("restore", file, "-y").err, "already has overrides")
			time.Sleep(time.Hour)
			fx.dropTopic("_kcfg_dynamic_configs")

			fx.mustRun("restore", file, "--dry-run", "-y")
			assert.Contains(fx, fx.run("restore", file, "-y", "--topics-prefix", "x.").err, "prefix")
			assert.Contains(fx, fx.run("restore", fx.writeTempFile(strings.Replace(exported, "kfake", "other", 1)), "-y").err, `from cluster "other"`)
			assert.Regexp(fx, "not found.*kcfg restore", fx.run("status").err)

			require.Equal(fx, exitOK, fx.runAs("alice@host", "restore", file, "-y", "--reason", "lost").code)
			assert.Equal(fx, exported, fx.backup())
			fx.mustRun("resume", "-y")
			assert.Contains(fx, fx.runAs("alice@host", "undo", "--user", "carol", "-y").err, "was a restore")
			fx.mustRun("undo", "0", "-y")
			assert.NotContains(fx, fx.backup(), "carol")

			time.Sleep(2 * time.Hour)
			fx.mustRun("restore", file, "-y")
			assert.Contains(fx, fx.backup(), "carol")
			assert.NotContains(fx, fx.backup(), "until")
		})
	}
}

func TestRestoreUsesFlagsForFieldsThatAnOlderFileLacks(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		file := fx.writeTempFile(emptyBackup)
		assert.Contains(fx, fx.run("restore", file, "--dry-run").err, "--interval")
		assert.Equal(fx, exitUsage, fx.run("restore", file, "--interval", "1ms").code)
		r := fx.run("restore", file, "-y", "--name", "prod-eu", "--interval", "7s", "--suspended")
		require.Equal(fx, exitOK, r.code, r.err)
		assert.Regexp(fx, `(?s)prod-eu.*7s.*suspension`, fx.backup())
	})
}

func TestIdleMemberStaysIdleThroughTopicLossAndRestore(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "10s")
		for range 4 { // the topic has three partitions, so one member is idle
			opts := []kgo.Opt{kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders")}
			cl, err := client.New(append(opts, fx.clientOpts...), client.Principal("alice"))
			require.NoError(fx, err)
			fx.Cleanup(cl.Close)
		}
		time.Sleep(time.Minute)
		fx.mustRun(splitArgs("alter --user alice --set fetch.max.wait.ms=800 --for 1h -y --watch")...)
		file := fx.writeTempFile(fx.backup())
		fx.dropTopic("_kcfg_dynamic_configs")
		time.Sleep(time.Minute)
		assert.Contains(fx, fx.run("clients", "--where", "'idle' in overrides").out, "1 client.")
		fx.mustRun("restore", file, "-y", "--max-clients", "0")
		for range 4 {
			out := fx.run("status").out // it fails until the clients can poll again
			assert.Contains(fx, out, "applied by 3 of 4 clients; 1 idle")
			time.Sleep(7 * time.Second)
		}
		fx.mustRun("status")
	})
}

func TestSetupStopsWhileClientsUseTheOverridesOfALostTopic(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const topic = "_kcfg_dynamic_configs"
		inUse := pushconfig.Override{Key: "acks", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1"}
		assertStops := func() {
			r := fx.run("setup")
			assert.Equal(fx, exitFailed, r.code)
			assert.Regexp(fx, "kcfg restore FILE.*--force lost-overrides", r.err)
			assert.Contains(fx, fx.run("status").err, "not set up")
		}
		fx.mustRun("setup")
		fx.reportWith("acks=1", inUse)
		fx.mustRun("setup")

		fx.dropTopic(topic)
		assertStops()
		fx.mustRun("setup", "--reports-only")
		require.NoError(fx, fx.kfake.CreateTopic(topic, 1, nil))
		assertStops()
		assert.Equal(fx, exitUsage, fx.run("setup", "--force", "lost").code)
		fx.mustRun("setup", "--force", "lost-overrides")

		fx.dropTopic(topic)
		time.Sleep(150 * time.Second) // the client is silent, as a killed job is
		fx.assertPrints(exitFailed, "setup", "the next run of orders")
	})
}

// The web UI advises that command once the new topic has other overrides.
func TestApplyBringsBackLostOverridesAndKeepsThoseSetSince(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --set compression.type=lz4 --yes --force unknown-target")
		export := fx.writeTempFile(fx.backup())
		fx.dropTopic("_kcfg_dynamic_configs")
		fx.mustRun("setup")
		fx.mustRunLine("alter --user bob --set compression.type=zstd --yes --force unknown-target")

		fx.mustRunLine("apply " + export + " --yes --force unknown-target")
		assert.ElementsMatch(fx, []string{"acks=all", "compression.type=lz4", "compression.type=zstd"}, fx.storedValues())
	})
}

func TestRestoreAcceptsSeveralFilesAndDocuments(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		document := func(user string) string {
			return "---\nversion: 1\ncluster: kfake\noverrides: [{user: " + user + ", key: acks, value: all}]\n"
		}
		first := fx.writeTempFile(document("ann") + "users: [ann]\n" + document("ben"))
		second := fx.writeTempFile(document("cy") + "interval: 7s\n")
		assert.Contains(fx, fx.run("restore", first, first, "-y").err, "listed twice")
		r := fx.run("restore", first, second, "-y")
		require.Equal(fx, exitOK, r.code, r.err)
		assert.NotContains(fx, r.err, "is limited to")
		assert.Regexp(fx, `(?s)7s.*ann.*ben.*cy`, fx.backup())

		fx.mustRun("setup")
		fx.mustRun("undo", "0", "-y")
		assert.Contains(fx, fx.mustRun("history"), "undoes 0")
		assert.Regexp(fx, `"undone": false,\s+"undoes": 0`, fx.mustRun("history", "-o", "json"))
	})
}

func TestAHeaderThatClientsWouldSkipIsRefused(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		long := strings.Repeat("x", dynconfig.MaxRecord)
		assert.Contains(fx, fx.run("setup", "--name", long).err, "larger than")
		assert.Contains(fx, fx.run("clients").err, "not found", "no topic was created")
		assert.Contains(fx, fx.run("restore", fx.writeTempFile(emptyBackup), "--dry-run", "--name", long).err, "larger than")
		fx.mustRun("setup")
		fx.assertRefused("suspend -y --reason "+long, exitFailed, "larger than")
		fx.mustRun("suspend", "-y")
		fx.assertRefused("resume -y --reason "+long, exitFailed, "larger than")
	})
}

func TestErrorsForACopiedTopicLeadToSetupWhichKeepsTheOverrides(t *testing.T) {
	const advice = `run "kcfg setup", which keeps the copied overrides and their history;`
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "10s")
		fx.mustRun(splitArgs("alter --user alice --set acks=all --force unknown-target -y")...)
		export := fx.writeTempFile(fx.backup())
		fx.mustRun(splitArgs("alter --user bob --set fetch.min.bytes=2 --force unknown-target -y")...)
		assert.Contains(fx, fx.run("restore", "-y", export).err, `already has overrides; run "kcfg apply --overwrite"`)

		fx.recreateOverridesTopic(1, 3)
		for _, line := range []string{"restore -y " + export, "restore --dry-run " + export, "apply -y " + export, "status"} {
			r := fx.runLine(line)
			assert.Equal(fx, exitFailed, r.code, line)
			assert.Contains(fx, r.err, advice, line)
			assert.NotContains(fx, r.err, "kcfg apply", line)
		}
		// A client reads only its own overrides, so one that finds none cannot tell whether the copy has any.
		var clients []*client.Client
		for user, want := range map[string]string{"alice": advice, "carol": `run "kcfg status" first`} {
			cl, err := client.New(append(fx.clientOpts, kgo.DisableIdempotentWrite()), client.Principal(user))
			require.NoError(fx, err)
			fx.Cleanup(cl.Close)
			require.ErrorContains(fx, cl.Refresh(fx.Context()), want)
			clients = append(clients, cl)
		}

		fx.mustRun("setup")
		for _, text := range []string{fx.backup(), fx.mustRun("history")} {
			assert.Contains(fx, text, "acks")
			assert.Contains(fx, text, "fetch.min.bytes", "the export lacks this change")
		}
		for _, cl := range clients {
			require.NoError(fx, cl.Refresh(fx.Context()))
		}
	})
}

func TestErrorsForAnIncompleteCopyDoNotPromiseThatSetupKeepsEverything(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRun(splitArgs("alter --user alice --set acks=all --force unknown-target -y")...)
		export := fx.writeTempFile(fx.backup())

		fx.recreateOverridesTopic(3, 2)
		assert.Contains(fx, fx.run("status").err, "but only those in partition 0")

		fx.recreateOverridesTopic(1, 1) // only the header
		assert.Contains(fx, fx.run("status").err, `run "kcfg restore FILE" to recover lost overrides, or run "kcfg setup" to start without any`)
		fx.produceReports(newReport("a", func(r *pushconfig.Report) {
			r.Overrides = []pushconfig.Override{{Key: "acks", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1"}}
		}))
		assert.Contains(fx, fx.run("setup").err, "--force lost-overrides")
		require.Equal(fx, exitOK, fx.run("restore", "-y", export).code)
		assert.Contains(fx, fx.backup(), "acks")
	})
}

func TestOnlyPermanentValuesAndRunningTrialsCountAsCopied(t *testing.T) {
	const (
		set    = "alter --user bob --force unknown-target --set fetch.min.bytes=2"
		remove = "alter --user bob --force unknown-target --delete fetch.min.bytes"
	)
	for name, tt := range map[string]struct {
		changes []string
		copied  bool
	}{
		"removed":               {[]string{set, remove}, false},
		"removed and suspended": {[]string{set, remove, "suspend"}, false},
		"ended trial":           {[]string{set + " --for 30m"}, false},
		"set again":             {[]string{set, remove, set}, true},
		"suspended":             {[]string{set, "suspend"}, true},
		"running trial":         {[]string{set + " --for 2h"}, true},
		"suspended canary":      {[]string{set + " --percent 10", "suspend"}, true},
		"value under a trial":   {[]string{set, remove + " --for 30m"}, true},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRun("setup")
				for _, change := range tt.changes {
					require.Equal(fx, exitOK, fx.runLine(change+" -y").code, change)
				}
				fx.recreateOverridesTopic(1, 1+len(tt.changes))
				time.Sleep(time.Hour)
				fx.produceReports(newReport("a", func(r *pushconfig.Report) {
					r.Overrides = []pushconfig.Override{{Key: "acks", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1"}}
				}))
				cl, err := client.New(append(fx.clientOpts, kgo.ConsumeTopics("orders")), client.Principal("bob"))
				require.NoError(fx, err)
				defer cl.Close()
				err = cl.Refresh(fx.Context())
				require.Error(fx, err)

				for _, message := range []string{err.Error(), fx.run("status").err} {
					assert.Equal(fx, tt.copied, strings.Contains(message, "keeps the copied overrides"), message)
				}
				assert.Equal(fx, !tt.copied, fx.run("restore", "--dry-run", "--force", "lost-overrides", fx.writeTempFile(emptyBackup)).code == exitOK)
				assert.Equal(fx, tt.copied, fx.run("setup").code == exitOK)
			})
		})
	}
}

func TestSetupAcceptsACopyWhoseOverridesWereAllRemovedOnPurpose(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.newSensor().follow(alterSensor+"compression.type=zstd", "undo LAST")
		fx.recreateOverridesTopic(1, 3)
		fx.mustRun("setup")
		assert.Contains(fx, fx.mustRun("history"), "zstd")
	})
}

func TestTheWatchOfARestoreWaitsUntilClientsCanPoll(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user bob --set acks=all --force unknown-target -y")
		cl, err := client.New(append(fx.clientOpts, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())), client.Principal("bob"))
		require.NoError(fx, err)
		defer cl.Close()
		require.NoError(fx, cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		file := fx.writeTempFile(fx.backup())
		fx.dropTopic("_kcfg_dynamic_configs")
		for range 20 {
			require.NoError(fx, cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			time.Sleep(time.Minute)
		}
		fx.mustRun("restore", file, "-y", "--watch")
		fx.mustRun("status")
	})
}

func TestTheWatchOfARestoreWaitsForAClientThatStartedWithoutTheTopic(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "4s")
		fx.mustRunLine("alter --user bob --set acks=all --force unknown-target -y")
		file := fx.writeTempFile(fx.backup())
		fx.dropTopic("_kcfg_dynamic_configs")
		cl, err := client.New(append(fx.clientOpts, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())), client.Principal("bob"))
		require.NoError(fx, err)
		fx.Cleanup(cl.Close)
		fx.repeat(func() {
			for timex.Sleep(fx.Context(), 2*time.Second) { // with longer pauses than the interval, it could count as idle
				cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"})
			}
		})
		time.Sleep(time.Minute)
		require.NoError(fx, cl.Refresh(fx.Context())) // its next poll is then a whole default interval away
		assert.Contains(fx, fx.mustRun("restore", file, "-y", "--watch"), `run "kcfg setup"`)
		assert.Equal(fx, "all", cl.Status().Effective["acks"])
	})
}

func TestTheAdviceForACompetingTrialEndsOnlyThatTrial(t *testing.T) {
	for permanent, want := range map[string][]string{
		"":             {"acks=all"},
		"value: 2000,": {"acks=all", "heartbeat.interval.ms=2000"},
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.dropTopic("_kcfg_dynamic_configs")
			fx.mustRun("restore", "-y", fx.writeTempFile("{version: 1, cluster: kfake, interval: 1m, overrides: [{user: alice, key: acks, value: all}, "+
				"{user: alice, clientId: orders, key: heartbeat.interval.ms, "+permanent+" trial: {value: 2500, until: 2000-01-02T00:00:00Z}}]}"))
			fx.produceReports(newReport("one", nil))
			const competing = "alter --client-id orders --set heartbeat.interval.ms=2600 --for 1h -y"
			r := fx.runLine(competing)
			assert.Equal(fx, exitFailed, r.code)
			assert.NotContains(fx, r.err, "undo")
			_, command, found := strings.Cut(r.err, "run:\n  kcfg ")
			require.True(fx, found, r.err)
			fx.mustRunLine(command + " -y")
			assert.ElementsMatch(fx, want, fx.storedValues())
			fx.mustRunLine(competing)
		})
	}
}

func TestRestoreOfBothLostTopicsAdvisesToRemoveMaxClients(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		line := countingCommands["restore"](fx) + " --yes"
		fx.dropTopic("_kcfg_clients")
		r := fx.runLine(line + " --max-clients 5")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "to proceed without a limit, remove --max-clients\n")
		assert.Equal(fx, exitOK, fx.runLine(line).code)
	})
}

func TestRestoreSeesAnOverrideInUseOnADistantCluster(t *testing.T) {
	withDistantClients(t, true, func(distant *fixture) {
		r := distant.runLine("restore --yes --interval 5m " + distant.writeTempFile(emptyBackup))
		assert.Contains(t, r.err, "add --force lost-overrides")
	})
}

// An export repeats the reason of one change for each of its overrides.
func TestRestoreReadsALargeExport(t *testing.T) {
	testenv.Parallel(t)
	const exportLine = "describe --entity-type overrides --output yaml"
	file := "version: 1\ncluster: kfake\noverrides:\n"
	for i := range 400 {
		file += fmt.Sprintf("- {user: u%d, key: acks, value: all}\n", i)
	}
	var export string
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRun("apply", fx.writeTempFile(file), "--yes", "--force", "unknown-target", "--reason", strings.Repeat("\u00a0ab", 3700))
		export = fx.mustRunLine(exportLine)
	})
	require.Greater(t, len(export), 16<<20)
	withCluster(t, func(fx *fixture) {
		r := fx.run("restore", fx.writeTempFile(export), "--yes")
		require.Equal(fx, exitOK, r.code, r.err)
		require.Len(fx, fx.mustRunLine(exportLine), len(export))
	})
}

func TestRestoreReadsTheReportsForTheLostInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		export := fx.loseHourlyOverrides(0)
		noInterval := fx.writeTempFile("version: 1\ncluster: kfake\noverrides: []\n")
		assert.Contains(fx, fx.run("restore", "--dry-run", noInterval, "--interval", "5m").err, "some clients may be missing")
		time.Sleep(50 * time.Minute)
		assert.Contains(fx, fx.run("restore", "--yes", noInterval).err, "--force lost-overrides")
		for _, args := range []string{export, export + " --interval 1m", noInterval + " --interval 1h"} {
			assert.Regexp(fx, `1 +acks +all +1 `, fx.runLine("restore --dry-run "+args).out, args)
		}
	})
}

func TestRestoreShowsRecentReportsIfItCannotReadTheOldOnes(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		export := fx.loseHourlyOverrides(time.Minute)
		isOld := func(r kmsg.Request) bool {
			at := r.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp
			return at > 0 && time.Since(time.UnixMilli(at)) > time.Hour
		}
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, When: isOld, Err: kerr.NotLeaderForPartition, Count: -1})
		r := fx.runLine("restore --dry-run -o json " + export)
		assert.Contains(fx, r.out, `"hourly"`)
		assert.Contains(fx, r.err, "some clients are missing from the plan")

		time.Sleep(30 * time.Minute)
		empty := fx.writeTempFile("version: 1\ncluster: kfake\noverrides: []\n")
		assert.Contains(fx, fx.runLine("restore --dry-run --interval 1h "+empty).out, "The plan is incomplete")
		r = fx.runLine("restore --yes --interval 1h " + empty)
		assert.Equal(fx, exitFailed, r.code, r.err)
		assert.Contains(fx, r.out+r.err, "could not check whether clients would drop")
		assert.Equal(fx, exitOK, fx.runLine("restore --yes --force lost-overrides --interval 1h "+empty).code)
	})
}

func TestRestoreStopsOnlyIfAClientWouldDropAnOverrideInUse(t *testing.T) {
	withCanary(t, "--for 5m", func(fx *fixture, report func()) {
		restore := func(file string) runResult { return fx.runLine("restore -y --dry-run " + fx.writeTempFile(file)) }
		export := fx.exportedYAML()
		fx.dropTopic("_kcfg_dynamic_configs")
		assert.Equal(fx, exitOK, restore(export).code)
		assert.Equal(fx, exitOK, fx.runLine("restore -y --dry-run --suspended "+fx.writeTempFile(export)).code)
		for _, stale := range []string{emptyBackup, strings.Replace(export, `"all"`, `"1"`, 1), export + "suspension: {by: ops}\n"} {
			assert.Contains(fx, restore(stale).err, "add --force lost-overrides\n", stale)
		}
		time.Sleep(230 * time.Second)
		report()
		time.Sleep(30 * time.Second) // the trial has ended since the report
		assert.Equal(fx, exitOK, restore(export).code)
	})
}
