//go:build synctests

package cli

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/pushconfig"
)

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

func TestAWatchKeepsItsPartialResultIfTheSecondReadGetsLess(t *testing.T) {
	withUnreadReports(t, "mute", func(c *silentCluster, _ string) {
		assert.Contains(c, c.runLine("status --watch").out, "acks=all: applied by 0 of 2 clients", "no client counts twice")
		time.AfterFunc(8*time.Second, func() { c.lead(otherNode, "_kcfg_clients") })
		assert.Contains(c, c.runLine("status --watch").out, missingReplicas)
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

func TestDescribeWarnsOfAMissingOverridesTopicInEveryFormat(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("describe --user alice -o json")
		fx.dropTopic("_kcfg_dynamic_configs")
		assert.Contains(fx, fx.mustRunLine("describe --user alice"), "overrides topic was not found")
		for _, format := range []string{"json", "yaml"} {
			r := fx.runLine("describe --user alice -o " + format)
			assert.Equal(fx, exitOK, r.code)
			assert.Contains(fx, r.err, "overrides topic was not found")
		}
	})
}
