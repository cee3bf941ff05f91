package integration_test

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

// startSingleBroker starts a cluster that the test may stop, and creates kcfg's topics.
func startSingleBroker(t *testing.T, s admin.Setup) *cluster {
	t.Helper()
	if kafka == nil {
		t.Skip("needs Kafka: set REQUIRE_KAFKA=1, or KCFG_KAFKA to a version")
	}
	broker, err := kafkatest.Start(t.Context(), kafkatest.Options{Version: kafka.Version(), Nodes: 1})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, broker.Close()) })
	c := &cluster{Cluster: broker, t: t, reports: "_kcfg_clients", overrides: "_kcfg_dynamic_configs"}
	c.admin = c.newAdmin(c.newBareClient(c.opts()))
	_, err = c.admin.Setup(t.Context(), s)
	require.NoError(t, err)
	return c
}

// copyWhileStopped stops the only broker, replaces the directory to with a copy of from, and starts the broker again.
func (c *cluster) copyWhileStopped(to, from string) {
	c.t.Helper()
	require.NoError(c.t, c.Stop(1))
	require.NoError(c.t, os.RemoveAll(to))
	require.NoError(c.t, os.CopyFS(to, os.DirFS(from)))
	require.NoError(c.t, c.Restart(c.t.Context(), 1))
	for _, topic := range []string{c.reports, c.overrides} {
		require.NoError(c.t, c.AwaitTopic(c.t.Context(), topic))
	}
}

// A restored broker keeps its cluster ID and topic IDs, so the next change takes the offsets of the lost one.
func TestRunningReadersFollowABrokerThatIsRestoredFromDisk(t *testing.T) {
	t.Parallel()
	c := startSingleBroker(t, admin.Setup{Interval: time.Hour}) // only Refresh polls
	snapshot := t.TempDir()
	c.copyWhileStopped(snapshot, c.DataDir(1))

	c.alterOverrides(map[string]string{dynconfig.FetchMinBytes: "2000"})
	running := c.newClient(c.opts(kgo.ClientID("app")))
	await(t, func(t *assert.CollectT) { assert.NoError(t, running.Refresh(c.t.Context())) })
	follower := c.admin.Follow()
	defer follower.Close()
	await(t, func(t *assert.CollectT) {
		reports, overrides, err := follower.Read(c.t.Context())
		require.NoError(t, err)
		assert.Len(t, reports.Clients, 1)
		assert.Len(t, overrides.All, 1)
	})
	require.Len(t, running.Status().Overrides, 1)
	follower.Close() // a broken connection may fail one read

	c.copyWhileStopped(c.DataDir(1), snapshot)
	c.alterOverrides(map[string]string{dynconfig.Acks: "all"})

	require.NoError(t, running.Refresh(t.Context()))
	polled := running.Status().Overrides
	require.Len(t, polled, 1)
	assert.Equal(t, dynconfig.Acks, polled[0].Key)

	reports, overrides, err := follower.Read(t.Context())
	require.NoError(t, err)
	require.Len(t, reports.Clients, 1)
	require.Len(t, reports.Clients[0].Overrides, 1)
	assert.Equal(t, dynconfig.Acks, reports.Clients[0].Overrides[0].Key)
	stored, err := c.admin.Overrides(t.Context())
	require.NoError(t, err)
	assert.Equal(t, stored, overrides)
}
