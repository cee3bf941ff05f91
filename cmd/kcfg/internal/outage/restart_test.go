package outage

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Each poll compares the leader's log with what the client has read, and a restart changes the leader.
func TestAHealthyRollingRestartChangesNoOverrideAndRaisesNoAlarm(t *testing.T) {
	if !*rolling {
		t.Skip("needs -rolling")
	}
	c := startCluster(t)
	c.createTopic("orders", 1, 2, 3)
	c.mustRun("alter --user ANONYMOUS --set fetch.min.bytes=2000 --yes --force unknown-target")
	c.mustRun("setup --interval 10s") // a client that closes after a stop has usually not synced since
	var changes, failures atomic.Int32
	count := client.WithHooks(client.Hooks{
		Changed: func(context.Context, pushconfig.Override) { changes.Add(1) },
		Failed:  func(_ context.Context, err error) { failures.Add(1); t.Log(err) },
	})
	const closedPerStop = 4
	var clients []*client.Client
	for range 5 * closedPerStop {
		cl, err := client.New([]kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.ConsumeTopics("orders")}, count)
		require.NoError(t, err)
		t.Cleanup(cl.Close)
		clients = append(clients, cl)
	}
	awaitPolls := func() { // unlike Refresh, the regular syncs use the cached leaders
		now := time.Now()
		for _, cl := range clients {
			c.await("the client has synced and uses the override", func() bool {
				s := cl.Status()
				o, _ := s.Override(dynconfig.FetchMinBytes)
				return s.Polled.After(now) && s.Reported.After(now) && o.State == pushconfig.Applied && o.InForce == "2000"
			})
		}
	}
	awaitPolls()
	awaitPolls() // the hooks for the override have run by now
	require.Positive(t, changes.Swap(0))
	operator, err := admin.New(c.kafka)
	require.NoError(t, err)

	stillListed := 0
	for node := 1; node <= 3; node++ {
		require.NoError(t, c.Stop(node))
		closed := make(map[string]bool)
		for _, cl := range clients[:closedPerStop] {
			closed[cl.Status().Instance] = true
			cl.Close()
		}
		clients = clients[closedPerStop:]
		reports, err := operator.Reports(t.Context())
		require.NoError(t, err)
		stillListed += len(slices.DeleteFunc(reports.Clients, func(r admin.ClientReport) bool { return !closed[r.Instance] }))
		awaitPolls()
		require.NoError(t, c.Restart(t.Context(), node))
		c.awaitInSync(3, "orders", "_kcfg_clients", "_kcfg_dynamic_configs")
		awaitPolls()
	}
	assert.Zero(t, changes.Load())
	// A sync can meet a leader in the moment of its move, and a busy machine can exceed the limit of Close. Package
	// control asserts zero for both on a mock.
	t.Logf("%d syncs failed, and %d closed clients stayed listed", failures.Load(), stillListed)
	assert.LessOrEqual(t, failures.Load(), int32(4))
	assert.LessOrEqual(t, stillListed, 1)
}
