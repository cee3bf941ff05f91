//go:build synctests

package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// reportPartitions is the number of partitions with which setup creates the reports topic.
const reportPartitions = 12

func TestSetupCreatesTopicsAndCorrectsTheirConfigs(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.runGolden("setup", "setup", "--name", "production")
		fx.setTopicConfigs("_kcfg_clients", "retention.ms=604800000")
		fx.runGolden("setup-again", "setup", "--interval", "1m")
		fx.runGolden("setup.yaml", "setup", "-o", "yaml")
	})
}

func TestSetupRejectsAnIntervalThatWouldOverloadBrokers(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "1s")
		for i := range 60 {
			fx.produceReports(newReport(strconv.Itoa(i), nil))
		}
		r := fx.run("setup", "--interval", "5s")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.err, "60 clients would open 24 connections per second; use at least 7s")
		assert.Contains(t, fx.mustRun("setup"), "every 1s", "nothing was changed")
		r = fx.run("setup", "--interval", "7s")
		assert.Equal(t, exitOK, r.code)
		assert.Contains(t, r.err, "the regular syncs of 60 clients will open up to 17 connections per second")
		assert.Contains(t, r.err, "docs/compatibility.md#load-on-the-cluster")
		r = fx.run("setup", "--interval", "5s", "--force", "connection-rate")
		assert.Equal(t, exitOK, r.code)
		assert.Contains(t, r.err, "Bypassed the guard connection-rate")
	})
}

func TestSetupWarnsAboutTheLoadOnTheLeaderOfTheOverridesTopic(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for id := range int32(2) {
			_, _, err := fx.kfake.AddNode(id+1, int(id)+1)
			require.NoError(t, err)
		}
		fx.mustRun("setup")
		for i := range 60 {
			fx.produceReports(newReport(strconv.Itoa(i), nil))
		}
		r := fx.run("setup", "--interval", "2s")
		assert.Equal(t, exitOK, r.code)
		assert.Contains(t, r.err, "up to 60 connections per second, 40 of them to the broker that leads")
		assert.Contains(t, r.err, "use an --interval of at least 4s")
		assert.NotContains(t, fx.run("setup", "--interval", "4s").err, "at least")
	})
}

func TestReportsOnlySetupAllowsNoOverrides(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		out := fx.mustRun("setup", "--reports-only", "--topics-prefix", "team.")
		assert.Contains(t, out, "team._kcfg_clients")
		assert.NotContains(t, out, "dynamic")
		assert.Equal(t, exitFailed, fx.run("clients").code, "the topics have a prefix")
		fx.mustRun("clients", "--topics-prefix", "team.")
		r := fx.run("alter", "--topics-prefix", "team.", "--user", "alice", "--set", "acks=1")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.err, "team._kcfg_dynamic_configs")
	})
}

func TestACLsAreListedAndCreated(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		plan := []string{"acls", "--operator", "User:it's $5", "--topic", "a b", "--group", "g", "--brokers", "--if-no-acl", "deny"}
		fx.runGolden("acls", plan...)
		fx.runGolden("acls-applied", append(plan, "--apply")...)
		fx.runGolden("acls.json", "acls", "--if-no-acl", "deny", "--application", "orders", "-o", "json")
		assert.NotContains(t, fx.mustRun("acls", "--if-no-acl", "deny", "--operator", "User:a\x1b[31m\u202eb"), "\x1b")
	})
}

func TestACLCommandsAreQuotedForTheShell(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip("needs sh to interpret the quoting")
	}
	out := mustRun(t, "acls", "--if-no-acl", "deny", "--operator", `User:it's "$HOME" \ *`)
	line, _, _ := strings.Cut(out, "\n")
	got, err := exec.CommandContext(t.Context(), "sh", "-c", strings.Replace(line, "kafka-acls.sh", `printf '%s\n'`, 1)).Output()
	require.NoError(t, err)
	assert.Contains(t, string(got), "\nUser:it's \"$HOME\" \\ *\n")
}

