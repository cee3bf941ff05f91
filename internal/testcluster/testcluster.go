// Package testcluster is the in-memory cluster that the tests of packages client and admin share.
package testcluster

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
)

// Cluster is a kfake cluster on an in-memory network. In a synctest bubble, it runs in virtual time.
// The cluster and its clients are closed when the test ends.
type Cluster struct {
	*kfake.Cluster
	T     *testing.T
	Net   memnet.Network
	Admin *admin.Client // created by Setup if nil; that client ignores Conns and Unreachable

	Conns       atomic.Int64 // counts the calls to Dial
	Unreachable atomic.Bool  // makes Dial fail; open connections stay open
}

// New starts three brokers with the topic "orders" and without kcfg's topics.
func New(t *testing.T, opts ...kfake.Opt) *Cluster {
	t.Helper()
	c := &Cluster{T: t}
	var err error
	c.Cluster, err = kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(3), kfake.SeedTopics(3, "orders"), kfake.ListenFn(c.Net.Listen)}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// Setup creates kcfg's topics, as the command "kcfg setup" does.
func (c *Cluster) Setup(s admin.Setup) *Cluster {
	c.T.Helper()
	if c.Admin == nil {
		var err error
		c.Admin, err = admin.New(c.PlainClient(kgo.Dialer(c.Net.DialContext)))
		require.NoError(c.T, err)
	}
	s.DropLostOverrides = true // tests replace the topic under running clients on purpose
	_, err := c.Admin.Setup(c.T.Context(), s)
	require.NoError(c.T, err)
	return c
}

// Dial is the dialer of the clients under test.
func (c *Cluster) Dial(ctx context.Context, network, host string) (net.Conn, error) {
	c.Conns.Add(1)
	if c.Unreachable.Load() {
		return nil, memnet.RefusedError()
	}
	return c.Net.DialContext(ctx, network, host)
}

// Opts returns the options that connect a client to the cluster, followed by more.
func (c *Cluster) Opts(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(c.Dial)}, more...)
}

// PlainClient creates a client with kgo.NewClient.
func (c *Cluster) PlainClient(kopts ...kgo.Opt) *kgo.Client {
	c.T.Helper()
	cl, err := kgo.NewClient(c.Opts(kopts...)...)
	require.NoError(c.T, err)
	c.T.Cleanup(cl.Close)
	return cl
}

// Client creates a client with client.New.
func (c *Cluster) Client(kopts []kgo.Opt, opts ...client.Option) *client.Client {
	c.T.Helper()
	cl, err := client.New(c.Opts(kopts...), opts...)
	require.NoError(c.T, err)
	c.T.Cleanup(cl.Close)
	return cl
}

// Override sets an override for all clients of the user ANONYMOUS. An empty value removes the override.
func (c *Cluster) Override(key, value string) {
	c.T.Helper()
	c.override(admin.Change{By: "test"}, dynconfig.User("ANONYMOUS"), key, value)
}

// OverrideFor is like Override, but for one client ID.
func (c *Cluster) OverrideFor(clientID, key, value string) {
	c.T.Helper()
	c.override(admin.Change{}, dynconfig.User("ANONYMOUS").Client(clientID), key, value)
}

func (c *Cluster) override(change admin.Change, entity dynconfig.Entity, key, value string) {
	c.T.Helper()
	alteration := admin.Alteration{Entity: entity, Set: map[string]string{key: value}}
	if value == "" {
		alteration = admin.Alteration{Entity: entity, Delete: []string{key}}
	}
	results, err := c.Admin.AlterOverrides(c.T.Context(), change, alteration)
	require.NoError(c.T, err)
	require.NoError(c.T, results[0].Err)
}

// Alter makes each alteration as a separate change.
func (c *Cluster) Alter(alterations ...admin.Alteration) {
	c.T.Helper()
	for _, alteration := range alterations {
		_, err := c.Admin.AlterOverrides(c.T.Context(), admin.Change{}, alteration)
		require.NoError(c.T, err)
	}
}

// Reports returns the reports of the clients with the given client ID.
func (c *Cluster) Reports(clientID string) (reports []admin.ClientReport) {
	c.T.Helper()
	all, err := c.Admin.Reports(c.T.Context())
	require.NoError(c.T, err)
	for i := range all.Clients {
		r := &all.Clients[i]
		if r.ClientID == clientID {
			reports = append(reports, *r)
		}
	}
	return reports
}

// Poll consumes and discards records until the client is closed.
func Poll(cl *kgo.Client) {
	for !cl.PollFetches(context.Background()).IsClientClosed() {
	}
}
