//go:build synctests

package cli

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// The bootstrap server is in staging, but the address that its broker advertises leads to prod.
func TestNoChangeFollowsAnAdvertisedAddressIntoAnotherCluster(t *testing.T) {
	withCluster(t, func(prod *fixture) {
		var network kfake.VirtualNetwork
		staging := kfake.MustCluster(kfake.NumBrokers(1), kfake.ClusterID("staging"), kfake.ListenFn(network.Listen), kfake.SeedTopics(1, "orders"))
		defer staging.Close()
		toProd, err := kgo.NewClient(prod.clientOpts...)
		require.NoError(prod, err)
		defer toProd.Close()
		for _, key := range []kmsg.Key{kmsg.IncrementalAlterConfigs, kmsg.AlterClientQuotas, kmsg.DescribeACLs, kmsg.CreateACLs, kmsg.CreateTopics} {
			intercept(prod, key, func(kmsg.Request) kmsg.Response {
				assert.Fail(prod, "prod has received "+key.Name())
				return nil
			})
		}
		const seed = "localhost:1"
		stagingAddr, prodAddr := staging.ListenAddrs()[0], prod.kfake.ListenAddrs()[0]
		fx := prod.withOpts(kgo.MaxVersions(kversion.V3_9_0()), kgo.SeedBrokers(seed), kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
			if addr == seed {
				return network.DialContext(ctx, "tcp", stagingAddr)
			}
			return kgox.Dialer(toProd)(ctx, "tcp", prodAddr)
		}))
		for _, line := range []string{"--topic orders --set retention.ms=30d", "--broker-defaults --set num.io.threads=9", "--user alice --set producer_byte_rate=9"} {
			fx.mustRunLine("alter -y " + line)
		}
		fx.mustRunLine("acls --application User:orders --if-no-acl deny --apply")
		for _, line := range []string{"alter -y --broker 0 --set num.io.threads=9", "setup", "setup --reports-only"} {
			r := fx.runLine(line + " --timeout 5s")
			assert.NotEqual(fx, exitOK, r.code, line)
			assert.Contains(fx, r.err, `leads to cluster "prod" instead of "staging"`, line)
		}
	}, kfake.ClusterID("prod"))
}

func TestCommandsUseTheBrokersClock(t *testing.T) {
	for _, offset := range []time.Duration{-3 * time.Hour, 3 * time.Hour} {
		withCluster(t, func(fx *fixture) {
			fx.shiftBrokersClock(offset)
			fx.mustRun("setup", "--interval", "1m")
			fx.produceReports(newReport("one", nil))
			assert.Contains(t, fx.mustRun("clients"), "reporting")
			end := formatTime(time.Now().Add(offset + time.Hour + time.Minute))
			assert.Contains(t, fx.runLine("alter --client-id orders --set heartbeat.interval.ms=1000 --for 1h --yes").out, "Done.")
			assert.Contains(t, fx.runLine(alterHeartbeat+" --dry-run").out, "When a trial ends at "+end+", heartbeat.interval.ms of 1 client goes from 1000 to 2000.")
			time.Sleep(62 * time.Minute)
			assert.Contains(t, fx.mustRun("clients"), "0 clients")
			assert.Contains(t, fx.mustRun("history"), "ended")
		})
	}
}

// Only a command's first connection reaches staging. All later ones reach prod, even those to the bootstrap server.
func TestACommandStaysWithTheClusterOfItsBootstrapServer(t *testing.T) {
	for name, versions := range map[string]*kversion.Versions{"with KIP-1242": kversion.Stable(), "without": kversion.V3_9_0()} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(prod *fixture) {
				var network kfake.VirtualNetwork
				staging := kfake.MustCluster(kfake.NumBrokers(1), kfake.ClusterID("staging"), kfake.ListenFn(network.Listen))
				defer staging.Close()
				prod.mustRun("setup")
				toProd, err := kgo.NewClient(prod.clientOpts...)
				require.NoError(prod, err)
				defer toProd.Close()
				export := prod.writeTempFile(prod.mustRunLine("describe --entity-type overrides -o yaml"))
				history := prod.mustRunLine("history -o json")
				answerAsStarting(staging, 1, 1) // the first command must wait for the cluster ID
				stagingAddr, prodAddr := staging.ListenAddrs()[0], prod.kfake.ListenAddrs()[0]

				for _, line := range []string{
					"alter --user alice --set acks=all --force unknown-target --yes", "suspend --yes", "resume --yes", "undo --user alice --yes",
					"setup --name staging", "setup --interval 7m", "apply --yes " + export, "restore --yes " + export,
					"clients", "status", "history", "describe --entity-type overrides",
				} {
					var hasConnected atomic.Bool
					r := prod.withOpts(kgo.MaxVersions(versions), kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
						if hasConnected.Swap(true) {
							return kgox.Dialer(toProd)(ctx, "tcp", prodAddr)
						}
						return network.DialContext(ctx, "tcp", stagingAddr)
					})).runLine(line + " --timeout 2s")
					assert.Equal(prod, exitTimedOut, r.code, line)
					assert.Regexp(prod, `leads to cluster "prod" instead of "staging"; .*check advertised\.listeners`, r.err, line)
				}
				assert.Equal(prod, history, prod.mustRunLine("history -o json"))
			}, kfake.ClusterID("prod"))
		})
	}
}