func TestSetupSkipsUnsupportedTopicConfigsUnlessRequired(t *testing.T) {
	for key, needed := range map[string]bool{
		"cleanup.policy": true, "message.timestamp.type": true, "compression.type": false, "max.message.bytes": false, "retention.ms": false,
		"min.compaction.lag.ms": false, "min.insync.replicas": false, "segment.ms": false, "unclean.leader.election.enable": false,
	} {
		for _, how := range []string{"refuses", "ignores"} {
			for _, topicExists := range []bool{false, true} {
				withCluster(t, func(fx *fixture) {
					for id := range int32(2) { // with three brokers, setup also sets min.insync.replicas
						_, _, err := fx.kfake.AddNode(id+1, int(id)+1)
						require.NoError(t, err)
					}
					if topicExists {
						require.NoError(t, fx.kfake.CreateTopic("_kcfg_clients", 3, nil))
					}
					fx.disableTopicConfig(key, how == "refuses")
					r := fx.run("setup")
					if needed {
						assert.Equal(t, exitFailed, r.code)
						assert.Regexp(t, key+".*"+how+".*--reports-only", r.err)
						assert.Nil(t, fx.kfake.TopicInfo("_kcfg_dynamic_configs"))
						assert.Equal(t, exitOK, fx.run("setup", "--reports-only").code)
						return
					}
					assert.Equal(t, exitOK, r.code, r.err)
					assert.Regexp(t, "skipped "+key+"=.*"+how+` it\. As a result, \w`, r.out)
					fx.produceReports(newReport("one", nil))
					assert.Equal(t, exitOK, fx.runLine(alterHeartbeat).code)
				})
			}
		}
	}
}

func TestReportsOnlySetupFailsIfTheOverridesTopicExists(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.assertExit("setup --reports-only", exitFailed, "clients can still be changed")
	})
}

func TestCommandsWorkWithAnIllegalPrefixThatTheBrokerAccepts(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		run := func(line string) {
			r := fx.runLine(line + " --topics-prefix team/a.")
			require.Equal(fx, exitOK, r.code, "%s: %s", line, r.err)
			assert.Contains(fx, r.err, `warning: Apache Kafka would reject topic "team/a._kcfg_dynamic_configs"`, line)
		}
		backup := fx.emptyBackupFor("team/a.")
		run("restore --dry-run " + backup)
		assert.Nil(fx, fx.kfake.TopicInfo("team/a._kcfg_dynamic_configs"))
		run("restore -y " + backup)
		run("setup")

		// Once the topics exist, setup needs no permission to create them.
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		run("setup")
		run("history")
	})
}

func TestSetupNamesAnIllegalPrefixRatherThanAMissingPermission(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.rejectTopic("team/a._kcfg_clients", kerr.TopicAuthorizationFailed)
		r := fx.runLine("setup --topics-prefix team/a.")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "the topics prefix makes its name illegal")
	})
}

func TestCommandsNameAPrefixThatMakesAnIllegalTopicName(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, prefix := range []string{"team/a.", "shop.\n", strings.Repeat("x", 229)} {
			fx.rejectTopic(prefix+"_kcfg_dynamic_configs", kerr.InvalidTopicException)
			backup := fx.emptyBackupFor(prefix)
			for line, want := range map[string]int{
				"setup": exitFailed, "clients": exitFailed, "status": exitFailed, "history": exitFailed, "suspend -y": exitFailed,
				alterHeartbeat: exitFailed, "restore -y " + backup: exitFailed, "restore --dry-run " + backup: exitFailed,
				"describe --entity-type users": exitOK, "describe --entity-type users -o json": exitOK, "acls --if-no-acl deny --application User:alice": exitOK,
			} {
				r := fx.run(append(strings.Fields(line), "--topics-prefix", prefix)...)
				assert.Equal(fx, want, r.code, line)
				assert.Contains(fx, r.out+r.err, "the topics prefix makes its name illegal", line)
				assert.NotContains(fx, r.out+r.err, "kcfg setup", line)
			}
			assert.Nil(fx, fx.kfake.TopicInfo(prefix+"_kcfg_clients"))
		}
		fx.mustRun("setup", "--topics-prefix", strings.Repeat("aZ9._-", 38))
	})
}

func TestCommandsNameAnIllegalPrefixEvenIfTheyFallBackToTheRPCs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		b, err := fakebroker.New(fakebroker.Listen(network.Listen), fakebroker.DynamicConfigs())
		require.NoError(t, err)
		defer b.Close()
		fx := &fixture{T: t, clientOpts: []kgo.Opt{kgo.SeedBrokers(b.Addrs()...), kgo.Dialer(network.DialContext)}}
		for line, want := range map[string]int{"clients": exitFailed, "status": exitFailed, "history": exitFailed, alterHeartbeat: exitOK} {
			r := fx.runLine(line + " --topics-prefix team/a.")
			assert.Equal(t, want, r.code, line)
			assert.Contains(t, r.err, "the topics prefix makes its name illegal", line)
			assert.NotContains(t, r.err, "kcfg setup", line)
		}
	})
}

