//go:build synctests

package cli

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/demo"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// demoWarmUp is long enough for every demo client to join its group and report again.
const demoWarmUp = 15 * time.Second

// withDemo calls fn with a cluster on which the demo clients are running.
func withDemo(t *testing.T, fn func(w *fixture)) {
	t.Helper()
	withCluster(t, func(w *fixture) {
		stop, err := demo.Start(w.Context(), "", w.clientOpts...)
		require.NoError(w, err)
		defer stop()
		fn(w)
	})
}

func TestAlterPlansWatchesAndRemovesAnOverride(t *testing.T) {
	withDemo(t, func(w *fixture) {
		time.Sleep(demoWarmUp)
		change := []string{"alter", "--client-id", "orders-api", "--set", "acks=1", "--set", "producer_byte_rate=1e9", "--user", "team-orders"}
		w.runGolden("plan-acks", append(change, "--dry-run")...)
		assert.Regexp(t, "^Nothing is set.\n", w.mustRun("describe", "--user", "team-orders", "--client-id", "orders-api"), "nothing is changed")

		start := time.Now()
		watched := w.mustRun(append(change, "--watch", "--reason", "slow disks", "--yes", "--force", "violation")...)
		assert.Less(t, time.Since(start), time.Minute)
		assert.Contains(t, watched, "acks=1: applied by 1 of 3 clients; 2 not applicable: an idempotent producer")
		w.runGolden("describe-users", "describe", "--entity-type", "users")
		assert.Contains(t, w.mustRun("describe", "--user", "User:team-orders"), "set by ANONYMOUS")
		w.runGolden("describe-users.json", "describe", "--user", "team-orders", "--client-id", "orders-api", "-o", "json")

		removed := w.mustRun("alter", "--user", "team-orders", "--client-id", "orders-api", "delete", "acks", "producer_byte_rate", "--yes", "--watch", "-o", "json")
		assert.Contains(t, removed, `"applied": 3`)
		assert.Contains(t, removed, `"done": true`)
	})
}

func TestWatchCountsRefusedSilentAndPendingClients(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup", "--interval", "1m")
		w.produceReports(newReport("late", nil))
		time.Sleep(2 * time.Minute)
		w.produceReports(newReport("here", nil))
		r := w.run("alter", "--user", "alice", "set", "session.timeout.ms=1000", "--watch", "--yes", "--force", "refused-by-all")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.out, "applied by 0 of 2 clients; 1 refused: session.timeout.ms=1000 is outside this client's allowed range, 6000 to 1800000; see client.SessionTimeoutBounds; 1 silent\n")
		assert.Equal(t, "kcfg: some clients refused an override; run \"kcfg show CLIENT-ID\" for details\n", r.err)

		ctx, cancel := context.WithCancel(w.Context())
		defer cancel()
		go func() { // a client that reports but never polls for overrides
			for sleep(ctx, time.Minute) {
				w.produceReports(newReport("here", nil))
			}
		}()
		start := time.Now()
		r = w.run("alter", "--user", "alice", "set", "session.timeout.ms=20000", "--watch", "--yes")
		assert.Equal(t, exitTimedOut, r.code, r.err)
		assert.Contains(t, r.out, "1 pending; the last client polls by 2000-01-01T")
		assert.InDelta(t, 4, time.Since(start).Minutes(), 0.1, "two intervals and two minutes")
		r = w.run("status", "--watch", "--timeout", "10s", "-o", "yaml")
		assert.Equal(t, exitTimedOut, r.code)
		assert.Contains(t, r.out, "pending")
	})
}

func TestAlterEscapesControlCharactersInReports(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.produceReports(newReport("evil", func(r *pushconfig.Report) {
			r.ClientID = "a\x1b[2J\nkcfg: done"
			r.Group = "\x1b[2J\nkcfg: done" + strings.Repeat("x", 8_000)
			r.Configs = configs("session.timeout.ms=\x1b[2J")
			r.Overrides = []pushconfig.Override{{Key: "session.timeout.ms", Value: "20000", State: pushconfig.Refused, InForce: "\x1b[2J", Reason: "\nkcfg: done" + r.Group}}
		}))
		for _, how := range []string{"--dry-run", "--watch"} {
			for _, form := range output.Formats() {
				r := w.run("alter", "--user", "alice", "set", "session.timeout.ms=20000", how, "-o", form, "--yes")
				assert.NotEmpty(t, r.out)
				assert.NotContains(t, r.out+r.err, "\x1b")
				assert.NotContains(t, r.out, "\nkcfg: done")
				assert.Less(t, len(r.out), 40_000)
			}
		}
		assert.NotContains(t, w.run("alter", "--client-id", "b", "set", "acks=1").err, "\x1b")
	})
}