func withTwoSecondInterval(r *pushconfig.Report) { r.IntervalMillis = 2000 }

func TestTheREADMEsFirstOverrideWorksOnADistantCluster(t *testing.T) {
	testenv.Parallel(t)
	for _, delay := range []time.Duration{80 * time.Millisecond, 150 * time.Millisecond, 250 * time.Millisecond} {
		for run := range 2 { // a client's partition is random
			t.Run(fmt.Sprint(delay, " ", run), func(t *testing.T) {
				withCluster(t, func(fx *fixture) {
					fx.Cleanup(func() { time.Sleep(time.Minute) }) // lets the delayed requests end
					distant := fx.withRoundTrip(delay)
					succeed := func(line string) string {
						r := distant.runLine(line)
						require.Equal(fx, exitOK, r.code, "%s\n%s%s", line, r.out, r.err)
						return r.out
					}
					succeed("setup --interval 2s")
					topic := fx.newReplicatedTopic("healthy", 1, kerr.NotEnoughReplicas)
					producer := fx.newLeaderAckProducer(kgo.ClientID("orders-api"))
					fx.produceEvery(producer, topic, time.Second, time.Minute)
					consumer, err := client.New(fx.withOpts(kgo.ClientID("billing"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics(topic.name)).clientOpts)
					require.NoError(fx, err)
					defer consumer.Close()
					time.Sleep(10 * time.Second)

					assert.Regexp(fx, `billing .* reporting .*\norders-api .* reporting `, succeed("clients"))
					for _, change := range []string{"orders-api --set acks=all", "billing --set session.timeout.ms=60000"} {
						assert.Contains(fx, succeed("alter --client-id "+change+" --yes --watch"), "applied by 1 of 1 client")
					}
					assert.Equal(fx, "60000", consumer.Status().Effective["session.timeout.ms"])
					succeed("undo LAST --yes --watch")
					assert.Equal(fx, "45000", consumer.Status().Effective["session.timeout.ms"])
					assert.Equal(fx, "all", producer.Status().Effective["acks"])
				})
			})
		}
	}
}

func TestASlowReadMeasuresAgesAtItsStartByTheBrokersClock(t *testing.T) {
	for name, read := range map[string]func(*admin.Client, context.Context) (admin.Reports, error){
		"Reports": (*admin.Client).Reports,
		"Follower": func(a *admin.Client, ctx context.Context) (admin.Reports, error) {
			follower := a.Follow()
			defer follower.Close()
			reports, _, err := follower.Read(ctx)
			return reports, err
		},
	} {
		for _, offset := range []time.Duration{-3 * time.Hour, 0, 3 * time.Hour} {
			withCluster(t, func(fx *fixture) {
				fx.shiftBrokersClock(offset)
				fx.mustRunLine("setup --interval 2s")
				fx.repeatReport(newReport("healthy", withTwoSecondInterval), 0, 2*time.Second)
				for _, instance := range []string{"expired", "silent"} {
					fx.produceReports(newReport(instance, withTwoSecondInterval))
					time.Sleep(4500 * time.Millisecond)
				}
				cl, err := kgo.NewClient(fx.withRoundTrip(250 * time.Millisecond).clientOpts...)
				require.NoError(fx, err)
				defer cl.Close()
				a, err := admin.New(cl)
				require.NoError(fx, err)

				began := time.Now()
				reports, err := read(a, fx.Context())
				require.NoError(fx, err)
				require.Greater(fx, time.Since(began), 8*time.Second)
				isSilent := make(map[string]bool)
				for i := range reports.Clients {
					isSilent[reports.Clients[i].Instance] = reports.Clients[i].Silent
				}
				assert.Equal(fx, map[string]bool{"healthy": false, "silent": true}, isSilent, "%s, %v", name, offset)
				assert.WithinDuration(fx, time.Now().Add(offset), a.Now(), time.Second)
			})
		}
	}
}

func TestAReadOfMinutesDoesNotTakeAFailingProducerForReplaced(t *testing.T) {
	for _, line := range []string{"status", "status --watch", "show rejected"} {
		for pause, isFailing := range map[time.Duration]bool{time.Minute: true, time.Hour: false} {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup")
				fx.mustRunLine("alter --user alice --set acks=all --force unknown-target --yes")
				fx.repeatReport(producerReport("rejected", rejectedOn("orders")), 0, pause)
				fx.repeatReport(producerReport("healthy", withAcksAll("")), reportPartitions-1, time.Minute)
				time.Sleep(3 * time.Minute)
				began := time.Now()
				r := fx.withRoundTrip(4 * time.Second).runLine(line + " --timeout 10m")
				assert.Greater(fx, time.Since(began), 3*time.Minute)
				assert.NotEmpty(fx, r.out, r.err)
				assert.Equal(fx, isFailing, strings.Contains(r.out, "failing"), "%s\n%s", line, r.out)
				time.Sleep(time.Minute) // lets the delayed requests end
			})
		}
	}
}