func TestRestoreNeedsNoForceOnABrokerWithRPCsAndNoTopics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		b, err := fakebroker.New(fakebroker.Listen(network.Listen), fakebroker.DynamicConfigs())
		require.NoError(t, err)
		defer b.Close()
		fx := &fixture{T: t, clientOpts: []kgo.Opt{kgo.SeedBrokers(b.Addrs()...), kgo.Dialer(network.DialContext)}}
		r := fx.run("restore", "--yes", "--interval", "5m", fx.writeTempFile(emptyBackup))
		assert.Equal(t, exitOK, r.code, r.err)
	})
}

// withEmbeddedBroker calls fn with a broker like that of "kcfg broker", and a running producer.
func withEmbeddedBroker(t *testing.T, fn func(fx *fixture, producer *client.Client, restart func())) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		start := func() *fakebroker.Cluster {
			b, err := fakebroker.New(fakebroker.Listen(network.Listen), fakebroker.Ports(9092),
				fakebroker.DynamicConfigs(), fakebroker.TopicsOnDemand())
			require.NoError(t, err)
			return b
		}
		b := start()
		defer func() { b.Close() }()
		fx := &fixture{T: t, clientOpts: []kgo.Opt{kgo.SeedBrokers(b.Addrs()...), kgo.Dialer(network.DialContext)}}
		producer, err := client.New(slices.Concat(fx.clientOpts, []kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())}))
		require.NoError(t, err)
		defer producer.Close()
		require.NoError(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		fn(fx, producer, func() { b.Close(); b = start() })
	})
}

const raiseAnonymousAcks = "alter --user ANONYMOUS --set acks=all --yes"

func TestSetupDropsTheOverridesOfTheRPCsOnlyIfForced(t *testing.T) {
	for _, setup := range []string{"setup", "setup --reports-only"} {
		withEmbeddedBroker(t, func(fx *fixture, producer *client.Client, _ func()) {
			overridesOfProducer := func() []pushconfig.Override {
				time.Sleep(2 * time.Hour) // a route lasts for an hour
				return producer.Status().Overrides
			}
			fx.mustRunLine(raiseAnonymousAcks)
			r := fx.runLine(setup)
			assert.Equal(fx, exitFailed, r.code, setup)
			assert.Regexp(fx, `drop the 1 override set over the RPCs(?s:.*)nothing was changed.*--force lost-overrides`, r.err, setup)
			assert.Len(fx, overridesOfProducer(), 1, setup)

			assert.Equal(fx, exitOK, fx.runLine(setup+" --force lost-overrides").code, setup)
			assert.Empty(fx, overridesOfProducer(), setup)
		})
		withEmbeddedBroker(t, func(fx *fixture, producer *client.Client, _ func()) {
			require.NoError(fx, producer.Refresh(fx.Context())) // the broker stores its supported keys like an override
			fx.mustRunLine(setup)
		})
	}
}

func TestOverridesSurviveTheRestartOfTheEmbeddedBrokerWithARestore(t *testing.T) {
	withEmbeddedBroker(t, func(fx *fixture, producer *client.Client, restart func()) {
		fx.mustRunLine("setup")
		time.Sleep(2 * time.Hour)
		fx.mustRunLine(raiseAnonymousAcks)
		export := fx.writeTempFile(fx.exportedYAML())
		time.Sleep(10 * time.Minute)

		restart()
		fx.mustRunLine("setup --reports-only")
		time.Sleep(10 * time.Minute)
		assert.Contains(fx, fx.runLine("setup").err, "--force lost-overrides")
		fx.mustRunLine("restore --yes " + export)
		time.Sleep(10 * time.Minute)
		assert.Len(fx, producer.Status().Overrides, 1)
	})
}

func TestSetupCreatesTopicsOnFewBrokersOnlyIfTransactionsWork(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		var down atomic.Bool
		fx.failRequests(kmsg.InitProducerID, kerr.CoordinatorNotAvailable, &down)
		fx.mustRunLine("setup --topics-prefix healthy.")
		down.Store(true)
		assert.Contains(fx, fx.runLine("setup").err, "transactions need 3 brokers")
		assert.Nil(fx, fx.kfake.TopicInfo("_kcfg_dynamic_configs"))
		assert.Nil(fx, fx.kfake.TopicInfo("_kcfg_clients"))

		fx.dropTopic("healthy._kcfg_clients")
		assert.NotEqual(fx, exitOK, fx.runLine("setup --topics-prefix healthy.").code)
		assert.Nil(fx, fx.kfake.TopicInfo("healthy._kcfg_clients"))
		fx.mustRunLine("setup --reports-only") // needs no transactions
	})
}

