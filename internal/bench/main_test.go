package bench

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const topic = "orders"

// app is an application's client. For bare kgo, status is nil.
type app struct {
	*kgo.Client
	status func() client.Status
}

// clientFactory creates a client in one of the ways that an application can.
type clientFactory func(tb testing.TB, kopts []kgo.Opt, opts ...client.Option) app

func newBareClient(tb testing.TB, kopts []kgo.Opt, _ ...client.Option) app {
	tb.Helper()
	cl, err := kgo.NewClient(kopts...)
	require.NoError(tb, err)
	return app{Client: cl}
}

func newReportingClient(tb testing.TB, kopts []kgo.Opt, opts ...client.Option) app {
	tb.Helper()
	r := client.NewReporter(opts...)
	cl := newBareClient(tb, append(kopts, kgo.WithHooks(r))).Client
	return app{cl, client.From(cl).Status}
}

func newKcfgClient(tb testing.TB, kopts []kgo.Opt, opts ...client.Option) app {
	tb.Helper()
	cl, err := client.New(kopts, opts...)
	require.NoError(tb, err)
	return app{cl.Client, cl.Status}
}

type dialFunc = func(ctx context.Context, network, host string) (net.Conn, error)

// kcfgFactories are the ways to create a client that uses kcfg.
var kcfgFactories = map[string]clientFactory{"Reporter": newReportingClient, "client.New": newKcfgClient}

// newCluster starts a kfake cluster and sets it up for kcfg. It also returns an admin client for the cluster.
func newCluster(tb testing.TB, s admin.Setup, dial dialFunc, opts ...kfake.Opt) (*kfake.Cluster, *admin.Client) {
	tb.Helper()
	c, err := kfake.NewCluster(append(opts, kfake.NumBrokers(3), kfake.SeedTopics(3, topic))...)
	require.NoError(tb, err)
	tb.Cleanup(c.Close)
	return c, setUp(tb, s, kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(dial))
}

// setUp does the same as "kcfg setup" and returns the admin client.
func setUp(tb testing.TB, s admin.Setup, kopts ...kgo.Opt) *admin.Client {
	tb.Helper()
	adm := newAdmin(tb, kopts...)
	_, err := adm.Setup(tb.Context(), s)
	require.NoError(tb, err)
	return adm
}

func newAdmin(tb testing.TB, kopts ...kgo.Opt) *admin.Client {
	tb.Helper()
	cl := newBareClient(tb, kopts)
	tb.Cleanup(cl.Close)
	adm, err := admin.New(cl.Client)
	require.NoError(tb, err)
	return adm
}

// traffic counts connections, requests and bytes. Each Write counts as a request, because kgo writes a
// request with one Write.
type traffic struct{ conns, open, requests, bytes atomic.Int64 }

func (n *traffic) wrapDialer(inner dialFunc) dialFunc {
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := inner(ctx, network, host)
		if err != nil {
			return nil, err
		}
		n.conns.Add(1)
		n.open.Add(1)
		return &countingConn{Conn: conn, traffic: n}, nil
	}
}

// log logs the average traffic per sync since the previous call.
func (n *traffic) log(t *testing.T, what string, syncs int) {
	t.Helper()
	perSync := func(v *atomic.Int64) float64 { return float64(v.Swap(0)) / float64(syncs) }
	t.Logf("%s: %.2f connections, %.2f requests, %.0f bytes", what, perSync(&n.conns), perSync(&n.requests), perSync(&n.bytes))
}

type countingConn struct {
	net.Conn
	traffic *traffic
	closed  atomic.Bool
}

func (*countingConn) IsPlaintext() bool { return true } // the client is ANONYMOUS

func (c *countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.traffic.bytes.Add(int64(n))
	return n, err
}

func (c *countingConn) Write(b []byte) (int, error) {
	c.traffic.requests.Add(1)
	c.traffic.bytes.Add(int64(len(b)))
	return c.Conn.Write(b)
}

func (c *countingConn) Close() error {
	if !c.closed.Swap(true) {
		c.traffic.open.Add(-1)
	}
	return c.Conn.Close()
}