func TestASilentBrokerHidesNoClientOfAnotherBroker(t *testing.T) {
	withSilentCluster(t, 0, leaderNode, func(c *silentCluster) {
		require.NoError(c, c.kfake.MoveTopicPartition("_kcfg_clients", 1, otherNode))
		c.withOpts(kgo.Dialer(c.network.DialContext)).repeatReport(producerReport("healthy", withTwoSecondInterval), 0, 2*time.Second)
		time.Sleep(time.Second)
		for name, dial := range silences {
			r := c.runDuring(dial, "clients")
			assert.Contains(c, r.err, "some clients are missing", name)
			assert.Regexp(c, ` producer .* reporting `, r.out, name)
		}
	})
}

// withDistantClients calls fn with a round trip of 250 ms, after a setup and a report in every partition. The last client
// uses an override if usesOverride is set.
func withDistantClients(t *testing.T, usesOverride bool, fn func(distant *fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.Cleanup(func() { time.Sleep(time.Minute) }) // lets the delayed requests end
		fx.mustRunLine("setup --reports-only")
		for partition := range int32(reportPartitions) {
			r := producerReport(fmt.Sprint(partition), nil)
			if usesOverride && partition == reportPartitions-1 {
				withAcksAll("")(&r)
			}
			fx.repeatReport(r, partition, time.Minute)
		}
		time.Sleep(time.Second)
		fn(fx.withRoundTrip(250 * time.Millisecond))
	})
}

func TestHelpExamplesWork(t *testing.T) {
	t.Chdir("testdata")
	withDemo(t, func(fx *fixture) {
		for _, cmd := range new(app).rootCommand().Commands() {
			assert.NotEmpty(fx, cmd.Example, cmd.Name())
			for line := range strings.SplitSeq(cmd.Example, "\n") {
				args := splitArgs(line)
				assert.Equal(fx, "kcfg", args[0], line)
				if cmd.Name() == "broker" || cmd.Name() == "serve" {
					continue // these commands use real sockets and run until interrupted
				}
				if args[1] == "confirm" {
					fx.outliveTrials()
				}
				r := fx.run(args[1:]...)
				if cmd.Name() == "restore" {
					assert.Contains(fx, r.err, "already has overrides", line)
					continue
				}
				assert.NotEmpty(fx, r.out, line)
				assert.Contains(fx, []int{exitOK, exitViolation, exitTimedOut}, r.code, "%s: %s", line, r.err)
			}
		}
	})
}

// withSuspendedOverride calls fn with a cluster that has a name, an interval, a report and a suspended override.
func withSuspendedOverride(t *testing.T, fn func(*fixture, *fakebroker.Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		b, err := fakebroker.New(fakebroker.Listen(network.Listen))
		require.NoError(t, err)
		t.Cleanup(b.Close)
		fx := &fixture{T: t, kfake: b.Kfake(), clientOpts: []kgo.Opt{kgo.SeedBrokers(b.Addrs()...), kgo.Dialer(network.DialContext)}}
		fx.mustRunLine("setup --name production --interval 1m")
		fx.produceReports(newReport("a", nil))
		fx.mustRunLine(alterHeartbeat)
		fx.mustRunLine("suspend --yes")
		fn(fx, b)
	})
}

// editFetches passes the partition of each Fetch response to edit.
func editFetches(b *fakebroker.Cluster, edit func(*kmsg.FetchResponseTopicPartition)) {
	b.Script(fakebroker.Fault{Keys: []int16{kmsg.Fetch.Int16()}, Count: -1, Edit: func(_ kmsg.Request, resp kmsg.Response) {
		edit(&resp.(*kmsg.FetchResponse).Topics[0].Partitions[0])
	}})
}

func TestRedirectedCommandsNameTheSelectorAndChangeNothing(t *testing.T) {
	withSuspendedOverride(t, func(fx *fixture, b *fakebroker.Cluster) {
		exported, history := fx.runLine(exportOverrides).out, fx.mustRunLine("history")
		require.Contains(fx, exported, "suspension:")
		editFetches(b, func(p *kmsg.FetchResponseTopicPartition) {
			p.RecordBatches = nil
			p.PreferredReadReplica = 1
		})
		for _, line := range []string{
			"status", "clients", "history", exportOverrides, alterHeartbeat, "suspend --yes", "resume --yes",
			"setup", "setup --interval 2m", "restore --yes " + fx.writeTempFile(exported),
		} {
			r := fx.runLine(line)
			assert.Equal(fx, exitFailed, r.code, line)
			assert.Contains(fx, r.err, "replica.selector.class", line)
			assert.NotRegexp(fx, `kcfg (setup|restore)`, r.out+r.err, line)
		}
		b.ClearScript()
		assert.Equal(fx, exported, fx.runLine(exportOverrides).out)
		assert.Equal(fx, history, fx.mustRunLine("history"))
	})
}

func TestCommandsPrintTheSameAfterADamagedResponse(t *testing.T) {
	for line, word := range map[string]string{exportOverrides: "heartbeat.interval.ms", "history": "production", "clients": "host-1"} {
		withSuspendedOverride(t, func(fx *fixture, b *fakebroker.Cluster) {
			want := fx.runLine(line)
			require.Equal(fx, exitOK, want.code, want.err)
			var wasDamaged atomic.Bool
			editFetches(b, func(p *kmsg.FetchResponseTopicPartition) {
				if i := bytes.Index(p.RecordBatches, []byte(word)); i >= 0 && !wasDamaged.Swap(true) {
					p.RecordBatches = bytes.Clone(p.RecordBatches)
					p.RecordBatches[i] ^= 1
				}
			})
			assert.Equal(fx, want, fx.runLine(line), line)
			assert.True(fx, wasDamaged.Load(), line)
		})
	}
}