func TestReportsOnlySetupCountsTheBrokersThatAreDown(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		withFeature(fx, eligibleLeaders, 0).editMetadata(func(resp *kmsg.MetadataResponse) {
			if t := &resp.Topics[0]; *t.Topic == "__consumer_offsets" {
				t.Partitions = []kmsg.MetadataResponseTopicPartition{{Replicas: []int32{0, 1, 2}, ISR: []int32{0}}}
			}
		})
		assert.Contains(fx, fx.runLine("setup --reports-only").err, "INVALID_REPLICATION_FACTOR")
		assert.Nil(fx, fx.kfake.TopicInfo("_kcfg_clients"))
		fx.mustRunLine("setup --reports-only --replicas 1")
	}, kfake.SeedTopics(1, "__consumer_offsets"))
}

func TestAdminSetupDropsLostOverridesOnlyOnRequest(t *testing.T) {
	withCanary(t, "", func(fx *fixture, _ func()) {
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		adm, err := admin.New(cl)
		require.NoError(fx, err)
		setUp := func(s admin.Setup) error {
			_, err := adm.Setup(fx.Context(), s)
			return err
		}
		require.NoError(fx, setUp(admin.Setup{}))
		fx.dropTopic("_kcfg_dynamic_configs")
		require.NoError(fx, setUp(admin.Setup{ReportsOnly: true}))
		require.ErrorIs(fx, setUp(admin.Setup{}), admin.ErrLostOverrides)
		require.NoError(fx, setUp(admin.Setup{DropLostOverrides: true}))
	})
}

func TestAClosedClientDoesNotBlockTheSetupOfALostTopic(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --yes --force unknown-target")
		fx.closeFailingProducer()
		fx.dropTopic("_kcfg_dynamic_configs")
		assert.Equal(fx, exitOK, fx.run("setup").code)
	})
}

func TestSetupAndRestoreOfferReportsOnlyWithoutTransactions(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		file := filepath.Join(t.TempDir(), "overrides.yaml")
		require.NoError(t, os.WriteFile(file, []byte(fx.mustRun("describe", "--entity-type", "overrides", "-o", "yaml")), 0o600))
		require.NoError(t, fx.kfake.DeleteTopic("_kcfg_dynamic_configs"))
		fx.disableRequest(kmsg.EndTxn)
		for _, args := range [][]string{{"setup"}, {"restore", file, "--dry-run"}, {"restore", file, "--yes"}} {
			r := fx.run(args...)
			assert.Equal(t, exitFailed, r.code)
			assert.Regexp(t, "transactions.*--reports-only", r.err)
		}
		fx.mustRun("setup", "--topics-prefix", "kcfg.", "--reports-only")
	})
}

func TestSetupFailsForTopicsThatHaveTooFewReplicas(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		assert.Contains(fx, fx.mustRun("setup"), "_kcfg_clients has replication factor 1.")
		for id := range int32(4) {
			_, _, err := fx.kfake.AddNode(id+1, int(id)+1)
			require.NoError(fx, err)
		}
		for line, want := range map[string]string{"setup": "3", "setup -o json": "3", "setup --replicas 2": "2"} {
			r := fx.runLine(line)
			assert.Equal(fx, exitFailed, r.code)
			assert.Equal(fx, 2, strings.Count(r.err, "has replication factor 1 instead of "+want+"; add replicas with kafka-reassign-partitions.sh"), r.err)
		}
		fx.mustRunLine("setup --replicas 1")
		assert.Contains(fx, fx.mustRunLine("setup --topics-prefix new."), "new._kcfg_dynamic_configs has replication factor 3.")
		fx.mustRunLine("setup --topics-prefix new.")
	})
}

func TestSetupAddsTheOverridesTopicOnADistantCluster(t *testing.T) {
	withDistantClients(t, false, func(distant *fixture) {
		r := distant.runLine("setup")
		assert.Equal(t, exitOK, r.code, r.err)
	})
}

// keepHeaders stops kfake from removing earlier headers, which it does despite min.compaction.lag.ms.
func keepHeaders() kfake.Opt {
	return kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "999999999"})
}

func TestSetupSaysThatJobsAreForgottenWithoutCompaction(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.refuseCompactedReports()
		assert.Contains(fx, fx.mustRunLine("setup"),
			"_kcfg_clients: skipped cleanup.policy=compact,delete because the cluster refuses it. As a result, commands soon forget a job")
	})
}

