package admin_test

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// cluster is a kfake in memory. In a bubble it lives in virtual time.
type cluster struct {
	*kfake.Cluster
	t     *testing.T
	net   memnet.Network
	admin *admin.Client

	conns       atomic.Int64 // that were made to it
	unreachable atomic.Bool  // for all but the adm
}

// newCluster starts a cluster without the topics of kcfg.
func newCluster(t *testing.T, opts ...kfake.Opt) *cluster {
	t.Helper()
	c := &cluster{t: t}
	var err error
	c.Cluster, err = kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(3), kfake.SeedTopics(3, "orders"), kfake.ListenFn(c.net.Listen)}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// setup does what kcfg setup does.
func (c *cluster) setup(s admin.Setup) *cluster {
	c.t.Helper()
	if c.admin == nil {
		var err error
		c.admin, err = admin.New(c.client(kgo.Dialer(c.net.DialContext)))
		require.NoError(c.t, err)
	}
	_, err := c.admin.Setup(c.t.Context(), s)
	require.NoError(c.t, err)
	return c
}

func (c *cluster) dial(ctx context.Context, network, host string) (net.Conn, error) {
	c.conns.Add(1)
	if c.unreachable.Load() {
		return nil, syscall.ECONNREFUSED
	}
	return c.net.DialContext(ctx, network, host)
}

func (c *cluster) opts(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(c.dial)}, more...)
}

// client returns an ordinary kgo client.
func (c *cluster) client(opts ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	cl, err := kgo.NewClient(c.opts(opts...)...)
	require.NoError(c.t, err)
	c.t.Cleanup(cl.Close)
	return cl
}

// override sets or, without a value, removes an override for all clients of ANONYMOUS.
func (c *cluster) override(key, value string) {
	c.t.Helper()
	a := admin.Alteration{Entity: dynconfig.User("ANONYMOUS"), Set: map[string]string{key: value}}
	if value == "" {
		a.Set, a.Delete = nil, []string{key}
	}
	out, err := c.admin.AlterOverrides(c.t.Context(), admin.Change{By: "test"}, a)
	require.NoError(c.t, err)
	require.NoError(c.t, out[0].Err)
}

// reports returns those of the clients with a client id.
func (c *cluster) reports(clientID string) (out []admin.ClientReport) {
	c.t.Helper()
	all, err := c.admin.Reports(c.t.Context())
	require.NoError(c.t, err)
	for _, r := range all.Clients {
		if r.ClientID == clientID {
			out = append(out, r)
		}
	}
	return out
}

// poll consumes until the client is closed.
func poll(cl *kgo.Client) {
	for !cl.PollFetches(context.Background()).IsClientClosed() {
	}
}

const minute = time.Minute