func TestAlterAndDescribeFlagsImplyTheCommand(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("--alter", "--topic", "orders", "--add-config", "segment.ms=1234")
		assert.Contains(t, fx.mustRun("--describe", "--topic", "orders"), "1234")
		assert.Contains(t, fx.mustRun("--describe", "--entity-type", "clients"), "Nothing is set", "clients is also the name of a command")
	})
}

func TestCommandsWarnOnceOfAMirroredHeaderUntilSetupReplacesIt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		r := &kgo.Record{Topic: "_kcfg_dynamic_configs"}
		r.Key, r.Value = (&dynconfig.Header{Version: 1, Cluster: "east", IntervalMillis: 60_000}).Encode()
		require.NoError(fx, cl.ProduceSync(fx.Context(), r).FirstErr())

		for _, args := range []string{"status", "status --output json", "describe --entity-type users", "describe --entity-type overrides", "suspend -y", "resume -y", "setup"} {
			got := fx.runLine(args)
			assert.Equal(fx, exitOK, got.code, args)
			assert.Regexp(fx, `^kcfg: topic _kcfg_dynamic_configs .*exclude the topic from the mirror, and then run "kcfg setup"\n$`, got.err, args)
			assert.NotContains(fx, got.out, "mirror", args)
		}
		fx.mustRun("status")
	})
}

func TestCommandsWarnOfAMirroredOverrideUntilSetupHasRun(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --force unknown-target -y")
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		// Bob's record stands for one whose counterpart compaction has already deleted.
		for _, user := range []string{"bob", "alice"} {
			r := &kgo.Record{Topic: "_kcfg_dynamic_configs"}
			r.Key, r.Value = (&dynconfig.Override{Entity: dynconfig.User(user), Key: "acks"}).Encode("east")
			require.NoError(fx, cl.ProduceSync(fx.Context(), r).FirstErr())
			for _, line := range []string{"suspend -y", "suspend -y", "resume -y", "resume -y"} {
				require.Equal(fx, exitOK, fx.runLine(line).code, line)
			}
			assert.Contains(fx, fx.run("history").err, "exclude the topic from the mirror", user)
			fx.run("setup")
			assert.Empty(fx, fx.run("history").err, user)
		}
	})
}

func TestCommandsWorkOnAGrownOverridesTopic(t *testing.T) {
	const topic, export = "_kcfg_dynamic_configs", "describe --entity-type overrides --output yaml"
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		grown, err := kadm.NewClient(cl).UpdatePartitions(fx.Context(), 6, topic)
		require.NoError(fx, err)
		require.NoError(fx, grown.Error())

		fx.mustRunLine(alterHeartbeat + " --force unknown-target")
		for _, args := range []string{"setup", "setup --interval 1m", "suspend --dry-run", "suspend --yes", "resume --yes --output json"} {
			fx.mustRunLine(args)
		}

		exported := fx.mustRunLine(export)
		require.Contains(fx, exported, "heartbeat.interval.ms")
		fx.dropTopic(topic)
		fx.mustRun("restore", "--yes", fx.writeTempFile(exported))
		assert.Equal(fx, exported, fx.mustRunLine(export))
	})
}

func TestMessagesAboutReplicasDescribePartitionZeroOfTheOverridesTopic(t *testing.T) {
	const topic = "_kcfg_dynamic_configs"
	for name, tt := range map[string]struct {
		first, added []int32 // the replicas in sync
		warns        bool
	}{
		"only partition 0 lacks replicas": {[]int32{0}, []int32{0, 1, 2}, true},
		"partition 0 lacks more":          {[]int32{0}, []int32{0, 1}, true},
		"only the others lack replicas":   {[]int32{0, 1, 2}, []int32{0}, false},
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.mustRunLine(alterHeartbeat + " --force unknown-target")
			fx.mustRunLine("alter -y --topic " + topic + " --set min.insync.replicas=2")
			replicas := []int32{0, 1, 2}
			fx.describeReplicas(0, map[string][]int32{topic: tt.first}, kmsg.MetadataResponseTopicPartition{Partition: 1, Replicas: replicas, ISR: tt.added})
			assert.Equal(fx, tt.warns, strings.Contains(fx.mustRunLine("undo LAST --dry-run"), topic+" has 1 of 3 replicas in sync and needs 2"), name)

			var down atomic.Bool
			down.Store(true)
			fx.failRequests(kmsg.InitProducerID, kerr.CoordinatorNotAvailable, &down)
			assert.Equal(fx, tt.warns, strings.Contains(fx.runLine("undo LAST --yes").err, "replicas are missing: topic "+topic+" has 1 of 3"), name)
		})
	}
}

const exportOverrides = "describe --entity-type overrides -o yaml"

