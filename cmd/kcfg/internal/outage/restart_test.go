package outage

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Each poll compares the leader's log with what the client has read, and a restart changes the leader.
func TestAHealthyRollingRestartChangesNoOverride(t *testing.T) {
	if !*rolling {
		t.Skip("needs -rolling")
	}
	c := startCluster(t)
	c.createTopic("orders", 1, 2, 3)
	c.mustRun("alter --user ANONYMOUS --set fetch.min.bytes=2000 --yes --force unknown-target")
	var changes atomic.Int32
	countChanges := client.WithHooks(client.Hooks{Changed: func(context.Context, pushconfig.Override) { changes.Add(1) }})
	var clients []*client.Client
	for range 5 {
		cl, err := client.New([]kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.ConsumeTopics("orders")}, countChanges)
		require.NoError(t, err)
		t.Cleanup(cl.Close)
		clients = append(clients, cl)
	}
	awaitPolls := func() {
		for _, cl := range clients {
			c.await("the client has polled and uses the override", func() bool {
				err := cl.Refresh(t.Context())
				o, _ := cl.Status().Override(dynconfig.FetchMinBytes)
				return err == nil && o.State == pushconfig.Applied && o.InForce == "2000"
			})
		}
	}
	awaitPolls()
	awaitPolls() // the hooks for the override have run by now
	require.Positive(t, changes.Swap(0))

	for node := 1; node <= 3; node++ {
		require.NoError(t, c.Stop(node))
		awaitPolls()
		require.NoError(t, c.Restart(t.Context(), node))
		c.awaitInSync(3, "orders", "_kcfg_clients", "_kcfg_dynamic_configs")
		awaitPolls()
	}
	assert.Zero(t, changes.Load())
}
