//go:build synctests

package client_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func closedReportsOf(c *testcluster.Cluster) []admin.ClientReport {
	c.T.Helper()
	all, err := c.Admin.Reports(c.T.Context())
	require.NoError(c.T, err)
	return all.Closed
}

func TestADistantClientWithSCRAMLeavesItsLastReport(t *testing.T) {
	for name, start := range map[string]func(*testcluster.Cluster, []kgo.Opt) *kgo.Client{
		"New": func(c *testcluster.Cluster, opts []kgo.Opt) *kgo.Client { return c.Client(opts).Client },
		"a Reporter": func(c *testcluster.Cluster, opts []kgo.Opt) *kgo.Client {
			return c.PlainClient(append(opts, kgo.WithHooks(client.NewReporter()))...)
		},
		"an embedded Reporter": func(c *testcluster.Cluster, opts []kgo.Opt) *kgo.Client {
			return c.PlainClient(append(opts, kgo.WithHooks(embeddedReporter{client.NewReporter()}))...)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "app", "p"))
			c.Net.Latency = 50 * time.Millisecond
			login := kgo.SASL(scram.Auth{User: "app", Pass: "p"}.AsSha256Mechanism())
			c.Admin = adminOf(t, c.PlainClient(login))
			c.Setup(admin.Setup{})
			handshakes := slowDialer(c, func(string) time.Duration { return 200 * time.Millisecond }) // of TCP and TLS
			cl := start(c, []kgo.Opt{login, handshakes})
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			time.Sleep(time.Minute)
			require.Empty(t, closedReportsOf(c), name)
			began := time.Now()
			cl.Close()
			assert.Greater(t, time.Since(began), 500*time.Millisecond, "%s: the report would have fitted into the shortest limit", name)
			assert.Len(t, closedReportsOf(c), 1, name)
		})
	}
}

func TestTheLimitOfCloseFollowsTheFastestConnection(t *testing.T) {
	const ms = time.Millisecond
	for name, tt := range map[string]struct{ seed, others, want time.Duration }{
		"a near cluster":         {5 * ms, 5 * ms, 500 * ms},
		"a distant cluster":      {300 * ms, 300 * ms, 1200 * ms},
		"a slow first dial":      {2000 * ms, 0, 500 * ms},
		"slow later dials":       {200 * ms, 2000 * ms, 800 * ms},
		"a very distant cluster": {900 * ms, 900 * ms, 3000 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			var hasDialed, isSilent atomic.Bool
			cl := c.Client([]kgo.Opt{kgo.DisableClientMetrics(), slowDialer(c, func(string) time.Duration {
				switch {
				case isSilent.Load():
					return time.Hour
				case hasDialed.Swap(true):
					return tt.others
				}
				return tt.seed
			})})
			produceOrder(t, cl)
			require.NoError(t, cl.Refresh(t.Context()))
			isSilent.Store(true)
			began := time.Now()
			cl.Close()
			assert.Equal(t, tt.want, time.Since(began), name)
		})
	}
}