func TestCommandsWarnWhileOverridesCanExpire(t *testing.T) {
	const prefix, forever = " --topics-prefix team", "9223372036854775807"
	for settings, warnings := range map[string]int{
		"delete":                       1,
		"compact,delete":               1,
		"delete --set retention.ms=-1": 0,
		"delete --set retention.ms=-1 --set retention.bytes=1000000":         1,
		"delete --set retention.ms=" + forever:                               0,
		"delete --set retention.ms=-1 --set retention.bytes=" + forever:      0,
		"delete --set retention.bytes=1000000 --set retention.ms=" + forever: 1,
		"compact --set retention.ms=100000":                                  0,
	} {
		withCluster(t, func(fx *fixture) {
			fx.mustRunLine("setup" + prefix)
			for _, line := range []string{"status", exportOverrides, setAcksAll + unguarded + " --dry-run"} {
				healthy := fx.mustRunLine(line + prefix)
				fx.setTopicConfigs("team_kcfg_dynamic_configs", strings.Split("cleanup.policy="+settings, " --set ")...)
				r := fx.runLine(line + prefix)
				want := exitOK
				if line == "status" && warnings > 0 {
					want = exitFailed
				}
				assert.Equal(fx, want, r.code, "%s with %s", line, settings)
				assert.Equal(fx, healthy, r.out)
				count := strings.Count(r.err, `delete old overrides; run "kcfg setup`+prefix)
				assert.Equal(fx, warnings, count, "%s with %s", line, settings)
				for _, silent := range []string{"suspend -y", "resume -y", "setup"} {
					fx.mustRunLine(silent + prefix)
				}
			}
		})
	}
}

func TestAnUnansweredRetentionCheckEndsEarly(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.kfake.ControlKey(kmsg.DescribeConfigs.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			fx.kfake.KeepControl()
			return nil, nil, true
		})
		for line, seconds := range map[string]int{
			"status":                                 3,
			"status --timeout 1s":                    1,
			exportOverrides:                          1,
			setAcksAll + unguarded + " --timeout 1s": 1,
		} {
			began := time.Now()
			fx.mustRunLine(line)
			assert.InDelta(fx, seconds, time.Since(began).Seconds(), 0.2, line)
		}
	})
}

func TestARepeatedPlanWarnsOfRetentionOnce(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("one", nil))
		fx.setTopicConfigs("_kcfg_dynamic_configs", "cleanup.policy=delete")
		in, operator := io.Pipe()
		go func() {
			time.Sleep(time.Second)
			fx.runLine(setAcksOne + unguarded)
			_, _ = io.WriteString(operator, strings.Repeat("yes\n", 2))
		}()
		r := fx.runInteractive(in, strings.Fields(setAcksAll)...)
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, r.err, "The updated plan follows")
		assert.Equal(fx, 1, strings.Count(r.err, "delete old overrides"))
	})
}

func TestTheRetentionWarningAdvisesARestoreOnceTheHeaderIsGone(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const topic, prefix = "team_kcfg_dynamic_configs", " --topics-prefix team"
		fx.mustRunLine("setup" + prefix)
		fx.mustRunLine(setAcksAll + unguarded + prefix)
		export := fx.writeTempFile(fx.mustRunLine(exportOverrides + prefix))
		fx.setTopicConfigs(topic, "cleanup.policy=delete")
		require.NoError(fx, fx.kfake.DeleteRecords(topic, 0, fx.kfake.PartitionInfo(topic, 0).HighWatermark))
		warning := func() string {
			line, _, _ := strings.Cut(fx.runLine("status"+prefix).err, "\n")
			assert.Contains(fx, line, "delete old overrides")
			return line
		}
		assert.Contains(fx, warning(), `run "kcfg restore FILE`+prefix)
		assert.NotContains(fx, warning(), "setup")

		denied := fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1})
		assert.NotContains(fx, warning(), "setup", "the header is unknown")
		denied.Remove()

		fx.mustRunLine("restore --yes " + export + prefix)
		assert.Contains(fx, fx.mustRunLine("status"+prefix), "acks=all")

		fx.setTopicConfigs(topic, "cleanup.policy=delete")
		require.NoError(fx, fx.kfake.DeleteRecords(topic, 0, fx.kfake.PartitionInfo(topic, 0).HighWatermark))
		mirror, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer mirror.Close()
		key, value := (&dynconfig.Header{Version: 1, Cluster: "other", IntervalMillis: 60_000}).Encode()
		require.NoError(fx, mirror.ProduceSync(fx.Context(), &kgo.Record{Topic: topic, Key: key, Value: value}).FirstErr())
		assert.Regexp(fx, "besides, it was set up for another cluster.*kcfg restore FILE"+prefix, warning())
	})
}

func TestTheRetentionWarningDoesNotCallAHiddenHeaderGone(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const topic = "_kcfg_dynamic_configs"
		fx.mustRun("setup")
		fx.setTopicConfigs(topic, "cleanup.policy=delete")
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Topic: topic, Err: kerr.TopicAuthorizationFailed, Count: -1})
		warning, _, _ := strings.Cut(fx.run("status").err, "\n")
		assert.Contains(fx, warning, "delete old overrides; the next step depends on whether the topic still has its header")
	})
}