func TestSetupSucceedsInTimeIfTheClusterIgnoresEveryCorrection(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		require.NoError(fx, fx.kfake.CreateTopic("_kcfg_clients", 12, nil))
		require.NoError(fx, fx.kfake.CreateTopic("_kcfg_dynamic_configs", 1, map[string]string{"cleanup.policy": "compact", "message.timestamp.type": "LogAppendTime"}))
		intercept(fx, kmsg.IncrementalAlterConfigs, func(r *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
			return &kmsg.IncrementalAlterConfigsResponse{Version: r.Version, Resources: []kmsg.IncrementalAlterConfigsResponseResource{
				{ResourceType: r.Resources[0].ResourceType, ResourceName: r.Resources[0].ResourceName},
			}}
		})
		r := fx.runLine("setup")
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Regexp(fx, "skipped cleanup.policy=compact,delete .* ignores it", r.out)
		assert.Contains(fx, r.out, "skipped retention.ms=3600000 ")
	})
}

func TestShorteningTheIntervalHidesNoClientOfACompactedTopic(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 24h")
		fx.produceReports(producerReport("slow", func(r *pushconfig.Report) { r.IntervalMillis = 24 * time.Hour.Milliseconds() }))
		fx.mustRunLine("setup --interval 5m")
		for range 4 {
			time.Sleep(6 * time.Hour)
			fx.kfake.ApplyRetention()
			assert.Contains(fx, fx.mustRunLine("clients --output json"), `"instance": "slow"`)
			fx.mustRunLine("setup")
		}
	}, keepHeaders())
}

func TestSetupRestoresCompactionWithoutReadingDaysOfReports(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.mustRunLine("alter -y --topic _kcfg_clients --set cleanup.policy=delete")
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "_kcfg_clients", Err: kerr.NotLeaderForPartition, Count: -1})
		assert.Regexp(fx, "cleanup.policy +delete +compact,delete", fx.mustRunLine("setup"))
	})
}

func TestSetupRefusesIfALiveClientsIntervalExceedsTheNewRetention(t *testing.T) {
	const h = time.Hour
	onlyReports := func(r *pushconfig.Report) { r.Accepts = nil }
	for name, test := range map[string]struct {
		from, to, age time.Duration
		modify        func(*pushconfig.Report)
		want          time.Duration // for how long clients would be hidden
	}{
		"above the hour":       {from: 2 * h, to: 5 * time.Minute, want: 2 * h},
		"exactly the hour":     {from: h, to: 5 * time.Minute},
		"above four intervals": {from: 24 * h, to: 2 * h, want: 24 * h},
		"four intervals":       {from: 8 * h, to: 2 * h},
		"lengthened":           {from: 2 * h, to: 24 * h},
		"overdue":              {from: 2 * h, to: 5 * time.Minute, age: 3 * h, want: 2 * h},
		"silent":               {from: 2 * h, to: 5 * time.Minute, age: 5 * h},
		"only reports":         {from: 2 * h, to: 5 * time.Minute, modify: onlyReports, want: 3 * h},
		"overrides are off":    {from: 2 * h, to: 5 * time.Minute, modify: func(r *pushconfig.Report) { r.PollProblem = "off" }, want: 3 * h},
		"never read it":        {from: 2 * h, to: 5 * time.Minute, modify: func(r *pushconfig.Report) { r.IntervalMillis = 300_000 }},
		"an absurd interval":   {from: 2 * h, to: 5 * time.Minute, modify: func(r *pushconfig.Report) { r.IntervalMillis = 1e12 }, want: 24 * h},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.refuseCompactedReports()
				fx.mustRun("setup", "--interval", test.from.String())
				report := producerReport("one", func(r *pushconfig.Report) { r.IntervalMillis = test.from.Milliseconds() })
				if test.modify != nil {
					test.modify(&report)
				}
				fx.produceReports(report)
				time.Sleep(test.age)
				fx.produceReports(producerReport("restarted", onlyReports))
				r := fx.run("setup", "--interval", test.to.String(), "--output", "json")
				if test.want == 0 {
					require.Equal(fx, exitOK, r.code, r.err)
					return
				}
				assert.Equal(fx, exitFailed, r.code)
				assert.WithinDuration(fx, time.Now().Add(test.want), fx.hiddenUntil(r), time.Second)
				fx.mustRunLine("setup " + regexp.MustCompile(`--interval \w+`).FindString(r.err))
				fx.mustRunLine("setup --force hidden-clients --interval " + test.to.String())
			})
		})
	}
}

