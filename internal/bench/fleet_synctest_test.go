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

// fleet starts n clients, spread over a fifth of the interval, and lets each visit the
// cluster four times. It requires that no visit fails, logs what they cost, and returns how
// many times the mean of the visits the busiest second has after the first ones.
func fleet(t *testing.T, w way, n int, interval time.Duration, dial dialFunc, seeds ...string) (peak float64) {
	t.Helper()
	var used traffic
	visits := make(chan time.Time, n)
	hooks := client.WithHooks(client.Hooks{
		Reported: func(ctx context.Context, _ *pushconfig.Report) {
			select {
			case visits <- time.Now():
			case <-ctx.Done():
			}
		},
		Failed: func(_ context.Context, err error) { t.Errorf("a visit failed: %v", err) },
	})
	all := make([]app, n)
	start := time.NewTicker(interval / 5 / time.Duration(n))
	defer start.Stop()
	var started, closed sync.WaitGroup
	for i := range all {
		<-start.C
		own := true // the first connection is the application's
		all[i] = w(t, []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.MetadataMaxAge(time.Hour), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if own {
				own = false
				return dial(ctx, network, host)
			}
			return used.dial(dial)(ctx, network, host)
		})}, hooks)
		started.Go(func() { assert.NoError(t, all[i].Ping(t.Context())) })
	}
	started.Wait()
	for range n {
		<-visits
	}
	used.log(t, "the first visit", n)
	begin := time.Now()
	seconds := make(map[time.Duration]int)
	busiest := 0
	for range 3 * n {
		s := (<-visits).Sub(begin).Truncate(time.Second)
		seconds[s]++
		busiest = max(busiest, seconds[s])
	}
	mean := float64(3*n) / time.Since(begin).Seconds()
	peak = float64(busiest) / mean
	used.log(t, "a later visit", 3*n)
	t.Logf("%.0f visits a second, and %.1f times as many in the busiest one", mean, peak)
	for _, cl := range all {
		assert.NoError(t, cl.status().Err)
		closed.Go(cl.Close)
	}
	closed.Wait()
	return peak
}

func fleetInMemory(t *testing.T, w way, n int, interval time.Duration) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network := memnet.Network{Latency: time.Millisecond}
		c, _ := newCluster(t, admin.Setup{Interval: interval}, network.DialContext, kfake.ListenFn(network.Listen))
		assert.Less(t, fleet(t, w, n, interval, network.DialContext, c.ListenAddrs()...), 3.0)
	})
}

func TestAFleetVisitsWithoutErrorsAndSpreadOverTime(t *testing.T) {
	for name, w := range ways {
		t.Run(name, func(t *testing.T) { fleetInMemory(t, w, 150, 2*time.Second) })
	}
}