func TestThePrefixVariableIsTheDefaultOfTheFlag(t *testing.T) {
	t.Setenv("KCFG_TOPICS_PREFIX", "shop.\r\n")
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		assert.NotNil(t, fx.kfake.TopicInfo("shop._kcfg_clients"))
		assert.Nil(t, fx.kfake.TopicInfo("_kcfg_clients"))
		const change = "alter --user alice --set acks=all --force unknown-target"
		assert.Contains(t, fx.mustRunLine(change+" --dry-run -o yaml"), `topicsPrefix: "shop."`)
		assert.Regexp(t, `(?s)Topics prefix: shop\..*kcfg undo \d+ --topics-prefix shop\.`, fx.mustRunLine(change+" --yes"))
		assert.Contains(t, fx.runLine("undo --user alice --yes").err, "--topics-prefix shop.")
		fx.mustRun("setup", "--topics-prefix", "other.")
		assert.NotNil(t, fx.kfake.TopicInfo("other._kcfg_clients"))
		fx.Setenv("KCFG_TOPICS_PREFIX", "\n")
		fx.mustRun("setup")
		assert.NotNil(t, fx.kfake.TopicInfo("_kcfg_clients"))
	})
}

// The brokers of a silentCluster.
const (
	leaderNode      = iota // leads both topics
	coordinatorNode        // coordinates the transactions
	otherNode              // has nothing of kcfg's
)

// silences are the ways in which a listed broker fails to answer.
var silences = map[string]dialFunc{
	"refuses": new(memnet.Network).DialContext,
	"mute":    dialMute,
	"hangs up": func(context.Context, string, string) (net.Conn, error) {
		local, remote := net.Pipe()
		go func() {
			_, _ = remote.Read(make([]byte, 1<<10))
			_ = remote.Close()
		}()
		return local, nil
	},
	"drops packets": func(ctx context.Context, network, _ string) (net.Conn, error) {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(10 * time.Second): // kgo's dial timeout
			return nil, &net.OpError{Op: "dial", Net: network, Err: os.ErrDeadlineExceeded}
		}
	},
}

// silentCluster has three brokers, one override and one reporting client.
type silentCluster struct {
	*fixture
	network *memnet.Network
	addrs   []string
	dialers sync.Map // replaces the dialer of an address
}

// withSilentCluster runs fn on a cluster in which groupNode coordinates the client's group. kgo seeds its choice of
// brokers with the clock, so each run starts at another time.
func withSilentCluster(t *testing.T, run int, groupNode int32, fn func(*silentCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Duration(run) * 7919 * time.Microsecond)
		c := &silentCluster{network: &memnet.Network{Latency: 5 * time.Millisecond}}
		fake, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.ListenFn(c.network.Listen))
		require.NoError(t, err)
		t.Cleanup(fake.Close)
		c.addrs = fake.ListenAddrs()
		c.fixture = &fixture{t, fake, []kgo.Opt{kgo.SeedBrokers(c.addrs[leaderNode]), kgo.Dialer(c.dial)}, 0}
		c.mustRun("setup")
		c.lead(leaderNode, "_kcfg_clients", "_kcfg_dynamic_configs")
		for fake.CoordinatorFor("_kcfg_dynamic_configs") != coordinatorNode {
			fake.RehashCoordinators()
		}
		group := "billing"
		for i := 0; fake.CoordinatorFor(group) != groupNode; i++ {
			group = fmt.Sprint("billing-", i)
		}
		c.produceReports(newReport("one", func(r *pushconfig.Report) { r.Group, r.IntervalMillis = group, 3_600_000 }))
		c.mustRunLine(alterHeartbeat)
		fn(c)
	})
}

func (c *silentCluster) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if dial, ok := c.dialers.Load(addr); ok {
		return dial.(dialFunc)(ctx, network, addr)
	}
	return c.network.DialContext(ctx, network, addr)
}

func (c *silentCluster) lead(node int32, topics ...string) {
	for _, topic := range topics {
		for _, p := range c.kfake.PartitionInfos(topic) {
			require.NoError(c, c.kfake.MoveTopicPartition(topic, p.Partition, node))
		}
	}
}

// silentResult is the result of a command, its duration, and how many changes it has added to the history.
type silentResult struct {
	runResult
	took    time.Duration
	changes int
}

// runDuring runs a command while dial replaces the connections to otherNode.
func (c *silentCluster) runDuring(dial dialFunc, line string) (r silentResult) {
	countChanges := func() int { return strings.Count(c.mustRunLine("history -o json"), `"id":`) }
	before, start := countChanges(), time.Now()
	c.dialers.Store(c.addrs[otherNode], dial)
	r.runResult = c.runLine(line)
	r.took = time.Since(start)
	c.dialers.Clear()
	r.changes = countChanges() - before
	return r
}

func (r silentResult) assertStored(t *testing.T, within time.Duration) {
	t.Helper()
	assert.Equal(t, exitOK, r.code, r.err)
	assert.Equal(t, 1, r.changes)
	assert.LessOrEqual(t, r.took, within)
}

func TestEveryChangeIsStoredWhileAnUnneededBrokerIsSilent(t *testing.T) {
	testenv.Parallel(t)
	run := 0
	for _, command := range []string{"alter", "quota and override", "apply", "undo", "confirm", "suspend", "resume"} {
		for _, silence := range slices.Sorted(maps.Keys(silences)) {
			run++
			t.Run(command+"/"+silence, func(t *testing.T) {
				withSilentCluster(t, run, leaderNode, func(c *silentCluster) {
					r := c.runDuring(silences[silence], countingCommands[command](c.fixture)+" --yes --max-clients 1")
					r.assertStored(c.T, 20*time.Second) // each discovery can take 2 seconds
				})
			})
		}
	}
}

