//go:build synctests

package cli

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAlterPlansWatchesAndRemovesAnOverride(t *testing.T) {
	withDemo(t, func(fx *fixture) {
		time.Sleep(demoWarmUp)
		change := []string{"alter", "--client-id", "orders-api", "--set", "acks=1", "--set", "producer_byte_rate=1e9", "--user", "team-orders"}
		fx.assertGolden("plan-acks", fx.blockedPlan(strings.Join(change, " ")))
		assert.Regexp(t, "^Nothing is set.\n", fx.mustRun("describe", "--user", "team-orders", "--client-id", "orders-api"), "nothing is changed")

		start := time.Now()
		watched := fx.mustRun(append(change, "--watch", "--reason", "slow disks", "--yes", "--force", "violation")...)
		assert.Less(t, time.Since(start), time.Minute)
		assert.Contains(t, watched, "acks=1: applied by 1 of 3 clients; 2 not applicable: an idempotent producer")
		fx.runGolden("describe-users", "describe", "--entity-type", "users")
		assert.Contains(t, fx.mustRun("describe", "--user", "User:team-orders"), "set by ANONYMOUS")
		fx.runGolden("describe-users.json", "describe", "--user", "team-orders", "--client-id", "orders-api", "-o", "json")

		removed := fx.mustRun("alter", "--user", "team-orders", "--client-id", "orders-api", "delete", "acks", "producer_byte_rate", "--yes", "--watch", "-o", "json")
		assert.Contains(t, removed, `"applied": 3`)
		assert.Contains(t, removed, `"done": true`)
	})
}

func TestWatchCountsRefusedSilentAndPendingClients(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup", "--interval", "1m")
		fx.produceReports(newReport("late", nil))
		time.Sleep(2 * time.Minute)
		fx.produceReports(newReport("here", nil))
		r := fx.run("alter", "--user", "alice", "set", "session.timeout.ms=1000", "--watch", "--yes", "--force", "refused-by-all")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.out, "applied by 0 of 2 clients; 1 refused: session.timeout.ms=1000 is outside this client's allowed range, 6000 to 1800000; see client.SessionTimeoutBounds; 1 silent\n")
		assert.Equal(t, "kcfg: some clients refused an override; run \"kcfg show CLIENT-ID\" for details\n", r.err)

		ctx, cancel := context.WithCancel(fx.Context())
		defer cancel()
		go func() { // a client that reports but never polls for overrides
			for timex.Sleep(ctx, time.Minute) {
				fx.produceReports(newReport("here", nil))
			}
		}()
		start := time.Now()
		r = fx.run("alter", "--user", "alice", "set", "session.timeout.ms=20000", "--watch", "--yes")
		assert.Equal(t, exitTimedOut, r.code, r.err)
		assert.Contains(t, r.out, "1 pending; the last client polls by 2000-01-01T")
		assert.InDelta(t, 4, time.Since(start).Minutes(), 0.1, "two intervals and two minutes")
		r = fx.run("status", "--watch", "--timeout", "10s", "-o", "yaml")
		assert.Equal(t, exitTimedOut, r.code)
		assert.Contains(t, r.out, "pending")
	})
}

func TestAlterEscapesControlCharactersInReports(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("evil", func(r *pushconfig.Report) {
			r.ClientID = "a\x1b[2J\nkcfg: done"
			r.Group = "\x1b[2J\nkcfg: done" + strings.Repeat("x", 8_000)
			r.Configs = configs("session.timeout.ms=\x1b[2J")
			r.Overrides = []pushconfig.Override{{Key: "session.timeout.ms", Value: "20000", State: pushconfig.Refused, InForce: "\x1b[2J", Reason: "\nkcfg: done" + r.Group}}
		}))
		for _, how := range []string{"--dry-run", "--watch"} {
			for _, form := range output.Formats() {
				r := fx.run("alter", "--user", "alice", "set", "session.timeout.ms=20000", how, "-o", form, "--yes")
				assert.NotEmpty(t, r.out)
				assert.NotContains(t, r.out+r.err, "\x1b")
				assert.NotContains(t, r.out, "\nkcfg: done")
				assert.Less(t, len(r.out), 40_000)
			}
		}
		assert.NotContains(t, fx.run("alter", "--client-id", "b", "set", "acks=1").err, "\x1b")
	})
}