func TestSetupWithoutAnIntervalKeepsTheReportsOfSlowerClients(t *testing.T) {
	for name, prepare := range map[string]string{"restored": "restore -y --interval 5m ", "lost": ""} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup --interval 6h")
				slow := producerReport("slow", func(r *pushconfig.Report) { r.IntervalMillis = 6 * time.Hour.Milliseconds() })
				fx.produceReports(slow)
				time.Sleep(2 * time.Hour)
				fx.mustRunLine("setup")
				fx.dropTopic("_kcfg_dynamic_configs")
				if prepare != "" {
					require.Equal(fx, exitOK, fx.runLine(prepare+fx.writeTempFile(emptyBackup)).code)
				}
				for _, line := range []string{"setup", "setup --interval 5m"} {
					assert.Contains(fx, fx.runLine(line).err, "--force hidden-clients", line)
				}
				unreadable := fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "_kcfg_clients", Err: kerr.NotLeaderForPartition, Count: -1})
				assert.Contains(fx, fx.runLine("setup --force lost-overrides").err, "could not check whether a shorter retention")
				unreadable.Remove()
				fx.mustRunLine("setup --force hidden-clients")
				fx.produceReports(slow)
				fx.mustRunLine("setup --interval 5m") // a repeated job shortens nothing
			}, keepHeaders())
		})
	}
}

// A client that only reports can sync within an hour of its start, and does not read the interval in that sync.
func TestAllClientsAreListedFromTheTimeThatTheGuardNames(t *testing.T) {
	const count = 16
	for _, onlyReports := range []bool{false, true} {
		withCluster(t, func(fx *fixture) {
			fx.refuseCompactedReports()
			fx.mustRunLine("setup --interval 90m")
			for i := range count {
				var hook kgo.Hook = client.NewReporter()
				if !onlyReports {
					plugin, err := client.NewPlugin(nil)
					require.NoError(fx, err)
					hook = plugin
				}
				cl, err := kgo.NewClient(slices.Concat(fx.clientOpts, []kgo.Opt{kgo.ClientID(fmt.Sprint("orders-", i)), kgo.WithHooks(hook)})...)
				require.NoError(fx, err)
				fx.Cleanup(client.From(cl).Close)
				require.NoError(fx, client.From(cl).Refresh(fx.Context()))
			}
			listed := func() int {
				fx.kfake.ApplyRetention()
				return strings.Count(fx.mustRunLine("clients --output json"), `"instance"`)
			}
			until := fx.hiddenUntil(fx.runLine("setup --interval 10m"))
			fx.mustRunLine("setup --interval 10m --force hidden-clients")
			time.Sleep(61 * time.Minute)
			require.Less(fx, listed(), count, "the retention has deleted current reports")
			time.Sleep(time.Until(until))
			for range 4 {
				assert.Equal(fx, count, listed())
				time.Sleep(15 * time.Minute)
			}
			fx.mustRunLine("setup --interval 10m") // no client has the old interval anymore
		}, keepHeaders())
	}
}

func TestSetupSaysWhenClientsLearnANewInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		reportEvery := func(interval time.Duration, accepts ...string) {
			fx.produceReports(producerReport("one", func(r *pushconfig.Report) { r.IntervalMillis, r.Accepts = interval.Milliseconds(), accepts }))
		}
		fx.mustRunLine("setup")
		reportEvery(5*time.Minute, "acks")
		for range 2 { // a repeated job says the same
			out := fx.mustRunLine("setup --interval 10s")
			assert.Contains(fx, out, "until they learn that, within 5m0s.")
			assert.NotContains(fx, out, "every 10s")
		}
		assert.Contains(fx, fx.mustRunLine("setup --interval 10s -o json"), `"intervalKnownWithinMs": 300000`)
		reportEvery(5 * time.Minute)
		assert.Contains(fx, fx.mustRunLine("setup --interval 10s"), "within 1h5m0s.", "the client only reports")
		reportEvery(10*time.Second, "acks")
		assert.Contains(fx, fx.mustRunLine("setup --interval 10s"), "poll for overrides every 10s.")
		assert.Contains(fx, fx.mustRunLine("setup --interval 5m"), "within 10s.")
	}, keepHeaders())
}

func TestSetupFindsALiveClientThatKeepsALongInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.loseHourlyOverrides(50 * time.Minute)
		r := fx.run("setup")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "--force lost-overrides")
		time.Sleep(2 * time.Hour) // the client is silent now
		fx.mustRun("setup")
	})
}

func TestSetupNamesTheLossAlthoughAPartitionOfTheReportsIsDown(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.loseHourlyOverrides(time.Minute)
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "_kcfg_clients", Partitions: []int32{11}, Err: kerr.NotLeaderForPartition, Count: -1})
		for _, line := range []string{"setup", "setup --interval 1h"} {
			assert.Contains(fx, fx.assertExit(line, exitFailed, "the overrides topic was lost").err, "kcfg restore FILE")
		}
	})
}