// The first command is the example from KIP-649.
func TestAlterSetsOverridesAndQuotasLikeKafkaConfigs(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		out := w.mustRun("alter", "--alter", "--entity-type", "users", "--entity-name", "alice", "--add-config", "acks=0,heartbeat.interval.ms=2000,producer_byte_rate=60000", "--force", "acks-0,unknown-target")
		assert.True(t, strings.HasSuffix(out, "\nCompleted updating config for user alice.\n"), out)
		w.produceReports(newReport("here", nil))
		for range 2 { // the second time there is nothing to change
			assert.Equal(t, "Completed updating config for user alice.\n", w.mustRun("alter", "--alter", "--entity-type", "users", "--entity-name", "alice", "--add-config", "heartbeat.interval.ms=2500"))
		}
		set := w.mustRun("describe", "--user", "alice")
		for _, key := range []string{"acks", "heartbeat.interval.ms", "producer_byte_rate"} {
			assert.Contains(t, set, key)
		}
	})
}

func TestAlterSetsOverridesEvenIfQuotasFail(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		w.kfake.ControlKey(int16(kmsg.AlterClientQuotas), func(req kmsg.Request) (kmsg.Response, error, bool) {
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
		w.produceReports(newReport("here", nil))
		r := w.run("alter", "--alter", "--user", "alice", "set", "heartbeat.interval.ms=2000", "producer_byte_rate=1")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, w.mustRun("describe", "--user", "alice"), "heartbeat.interval.ms")
		assert.Contains(t, r.err, `CLUSTER_AUTHORIZATION_FAILED`)
		assert.Contains(t, r.err, `no \x1b[2J`)
	})
}

func TestResourcesAreAlteredAndDescribed(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("setup")
		assert.Equal(t, "Completed updating config for topic orders.\n", w.mustRun("alter", "--alter", "--entity-type", "topics", "--entity-name", "orders",
			"--add-config", "cleanup.policy=[compact,delete],retention.ms=5"))
		w.runGolden("describe-topic", "describe", "--topic", "orders")
		w.runGolden("dry-run-topic", "alter", "--topic", "orders", "delete", "retention.ms", "set", "cleanup.policy=compact", "--dry-run")
		w.runGolden("describe-brokers.yaml", "describe", "--entity-type", "brokers", "-o", "yaml")
		w.mustRun("alter", "--group", "billing-orders", "set", "consumer.session.timeout.ms=50000")
		assert.Contains(t, w.mustRun("describe", "--entity-type", "groups"), "50000")
		assert.Equal(t, "Completed updating default config for users in the cluster.\n", w.mustRun("alter", "--user-defaults", "set", "request_percentage=50"))
		assert.Equal(t, "Completed updating config for ip 10.0.0.1.\n", w.mustRun("alter", "--ip", "10.0.0.1", "set", "connection_creation_rate=5"))
		assert.Contains(t, w.mustRun("describe", "--entity-type", "ips"), "10.0.0.1")
		r := w.run("describe", "--topic", "none")
		assert.Equal(t, exitFailed, r.code)
		assert.Contains(t, r.err, "UNKNOWN_TOPIC_OR_PARTITION")
	})
}

func TestQuotasNeedNoSetup(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.mustRun("alter", "--user", "alice", "set", "producer_byte_rate=1")
		assert.Contains(t, w.mustRun("describe", "--user", "alice"), "producer_byte_rate")
		for _, args := range [][]string{{"clients"}, {"alter", "--user", "alice", "set", "acks=1"}, {"alter", "--user", "alice", "set", "acks=1", "--watch"}} {
			r := w.run(args...)
			assert.Equal(t, exitFailed, r.code, args)
			assert.Contains(t, r.err, "not set up", args)
		}
	})
}

func TestExitCodesDistinguishAuthorizationFromTimeout(t *testing.T) {
	withCluster(t, func(w *fixture) {
		w.kfake.ControlKey(int16(kmsg.DescribeConfigs), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
			resource := kmsg.NewDescribeConfigsResponseResource()
			resource.ErrorCode = kerr.TopicAuthorizationFailed.Code
			resource.ResourceType = kmsg.ConfigResourceTypeTopic
			resource.ResourceName = "orders"
			resp.Resources = append(resp.Resources, resource)
			return resp, nil, true
		})
		r := w.run("describe", "--topic", "orders")
		assert.Equal(t, exitNotAuthorized, r.code, r.err)
		assert.Contains(t, r.err, `the user needs DescribeConfigs on topic "orders"`)

		w.clientOpts = append(w.clientOpts, kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}))
		r = w.run("clients", "--timeout", "5s")
		assert.Equal(t, exitTimedOut, r.code, r.err)
		assert.Empty(t, r.out)
	})
}

func TestWatchSucceedsOnlyWhenNothingIsPending(t *testing.T) {
	withDemo(t, func(w *fixture) {
		time.Sleep(demoWarmUp)
		assert.Equal(t, exitFailed, w.run("status", "--client-id", "no-such-client", "--watch").code)
		w.mustRun("suspend", "--yes")
		assert.Equal(t, exitTimedOut, w.run("status").code, "clients have yet to return to their configured values")
		assert.Contains(t, w.mustRun("status", "--watch"), "No override is in effect.")
		assert.Contains(t, w.mustRun(splitArgs("alter --client-id orders-fulfillment --set fetch.min.bytes=30 --yes --watch")...), "only after \"kcfg resume\"")
	})
}