func TestAnUnknownTargetIsExplainedByUnreadReportsBeforeASuggestion(t *testing.T) {
	withSilentCluster(t, 0, leaderNode, func(c *silentCluster) {
		const (
			alter  = "alter --client-id order --set heartbeat.interval.ms=1000"
			caveat = "some reports could not be read"
		)
		file := c.writeTempFile("{version: 1, cluster: kfake, overrides: [{user: alice, clientId: order, key: acks, value: all}]}")
		own := kgo.StickyKeyPartitioner(nil).ForTopic("").Partition(&kgo.Record{Key: []byte("one")}, 12)
		require.NoError(c, c.kfake.MoveTopicPartition("_kcfg_clients", int32(own+1)%12, otherNode))
		run := func(line string) runResult {
			return c.runInteractive(strings.NewReader("yes\n"), strings.Fields(line)...)
		}
		for _, line := range []string{alter, alter + " --user alice", "apply " + file} {
			c.dialers.Store(c.addrs[otherNode], silences["mute"])
			r := run(line)
			assert.Equal(c, exitFailed, r.code, r.err)
			assert.Regexp(c, caveat+".*did you mean .*orders", r.out+r.err)

			c.dialers.Clear()
			r = run(line)
			assert.Equal(c, exitFailed, r.code, r.err)
			assert.Contains(c, r.out+r.err, "did you mean")
			assert.NotContains(c, r.out+r.err, caveat)
		}
	})
}

// delayedConn delays each request.
type delayedConn struct {
	net.Conn
	delay time.Duration
}

func (c delayedConn) Write(b []byte) (int, error) {
	time.Sleep(c.delay)
	return c.Conn.Write(b)
}

func TestAChangeGetsPastASlowLeaderWithEnoughTimeout(t *testing.T) {
	for _, line := range []string{"suspend", "undo 2", "alter --user alice --set heartbeat.interval.ms=2500 --for 4h"} {
		withSilentCluster(t, 0, leaderNode, func(c *silentCluster) {
			c.lead(otherNode, "_kcfg_dynamic_configs")
			slow := func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := c.network.DialContext(ctx, network, addr)
				return delayedConn{conn, 3 * time.Second}, err
			}
			r := c.runDuring(slow, line+" --yes --timeout 20s")
			assert.Equal(c, exitTimedOut, r.code, r.err)
			assert.Zero(c, r.changes)
			c.runDuring(slow, line+" --yes --timeout 1m").assertStored(c.T, 2*time.Minute)
			time.Sleep(time.Minute) // lets the delayed requests end
		})
	}
}

func TestASilentGroupCoordinatorStopsAChangeOnlyWithMaxClients(t *testing.T) {
	for silence, dial := range silences {
		t.Run(silence, func(t *testing.T) {
			withSilentCluster(t, 0, otherNode, func(c *silentCluster) {
				r := c.runDuring(dial, "undo LAST --yes --max-clients 5")
				assert.Equal(c, exitUnreliablePlan, r.code, r.err)
				assert.Zero(c, r.changes)

				c.runDuring(dial, "undo LAST --yes").assertStored(c.T, 25*time.Second)
				r = c.runDuring(dial, shortenSession+" --timeout 10s")
				r.assertStored(c.T, 20*time.Second)
				assert.Contains(c, r.err, "groups may have more members")
				assert.NotContains(c, r.err, "could not check for quotas")
			})
		})
	}
}

const shortenSession = "alter --user alice --set session.timeout.ms=30000 --yes"

func TestASlowCoordinatorStillCountsItsMembers(t *testing.T) {
	withSilentCluster(t, 0, otherNode, func(c *silentCluster) {
		for _, key := range []kmsg.Key{kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe, kmsg.ShareGroupDescribe} {
			c.kfake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				c.kfake.KeepControl()
				c.kfake.SleepControl(func() { time.Sleep(9 * time.Second) })
				return nil, nil, false
			})
		}
		r := c.runDuring(c.network.DialContext, shortenSession)
		r.assertStored(c.T, 30*time.Second)
		assert.Greater(c, r.took, 27*time.Second)
		assert.NotContains(c, r.err, "groups may have more members")
	})
}

func TestUnansweredQuotasDoNotUseUpTheTimeOfTheWrite(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.kfake.ControlKey(kmsg.DescribeClientQuotas.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			fx.kfake.KeepControl()
			return nil, nil, true
		})
		r := fx.runLine(shortenSession)
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, r.err, "could not check for quotas")
		fx.mustRunLine("suspend --yes")
		start := time.Now()
		r = fx.runLine("resume --yes")
		assert.Less(fx, time.Since(start), 4*time.Second)
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, r.err, "could not check for quotas")
	})
}

// answerAsStarting answers Metadata requests from first to last as a starting broker does. It returns the number of
// requests, which counts from 1.
func answerAsStarting(c *kfake.Cluster, first, last int32) *atomic.Int32 {
	requests := new(atomic.Int32)
	c.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if n := requests.Add(1); n < first || n > last {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.MetadataResponse)
		for _, t := range req.(*kmsg.MetadataRequest).Topics {
			resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: t.Topic, ErrorCode: kerr.UnknownTopicOrPartition.Code})
		}
		return resp, nil, true
	})
	return requests
}

