//go:build synctests

package cli

import (
	"context"
	"net"
	"strings"
	"syscall"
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
		assert.NotContains(fx, fx.mustRunLine("undo --dry-run"), note, "no pod can miss a removal")
	})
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

func TestCheckCountsSilentViolatorsAndStillFails(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("killed-1", nil), producerReport("killed-2", nil))
		assert.NotContains(fx, fx.run("check").out, "silent")
		time.Sleep(3 * time.Minute)
		fx.produceReports(producerReport("fixed", func(r *pushconfig.Report) {
			r.Configs = configs("acks", "delivery.timeout.ms=120000", "enable.idempotence=true", "retries=99")
		}))
		for format, want := range map[string]string{
			"table": `(?s)2 of 3 \(2 silent\).*--where "not silent"`,
			"junit": `\(2 silent\).*--where &#34;not silent&#34;`,
			"json":  `"silentClients": 2`,
		} {
			r := fx.run("check", "-o", format)
			assert.Equal(fx, exitViolation, r.code)
			assert.Regexp(fx, want, r.out)
		}
		assert.NotContains(fx, fx.mustRun("check", "--where", "not silent"), "silent")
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
