package e2e

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// With ZooKeeper and an old inter-broker protocol, Kafka 3.6 offers Fetch v13 and later, but assigns no topic IDs.
func TestKafkaWithoutTopicIDs(t *testing.T) {
	const version, protocolKey = "3.6.0", "inter.broker.protocol.version"
	if !strings.Contains(*brokerVersions, version) {
		t.Skip("needs Kafka " + version + ": run make broker-test")
	}
	b := startBroker(t, version, map[string]string{protocolKey: "2.7"})
	hasTopicIDs := func() bool {
		resp, err := control.RequestMetadata(t.Context(), b.kafka, "orders")
		return err == nil && resp.Topics[0].TopicID != [16]byte{}
	}
	require.False(t, hasTopicIDs())

	t.Run("follows the README", b.testReadme)

	t.Run("keeps the overrides when an upgrade assigns the IDs", func(t *testing.T) {
		var removals atomic.Int32
		hooks := client.WithHooks(client.Hooks{Changed: func(_ context.Context, o pushconfig.Override) {
			if o.State == "" {
				removals.Add(1)
			}
		}})
		opts := []kgo.Opt{kgo.ClientID("orders-api"), kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck())}
		syncedAcks := func(cl *client.Client) string {
			eventually(t, "a sync succeeds", func() bool { return cl.Refresh(t.Context()) == nil })
			o, _ := cl.Status().Override(dynconfig.Acks)
			return o.Value
		}
		running := b.newClient(t, opts, hooks)
		require.Equal(t, "all", syncedAcks(running), "from the README's steps")

		require.NoError(t, b.Stop(1))
		require.Error(t, running.Refresh(t.Context()), "so the next sync queries the cluster again")
		require.NoError(t, b.Reconfigure(1, map[string]string{protocolKey: "3.6"}))
		require.NoError(t, b.Restart(t.Context(), 1))
		eventually(t, "the topics get IDs", hasTopicIDs)
		assert.Equal(t, "all", syncedAcks(running))
		assert.Equal(t, "all", syncedAcks(b.newClient(t, opts)), "a new client")
		assert.Zero(t, removals.Load())

		operator, err := admin.New(b.newBareClient(t))
		require.NoError(t, err)
		require.NoError(t, operator.Suspend(t.Context(), admin.Change{}, true))
		assert.Empty(t, syncedAcks(running))
		eventually(t, "the hook sees a removal", func() bool { return removals.Load() > 0 })
	})
}