func TestACommandHasTheSameResultWhicheverRequestAStartingBrokerAnswers(t *testing.T) {
	withReportingClient := func(fn func(fx *fixture)) {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(newReport("one", nil))
			fn(fx)
		})
	}
	for _, line := range []string{
		"status", "setup --interval 1m", "setup --topics-prefix new.", "acls --apply --operator ops --if-no-acl allow", "describe --entity-type brokers --all",
	} {
		var want runResult
		var requests int32
		withReportingClient(func(fx *fixture) {
			count := answerAsStarting(fx.kfake, 0, 0)
			want = fx.runLine(line)
			requests = count.Load()
		})
		require.Equal(t, exitOK, want.code, want.err)
		require.Greater(t, requests, int32(1))
		for n := range requests {
			withReportingClient(func(fx *fixture) {
				answerAsStarting(fx.kfake, n+1, n+1)
				got := fx.runLine(line)
				assert.Equal(fx, exitOK, got.code, "%s, request %d: %s", line, n+1, got.err)
				assert.Equal(fx, want.out, got.out, "%s, request %d", line, n+1)
			})
		}
	}
}

func TestACommandTimesOutWhileItsBootstrapServerIsStarting(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		answerAsStarting(fx.kfake, 1, math.MaxInt32)
		r := fx.run("clients")
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Contains(fx, r.err, "still starting")
		assert.NotContains(fx, r.err, "restore")
	})
}

// demandRebootstrap answers Metadata requests with REBOOTSTRAP_REQUIRED for a while, as a gateway can.
func demandRebootstrap(c *kfake.Cluster, d time.Duration) {
	end := time.Now().Add(d)
	c.ControlKey(kmsg.Metadata.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if time.Now().After(end) {
			return nil, nil, false
		}
		return &kmsg.MetadataResponse{Version: req.GetVersion(), ErrorCode: kerr.RebootstrapRequired.Code}, nil, true
	})
}

func TestACommandOutlastsAShortDemandToRebootstrap(t *testing.T) {
	for _, line := range []string{"status", "setup --interval 1m", "alter --user alice --set acks=all --force unknown-target --yes"} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			demandRebootstrap(fx.kfake, 2*time.Second)
			r := fx.runLine(line)
			assert.Equal(fx, exitOK, r.code, "%s: %s", line, r.err)
		})
	}
}

func TestACommandNamesALastingDemandToRebootstrap(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		demandRebootstrap(fx.kfake, time.Hour)
		r := fx.run("status")
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Contains(fx, r.err, "REBOOTSTRAP_REQUIRED")
		assert.NotContains(fx, r.err, "still starting")
	})
}

type dialFunc = func(context.Context, string, string) (net.Conn, error)

// dialMute connects to a server that reads everything and writes nothing.
func dialMute(context.Context, string, string) (net.Conn, error) {
	local, remote := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, remote) }()
	return local, nil
}

func TestTimeoutEndsACommandWhoseBrokerIsMute(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for _, line := range []string{
			"clients", "show orders", "drift", "check", "status --watch", "history", "describe --entity-type overrides",
			"describe --topic orders", alterHeartbeat, "confirm -y", "undo LAST -y", "suspend -y", "resume -y", "setup",
			"acls --operator ann --if-no-acl allow --apply", "restore -y " + fx.writeTempFile(emptyBackup), "apply -y " + fx.writeTempFile(emptyBackup),
		} {
			fx.muteAfter(0).assertTimesOut(line)
			fx.muteAfter(1).assertTimesOut(line)
		}
	})
}

func TestTimeoutEndsATLSHandshake(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.withOpts(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			raw, _ := dialMute(ctx, network, addr)
			conn := tls.Client(raw, &tls.Config{ServerName: "broker"})
			return conn, conn.HandshakeContext(ctx)
		})).assertTimesOut("history")
	})
}

func withLogin(t *testing.T, fn func(*fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fn(fx.withOpts(kgo.SASL(plain.Auth{User: "ann", Pass: "x"}.AsMechanism())))
	}, kfake.EnableSASL(), kfake.Superuser("PLAIN", "ann", "x"))
}

func TestTimeoutEndsAuthentication(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.SASLHandshake, kmsg.SASLAuthenticate} {
		withLogin(t, func(fx *fixture) {
			fx.kfake.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, nil, true })
			fx.assertTimesOut("history")
		})
	}
}

func TestTimeoutNamesTheErrorThatIsBeingRetried(t *testing.T) {
	withLogin(t, func(fx *fixture) {
		fx.kfake.ControlKey(kmsg.SASLHandshake.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, io.EOF, true })
		assert.Contains(fx, fx.muteAfter(1).assertTimesOut("history"), "EOF")
	})
}

func TestTimeoutAtALaterSeedDoesNotHideAWrongPassword(t *testing.T) {
	withLogin(t, func(fx *fixture) {
		intercept(fx, kmsg.SASLAuthenticate, func(req *kmsg.SASLAuthenticateRequest) kmsg.Response {
			return &kmsg.SASLAuthenticateResponse{Version: req.Version, ErrorCode: kerr.SaslAuthenticationFailed.Code}
		})
		seeds := kgo.SeedBrokers(slices.Repeat(fx.kfake.ListenAddrs(), 2)...)
		r := fx.withOpts(seeds).muteAfter(1).runLine("history --timeout 2s")
		assert.Equal(fx, exitNotAuthorized, r.code, r.err)
		assert.NotContains(fx, r.err, "--timeout")
	})
}