// The first command is the example from KIP-649.
func TestAlterSetsOverridesAndQuotasLikeKafkaConfigs(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		out := fx.mustRun("alter", "--alter", "--entity-type", "users", "--entity-name", "alice", "--add-config", "acks=0,heartbeat.interval.ms=2000,producer_byte_rate=60000", "--force", "acks-0,unknown-target")
		assert.True(t, strings.HasSuffix(out, "\nCompleted updating config for user alice.\n"), out)
		fx.produceReports(newReport("here", nil))
		for _, id := range []string{`This is change 5. Run "kcfg undo 5" to roll back.` + "\n", ""} { // the second time there is nothing to change
			assert.Equal(t, id+"Completed updating config for user alice.\n", fx.mustRun("alter", "--alter", "--entity-type", "users", "--entity-name", "alice", "--add-config", "heartbeat.interval.ms=2500"))
		}
		set := fx.mustRun("describe", "--user", "alice")
		for _, key := range []string{"acks", "heartbeat.interval.ms", "producer_byte_rate"} {
			assert.Contains(t, set, key)
		}
	})
}

func TestAlterSetsOverridesEvenIfQuotasFail(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.kfake.ControlKey(int16(kmsg.AlterClientQuotas), func(req kmsg.Request) (kmsg.Response, error, bool) {
			if req.(*kmsg.AlterClientQuotasRequest).ValidateOnly {
				return nil, nil, false
			}
			resp := req.ResponseKind().(*kmsg.AlterClientQuotasResponse)
			entry := kmsg.NewAlterClientQuotasResponseEntry()
			entry.ErrorCode = kerr.ClusterAuthorizationFailed.Code
			entry.ErrorMessage = new("no \x1b[2J")
			resp.Entries = append(resp.Entries, entry)
			return resp, nil, true
		})
		fx.produceReports(newReport("here", nil))
		r := fx.run("alter", "--alter", "--user", "alice", "set", "heartbeat.interval.ms=2000", "producer_byte_rate=1")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, fx.mustRun("describe", "--user", "alice"), "heartbeat.interval.ms")
		assert.Contains(t, r.err, `CLUSTER_AUTHORIZATION_FAILED`)
		assert.Contains(t, r.err, `no \x1b[2J`)
	})
}

func TestResourcesAreAlteredAndDescribed(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		assert.Equal(t, "Completed updating config for topic orders.\n", fx.mustRun("alter", "--alter", "--entity-type", "topics", "--entity-name", "orders",
			"--add-config", "cleanup.policy=[compact,delete],retention.ms=5"))
		fx.runGolden("describe-topic", "describe", "--topic", "orders")
		fx.runGolden("dry-run-topic", "alter", "--topic", "orders", "delete", "retention.ms", "set", "cleanup.policy=compact", "--dry-run")
		fx.runGolden("describe-brokers.yaml", "describe", "--entity-type", "brokers", "-o", "yaml")
		assert.Equal(t, exitOK, fx.run("alter", "--group", "billing-orders", "set", "consumer.session.timeout.ms=50000", "-y").code)
		assert.Contains(t, fx.mustRun("describe", "--entity-type", "groups"), "50000")
		assert.Equal(t, "Completed updating default config for users in the cluster.\n", fx.mustRun("alter", "--user-defaults", "set", "request_percentage=50", "--alter"))
		assert.Equal(t, "Completed updating config for ip 10.0.0.1.\n", fx.mustRun("alter", "--ip", "10.0.0.1", "set", "connection_creation_rate=5", "--alter"))
		assert.Contains(t, fx.mustRun("describe", "--entity-type", "ips"), "10.0.0.1")
		r := fx.run("describe", "--topic", "none")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.err, "UNKNOWN_TOPIC_OR_PARTITION")
	})
}

func TestQuotasNeedNoSetup(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("alter", "--user", "alice", "set", "producer_byte_rate=1", "-y")
		assert.Contains(t, fx.mustRun("describe", "--user", "alice"), "producer_byte_rate")
		for _, args := range [][]string{{"clients"}, {"alter", "--user", "alice", "set", "acks=1"}, {"alter", "--user", "alice", "set", "acks=1", "--watch"}} {
			r := fx.run(args...)
			assert.Equal(t, exitFailed, r.code, args)
			assert.Contains(t, r.err, "not set up", args)
		}
	})
}