func TestSetupAddsTheOverridesTopicOnlyIfItCanReadTheReports(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --reports-only")
		fx.produceReports(producerReport("one", nil))
		fx.mustRunLine("setup")
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "_kcfg_clients", Err: kerr.NotLeaderForPartition, Count: -1})
		fx.mustRunLine("setup") // nothing is lost

		fx.dropTopic("_kcfg_dynamic_configs")
		r := fx.runLine("setup --timeout 12s")
		assert.Equal(fx, exitTimedOut, r.code, r.err)
		assert.Contains(fx, r.err, "could not check whether running clients would drop")
		assert.Nil(fx, fx.kfake.TopicInfo("_kcfg_dynamic_configs"))
		fx.mustRunLine("setup --force lost-overrides")
	})
}

func TestListingsWarnOfAnIntervalThatTheyDoNotCover(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		export := fx.loseHourlyOverrides(time.Minute)
		for _, command := range []string{"clients", "show", "check", "drift"} {
			assert.Contains(fx, fx.run(command).err, "reports of the last 20 minutes", command)
		}
		fx.mustRun("restore", "--yes", "--force", "lost-overrides", export) // the export is for another user
		fx.mustRun("clients")
	})
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --reports-only")
		fx.produceReports(newReport("covered", func(r *pushconfig.Report) { r.IntervalMillis = 20 * 60_000 }))
		fx.mustRun("clients")
	})
}

func TestListingsWarnOfALongerIntervalThatOnlyThePastShows(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const warning = "but a client has a longer interval"
		restore := "restore --dry-run --interval 5m --force lost-overrides " + fx.writeTempFile(emptyBackup)
		fx.loseHourlyOverrides(30 * time.Minute)
		for _, line := range []string{"clients", "check", restore} {
			assert.Contains(fx, fx.runLine(line).err, warning, line)
		}
		time.Sleep(4 * time.Hour) // a client that still had that interval would have reported again
		for _, line := range []string{"clients", "check", restore} {
			assert.NotContains(fx, fx.runLine(line).err, warning, line)
		}
	})
}

func TestSetupAdvisesARestoreBeforeItGuardsTheInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 6h")
		slow := producerReport("slow", withAcksAll(""))
		slow.IntervalMillis = 6 * time.Hour.Milliseconds()
		fx.produceReports(slow)
		fx.dropTopic("_kcfg_dynamic_configs")
		assertAdvice := func(code int) {
			for _, line := range []string{"setup", "setup --interval 5m"} {
				assert.NotContains(fx, fx.assertExit(line, code, "kcfg restore FILE").err, "hidden-clients")
			}
			fx.assertExit("setup --force lost-overrides", code, "--force hidden-clients")
			assert.Nil(fx, fx.kfake.TopicInfo("_kcfg_dynamic_configs"))
		}
		assertAdvice(exitFailed)
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "_kcfg_clients", Err: kerr.NotLeaderForPartition, Count: -1})
		assertAdvice(exitTimedOut)
	})
}

func TestSetupSkipsMinInSyncReplicasUntilEveryPartitionHasALeader(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.mustRunLine("alter -y --topic _kcfg_clients --set min.insync.replicas=2 --set segment.ms=5000")
		l := withFeature(fx, eligibleLeaders, 1)

		l.takeOffline("_kcfg_clients")
		r := l.observe("setup")
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Zero(fx, r.changes)
		assert.Contains(fx, r.out, "_kcfg_clients: skipped min.insync.replicas=1 because a partition has no leader")
		assert.Regexp(fx, "changed +segment.ms", r.out)

		l.takeOffline("orders")
		l.assertChanges("setup")
	})
}

func TestSetupDoesNotRaiseMinInSyncReplicasOfAnOfflineOverridesTopic(t *testing.T) {
	withSilentCluster(t, 0, leaderNode, func(c *silentCluster) { // for its three brokers
		c.mustRunLine("alter -y --topic _kcfg_dynamic_configs" + lowerMinInSync)
		l := withFeature(c.fixture, eligibleLeaders, 1)
		// Setup needs the topic's leader before and after it corrects the settings.
		c.kfake.ControlKey(kmsg.DescribeConfigs.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			if r.(*kmsg.DescribeConfigsRequest).Resources[0].ResourceName != "_kcfg_dynamic_configs" {
				return nil, nil, false
			}
			c.kfake.DropControl()
			l.takeOffline("_kcfg_dynamic_configs")
			time.AfterFunc(3*time.Second, func() { l.takeOffline() })
			return nil, nil, false
		})
		r := l.observe("setup")
		assert.Zero(c, r.changes)
		assert.Contains(c, r.out, "skipped min.insync.replicas=2 because a partition has no leader", r.err)
	})
}

