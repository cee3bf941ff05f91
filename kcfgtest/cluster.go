// Package kcfgtest provides an in-memory cluster for testing applications that use package client.
//
//	c := kcfgtest.New(t)
//	cl, err := client.New(c.Opts(kgo.ClientID("orders"), kgo.DisableIdempotentWrite()))
//	require.NoError(t, err)
//	defer cl.Close()
//	require.NoError(t, cl.Ping(t.Context())) // a client reports only after it connects
//	assert.Equal(t, pushconfig.Refused, c.Override(cl.Client, "acks", "0").State)
//
// The cluster is a kfake cluster with the topics that kcfg setup creates. It works in real time and
// in a testing/synctest bubble. In a bubble, kgo requires the build tag synctests.
//
// [NewBroker] implements the broker side of the proposals. Use it to test a [ConfigPolicy] or
// [IdentifierLimits] with real clients.
package kcfgtest

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// Cluster is an in-memory cluster that creates topics on demand.
type Cluster struct {
	t     testing.TB
	kfake *kfake.Cluster
	net   memnet.Network
	admin *admin.Client
}

// syncInterval is how often clients poll for overrides and report.
const syncInterval = time.Second

// New starts a cluster and stops it when the test ends.
func New(t testing.TB) *Cluster {
	t.Helper()
	c := &Cluster{t: t}
	var err error
	c.kfake, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.AllowAutoTopicCreation(), kfake.ListenFn(c.net.Listen))
	if err != nil {
		t.Fatal("kcfgtest: ", err)
	}
	t.Cleanup(c.kfake.Close)
	cl, err := kgo.NewClient(c.Opts(kgo.ClientID("kcfgtest"))...)
	if err != nil {
		t.Fatal("kcfgtest: ", err)
	}
	t.Cleanup(cl.Close)
	c.admin, err = admin.New(cl)
	if err != nil {
		t.Fatal("kcfgtest: ", err)
	}
	if _, err = c.admin.Setup(context.Background(), admin.Setup{Interval: syncInterval}); err != nil {
		t.Fatal("kcfgtest: ", err)
	}
	return c
}

// Opts returns the kgo options that connect a client to the cluster, followed by the given options.
func (c *Cluster) Opts(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(c.Seeds()...), kgo.Dialer(c.Dial), kgo.AllowAutoTopicCreation()}, more...)
}

// Seeds returns the broker addresses, which are reachable only through [Cluster.Dial].
func (c *Cluster) Seeds() []string { return c.kfake.ListenAddrs() }

// Dial connects to the cluster. Pass it to kgo.Dialer.
func (c *Cluster) Dial(ctx context.Context, network, host string) (net.Conn, error) {
	return c.net.DialContext(ctx, network, host)
}

// Report waits for the client's next report and returns it. The report shows exactly what leaves
// the process, after the sensitive filter.
func (c *Cluster) Report(cl *kgo.Client) *pushconfig.Report {
	c.t.Helper()
	return c.awaitReport(cl, "a report", func(*pushconfig.Report) bool { return true })
}

// Override sets an override for the client's client ID, waits until the client receives it, and
// returns its state. A pending override takes effect with the next request that carries the value.
// An empty value removes the override.
func (c *Cluster) Override(cl *kgo.Client, key, value string) pushconfig.Override {
	c.t.Helper()
	id, _ := cl.OptValue(kgo.ClientID).(string)
	alteration := admin.Alteration{Entity: dynconfig.User("ANONYMOUS").Client(id), Set: map[string]string{key: value}}
	if value == "" {
		alteration.Set = nil
		alteration.Delete = []string{key}
	}
	results, err := c.admin.AlterOverrides(context.Background(), admin.Change{By: "kcfgtest"}, alteration)
	if err == nil {
		err = results[0].Err
	}
	if err != nil {
		c.t.Fatal("kcfgtest: ", err)
	}
	var state pushconfig.Override
	c.awaitReport(cl, "the override", func(r *pushconfig.Report) bool {
		state = pushconfig.Override{}
		for _, o := range r.Overrides {
			if o.Key == key {
				state = o
			}
		}
		return state.Value == value
	})
	return state
}

// reportTimeout is how long to wait for a report.
const reportTimeout = 30 * time.Second

// awaitReport returns a report of cl's client ID that was written after the call began and satisfies
// matches. It fails the test after reportTimeout, and uses description in the failure message.
func (c *Cluster) awaitReport(cl *kgo.Client, description string, matches func(*pushconfig.Report) bool) *pushconfig.Report {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), reportTimeout)
	defer cancel()
	id, _ := cl.OptValue(kgo.ClientID).(string)
	tick := time.NewTicker(syncInterval / 20)
	defer tick.Stop()
	since := time.Now()
	for {
		reports, err := c.admin.Reports(ctx)
		for _, r := range reports.Clients {
			if r.ClientID == id && r.At.After(since) && matches(&r.Report) {
				return &r.Report
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			c.t.Fatalf("kcfgtest: still waiting for %s of client ID %q after %v; did the client connect? (%v)", description, id, reportTimeout, err)
		}
	}
}
