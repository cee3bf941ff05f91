//go:build synctests

package bench

import (
	"fmt"
	"runtime"
	"runtime/metrics"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
	"github.com/kcfg-go/kcfg/internal/testenv"
)

// resourceUsage returns the test's goroutine count and the process's heap and stack memory.
func resourceUsage() (goroutines, bytes int) {
	for range 3 { // pools and finalizers keep garbage for more than one cycle
		runtime.GC()
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	// StackInuse counts partly used spans, so it varies with the order in which goroutines end.
	stacks := []metrics.Sample{{Name: "/gc/scan/stack:bytes"}}
	metrics.Read(stacks)
	return testenv.Goroutines(), int(m.HeapAlloc + stacks[0].Value.Uint64())
}

func TestAClientAtRestNeedsOneGoroutineAndLittleMemory(t *testing.T) {
	const n = 200
	synctest.Test(t, func(t *testing.T) {
		var network memnet.Network
		c, _ := newCluster(t, admin.Setup{}, network.DialContext, kfake.ListenFn(network.Listen))
		var clientTraffic traffic
		usagePerClient := func(newClient clientFactory) (goroutines, bytes int) {
			clients := make([]app, n)
			for i := range clients {
				clients[i] = newClient(t, []kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(clientTraffic.wrapDialer(network.DialContext))})
				require.NoError(t, clients[i].Ping(t.Context()))
			}
			time.Sleep(2 * time.Minute) // long enough for the first sync, and for kgo to close its idle connections
			g, b := resourceUsage()
			assert.Zero(t, clientTraffic.open.Load(), "connections")
			for _, cl := range clients {
				if cl.status != nil {
					assert.False(t, cl.status().Reported.IsZero())
				}
				cl.Close()
			}
			synctest.Wait()
			goroutinesAfter, bytesAfter := resourceUsage() // includes what the cluster retains about the clients
			return (g - goroutinesAfter) / n, (b - bytesAfter) / n
		}
		usagePerClient(newReportingClient) // warm up, to exclude one-time allocations
		goroutines, bytes := usagePerClient(newBareClient)
		for name, newClient := range kcfgFactories {
			g, b := usagePerClient(newClient)
			t.Logf("%s, at rest: %d goroutine, %d bytes, no connection", name, g-goroutines, b-bytes)
			assert.Equal(t, 1, g-goroutines)
			assert.Less(t, b-bytes, 13_500) // the measurement varies by several hundred bytes
		}
	})
}

// A client also reads the overrides for other clients, but only once.
func TestAClientReadsOldChangesOnce(t *testing.T) {
	const changes = 100
	synctest.Test(t, func(t *testing.T) {
		var network memnet.Network
		c, adm := newCluster(t, admin.Setup{}, network.DialContext, kfake.ListenFn(network.Listen))
		for i := range changes {
			out, err := adm.AlterOverrides(t.Context(), admin.Change{Reason: "slow disks"}, admin.Alteration{
				Entity: dynconfig.User("team-orders").Client(fmt.Sprintf("orders-%d", i)), Set: map[string]string{"acks": "1"},
			})
			require.NoError(t, err)
			require.NoError(t, out[0].Err)
		}
		var clientTraffic traffic
		cl := newKcfgClient(t, []kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(clientTraffic.wrapDialer(network.DialContext)), kgo.MetadataMaxAge(time.Hour)})
		defer cl.Close()
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(time.Minute)
		firstSyncBytes := clientTraffic.bytes.Swap(0)
		time.Sleep(5 * time.Minute)
		t.Logf("the first sync reads %d bytes per change, and later syncs read none", firstSyncBytes/changes)
		assert.Greater(t, firstSyncBytes, int64(100*changes))
		assert.Less(t, clientTraffic.bytes.Load(), int64(20_000))
	})
}
