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
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const topic = "orders"

// app is the client of an application.
type app struct {
	*kgo.Client
	status func() client.Status
}

// way is how an application makes its client.
type way func(tb testing.TB, kopts []kgo.Opt, opts ...client.Option) app

func bare(tb testing.TB, kopts []kgo.Opt, _ ...client.Option) app {
	tb.Helper()
	cl, err := kgo.NewClient(kopts...)
	require.NoError(tb, err)
	return app{Client: cl}
}

func reporter(tb testing.TB, kopts []kgo.Opt, opts ...client.Option) app {
	tb.Helper()
	r := client.NewReporter(opts...)
	cl := bare(tb, append(kopts, kgo.WithHooks(r))).Client
	return app{cl, func() client.Status { return r.Status(cl) }}
}

func overrides(tb testing.TB, kopts []kgo.Opt, opts ...client.Option) app {
	tb.Helper()
	cl, err := client.New(kopts, opts...)
	require.NoError(tb, err)
	return app{cl.Client, cl.Status}
}

type dialFunc = func(ctx context.Context, network, host string) (net.Conn, error)

// ways are those that the library offers.
var ways = map[string]way{"Reporter": reporter, "client.New": overrides}

// newCluster starts a kfake that is set up for kcfg, and returns an admin of it.
func newCluster(tb testing.TB, s admin.Setup, dial dialFunc, opts ...kfake.Opt) (*kfake.Cluster, *admin.Client) {
	tb.Helper()
	c, err := kfake.NewCluster(append(opts, kfake.NumBrokers(3), kfake.SeedTopics(3, topic))...)
	require.NoError(tb, err)
	tb.Cleanup(c.Close)
	return c, setUp(tb, s, kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(dial))
}

// setUp does what kcfg setup does.
func setUp(tb testing.TB, s admin.Setup, kopts ...kgo.Opt) *admin.Client {
	tb.Helper()
	adm := newAdmin(tb, kopts...)
	_, err := adm.Setup(tb.Context(), s)
	require.NoError(tb, err)
	return adm
}

func newAdmin(tb testing.TB, kopts ...kgo.Opt) *admin.Client {
	tb.Helper()
	cl := bare(tb, kopts)
	tb.Cleanup(cl.Close)
	adm, err := admin.New(cl.Client)
	require.NoError(tb, err)
	return adm
}

// traffic counts what the library sends and receives. kgo writes a request with one Write.
type traffic struct{ conns, open, requests, bytes atomic.Int64 }

func (n *traffic) dial(inner dialFunc) dialFunc {
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := inner(ctx, network, host)
		if err != nil {
			return nil, err
		}
		n.conns.Add(1)
		n.open.Add(1)
		return &counted{Conn: conn, n: n}, nil
	}
}

// log logs what was counted since the last call, for each of n visits.
func (n *traffic) log(t *testing.T, what string, visits int) {
	t.Helper()
	each := func(v *atomic.Int64) float64 { return float64(v.Swap(0)) / float64(visits) }
	t.Logf("%s: %.2f connections, %.2f requests, %.0f bytes", what, each(&n.conns), each(&n.requests), each(&n.bytes))
}

type counted struct {
	net.Conn
	n      *traffic
	closed atomic.Bool
}

func (*counted) IsPlaintext() bool { return true } // the client is ANONYMOUS

func (c *counted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.n.bytes.Add(int64(n))
	return n, err
}

func (c *counted) Write(b []byte) (int, error) {
	c.n.requests.Add(1)
	c.n.bytes.Add(int64(len(b)))
	return c.Conn.Write(b)
}

func (c *counted) Close() error {
	if !c.closed.Swap(true) {
		c.n.open.Add(-1)
	}
	return c.Conn.Close()
}
