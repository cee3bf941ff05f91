//go:build synctests

package bench

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// runFleet starts n clients over a fifth of the interval and waits for four syncs per client. It requires
// that no sync fails, and logs the traffic per sync. It returns the ratio of the busiest second to the mean
// sync rate, not counting the first n syncs.
func runFleet(t *testing.T, newClient clientFactory, n int, interval time.Duration, dial dialFunc, seeds ...string) (peakRatio float64) {
	t.Helper()
	var syncTraffic traffic
	syncs := make(chan time.Time, n)
	hooks := client.WithHooks(client.Hooks{
		Reported: func(ctx context.Context, _ *pushconfig.Report) {
			select {
			case syncs <- time.Now():
			case <-ctx.Done():
			}
		},
		Failed: func(_ context.Context, err error) { t.Errorf("a sync failed: %v", err) },
	})
	clients := make([]app, n)
	startTicker := time.NewTicker(interval / 5 / time.Duration(n))
	defer startTicker.Stop()
	var started, closed sync.WaitGroup
	for i := range clients {
		<-startTicker.C
		isFirstConn := true // the first connection is the application's
		clients[i] = newClient(t, []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.MetadataMaxAge(time.Hour), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if isFirstConn {
				isFirstConn = false
				return dial(ctx, network, host)
			}
			return syncTraffic.wrapDialer(dial)(ctx, network, host)
		})}, hooks)
		started.Go(func() { assert.NoError(t, clients[i].Ping(t.Context())) })
	}
	started.Wait()
	for range n {
		<-syncs
	}
	syncTraffic.log(t, "the first sync", n)
	begin := time.Now()
	syncsBySecond := make(map[time.Duration]int)
	maxSyncsPerSecond := 0
	for range 3 * n {
		s := (<-syncs).Sub(begin).Truncate(time.Second)
		syncsBySecond[s]++
		maxSyncsPerSecond = max(maxSyncsPerSecond, syncsBySecond[s])
	}
	meanRate := float64(3*n) / time.Since(begin).Seconds()
	peakRatio = float64(maxSyncsPerSecond) / meanRate
	syncTraffic.log(t, "a later sync", 3*n)
	t.Logf("%.0f syncs per second, and %.1f times as many in the busiest second", meanRate, peakRatio)
	for _, cl := range clients {
		assert.NoError(t, cl.status().Err)
		closed.Go(cl.Close)
	}
	closed.Wait()
	return peakRatio
}

func runFleetInMemory(t *testing.T, newClient clientFactory, n int, interval time.Duration) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network := memnet.Network{Latency: time.Millisecond}
		c, _ := newCluster(t, admin.Setup{Interval: interval}, network.DialContext, kfake.ListenFn(network.Listen))
		assert.Less(t, runFleet(t, newClient, n, interval, network.DialContext, c.ListenAddrs()...), 3.0)
	})
}

func TestFleetSyncsWithoutErrorsOrSpikes(t *testing.T) {
	for name, newClient := range kcfgFactories {
		t.Run(name, func(t *testing.T) { runFleetInMemory(t, newClient, 150, 2*time.Second) })
	}
}