func TestSetupLeavesMinInSyncReplicasAloneIfItCannotCheckForLeaders(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.mustRunLine("alter -y --topic _kcfg_clients --set min.insync.replicas=2")
		l := withFeature(fx, eligibleLeaders, 1)
		l.editMetadata(func(resp *kmsg.MetadataResponse) {
			if len(resp.Topics) == 1 && *resp.Topics[0].Topic == "_kcfg_clients" {
				resp.Topics[0].ErrorCode = kerr.UnknownServerError.Code // the partitions stay, so setup can count the replicas
			}
		})
		r := l.observe("setup")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "min.insync.replicas was not changed: could not check")
		assert.NotContains(fx, r.err, "--force")
		assert.Zero(fx, r.changes)
	})
}

func TestSetupRecordsTheSameAuthorAsAlter(t *testing.T) {
	for author, brokerOpts := range map[string][]kfake.Opt{
		"local@host": nil,
		"operator":   {kfake.EnableSASL(), kfake.Superuser("PLAIN", "operator", "secret")},
	} {
		withCluster(t, func(fx *fixture) {
			if brokerOpts != nil {
				fx.clientOpts = append(fx.clientOpts, kgo.SASL(plain.Auth{User: "operator", Pass: "secret"}.AsMechanism()))
			}
			for _, line := range []string{"setup", "setup --interval 1m", alterHeartbeat + " --force unknown-target"} {
				r := fx.runAs("local@host", splitArgs(line)...)
				require.Equal(fx, exitOK, r.code, r.err)
			}
			history := fx.mustRun("history")
			assert.Equal(fx, 3, strings.Count(history, author), history)
		}, brokerOpts...)
	}
}

func TestFirstSetupDuringAnOutageDoesNotAdviseAReplicationFactor(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		require.NoError(t, fx.kfake.CreateTopic("_kcfg_dynamic_configs", 1, nil))
		fx.mustRunLine("setup --reports-only")
		var down atomic.Bool
		down.Store(true)
		fx.failRequests(kmsg.InitProducerID, kerr.CoordinatorNotAvailable, &down)
		fx.describeReplicas(0, map[string][]int32{"__transaction_state": {0}})
		assert.Regexp(t, "__transaction_state has 1 of 3 replicas in sync"+seeRecovery, fx.run("setup").err)
	})
}

func TestSetupRefusesSeveralPartitionsWithoutAHeader(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		require.NoError(fx, fx.kfake.CreateTopic("_kcfg_dynamic_configs", 3, nil))
		got := fx.run("setup")
		assert.Equal(fx, exitFailed, got.code)
		assert.Contains(fx, got.err, "it has 3 partitions instead of 1; delete it")
		assert.Equal(fx, 1, strings.Count(got.err, "\n"), "no warning precedes the error")
	})
}

func TestSetupWaitsForASettingThatReachesTheBrokersLate(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --reports-only")
		fx.showConfigs(8*time.Second, topicValue("cleanup.policy", "compact"))
		r := fx.runLine("setup --reports-only")
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, r.out, "cleanup.policy")
		assert.NotContains(fx, r.out, "ignores")
	})
}

func TestUnauthorizedSetupExitsWithStatus3(t *testing.T) {
	for _, denied := range []string{"_kcfg_clients", "_kcfg_dynamic_configs"} {
		withCluster(t, func(fx *fixture) {
			intercept(fx, kmsg.CreateTopics, func(r *kmsg.CreateTopicsRequest) kmsg.Response {
				if r.Topics[0].Topic != denied {
					return nil
				}
				return &kmsg.CreateTopicsResponse{Version: r.Version, Topics: []kmsg.CreateTopicsResponseTopic{{Topic: denied, ErrorCode: kerr.TopicAuthorizationFailed.Code}}}
			})
			r := fx.run("setup")
			assert.Equal(t, exitNotAuthorized, r.code, r.err)
			assert.NotContains(t, r.out, denied)
		})
	}
}

func TestSetupNamesTheTransactionSettingsOnOneBroker(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		intercept(fx, kmsg.FindCoordinator, func(r *kmsg.FindCoordinatorRequest) kmsg.Response {
			return &kmsg.FindCoordinatorResponse{Version: r.Version, Coordinators: []kmsg.FindCoordinatorResponseCoordinator{{Key: r.CoordinatorKeys[0], ErrorCode: kerr.CoordinatorNotAvailable.Code}}}
		})
		r := fx.run("setup")
		assert.NotZero(t, r.code)
		assert.Regexp(t, "still waiting.*transaction.state.log.replication.factor=1", r.err)
		assert.Regexp(t, `transaction.state.log.replication.factor=1.*restart the brokers\n$`, r.err)
	})
}