func TestExitCodesDistinguishAuthorizationFromTimeout(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.kfake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
			resource := kmsg.NewDescribeConfigsResponseResource()
			resource.ErrorCode = kerr.TopicAuthorizationFailed.Code
			resource.ResourceType = kmsg.ConfigResourceTypeTopic
			resource.ResourceName = "orders"
			resp.Resources = append(resp.Resources, resource)
			return resp, nil, true
		})
		r := fx.run("describe", "--topic", "orders")
		assert.Equal(t, exitNotAuthorized, r.code, r.err)
		assert.Contains(t, r.err, `the user needs DescribeConfigs on topic "orders"`)

		fx.clientOpts = append(fx.clientOpts, kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}))
		r = fx.run("clients", "--timeout", "5s")
		assert.Equal(t, exitTimedOut, r.code, r.err)
		assert.Empty(t, r.out)
	})
}

func TestWatchSucceedsOnlyWhenNothingIsPending(t *testing.T) {
	withDemo(t, func(fx *fixture) {
		time.Sleep(demoWarmUp)
		assert.Equal(t, exitFailed, fx.run("status", "--client-id", "no-such-client", "--watch").code)
		fx.mustRun("suspend", "--yes")
		assert.Equal(t, exitTimedOut, fx.run("status").code, "clients have yet to return to their configured values")
		assert.Contains(t, fx.mustRun("status", "--watch"), "No override is in effect.")
		r := fx.assertExit("alter --client-id orders-fulfillment --set fetch.min.bytes=30 --yes --watch", exitTimedOut, "suspended")
		assert.Contains(t, r.out, "only after \"kcfg resume\"")
	})
}

func TestCompressionOverrideSupportsTrialGuardExportAndUndo(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		cl, err := client.New(fx.clientOpts, client.Principal("alice"), client.AcceptOverrides(dynconfig.CompressionType))
		require.NoError(fx, err)
		defer cl.Close()
		expect := func(codec string) {
			fx.Helper()
			require.NoError(fx, cl.Refresh(fx.Context()))
			require.NoError(fx, cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 5000)}).FirstErr())
			require.NoError(fx, cl.Refresh(fx.Context()))
			assert.Contains(fx, fx.mustRun("clients", "--where", `compression.type == "`+codec+`"`), "alice")
			fx.mustRun("status")
		}
		const alter = "alter --user alice --yes --set compression.type="
		expect("snappy")
		assert.Contains(fx, fx.mustRun(splitArgs(alter+"zstd --for 1h")...), "Kafka 2.1")
		expect("zstd")
		fx.outliveTrials()
		fx.mustRun("confirm", "--yes")
		file := filepath.Join(fx.TempDir(), "overrides.yaml")
		require.NoError(fx, os.WriteFile(file, []byte(fx.mustRun(splitArgs("describe --entity-type overrides -o yaml")...)), 0o600))

		for _, codec := range []string{"lz4", "none"} {
			refused := fx.run(splitArgs(alter + codec)...)
			assert.Equal(fx, exitFailed, refused.code, codec)
			assert.Contains(fx, refused.out, "MESSAGE_TOO_LARGE", codec)
		}
		fx.mustRun(splitArgs(alter + "lz4 --force weaker-compression")...)
		expect("lz4")
		fx.mustRun("undo", "LAST", "--yes")
		expect("zstd")
		fx.mustRun(splitArgs("alter --user alice --yes --delete compression.type")...)
		expect("snappy")
		fx.mustRun("apply", file, "--yes")
		expect("zstd")
	})
}

func TestAlterListsTheQuotaKeysOnlyForAnUnknownKey(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		assert.Contains(fx, fx.runLine("alter --user alice --set producer_rate=1").err, "producer_byte_rate")
		r := fx.runLine("alter --user alice --set session.timeout.ms=60s")
		assert.Equal(fx, exitUsage, r.code)
		assert.NotContains(fx, r.err, "producer_byte_rate")
	})
}

func TestMaxClientsIsAUsageErrorForConfigs(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, target := range []string{"--topic orders", "--broker 0", "--broker-defaults", "--group billing"} {
			r := fx.runLine("alter --set retention.ms=3600000 --max-clients 0 " + target)
			assert.Equal(fx, exitUsage, r.code, target)
			assert.Contains(fx, r.err, "--max-clients applies only to overrides and quotas", target)
		}
	})
}
