// Package kcfgtest has a cluster for the tests of applications that use package client.
//
//	c := kcfgtest.New(t)
//	cl, err := client.New(c.Opts(kgo.ClientID("orders"), kgo.DisableIdempotentWrite()))
//	require.NoError(t, err)
//	defer cl.Close()
//	require.NoError(t, cl.Ping(t.Context())) // nothing begins before the client connects
//	assert.Equal(t, pushconfig.Refused, c.Override(cl.Client, "acks", "0").State)
//
// The cluster is a kfake in memory that was set up like a Kafka by kcfg setup. It works in
// real time, and in a bubble of testing/synctest, for which kgo wants the build tag
// synctests.
//
// [NewBroker] has the broker's side of the proposals: a platform team tests its [ConfigPolicy] and
// the [IdentifierLimits] there, with real clients.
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

// Cluster is a cluster in memory, with any topic that is asked for.
type Cluster struct {
	t     testing.TB
	kfake *kfake.Cluster
	net   memnet.Network
	admin *admin.Client
}

// interval is how often clients report to the cluster.
const interval = time.Second

// New starts a cluster, which ends with the test.
func New(t testing.TB) *Cluster {
	t.Helper()
	c := &Cluster{t: t}
	var err error
	if c.kfake, err = kfake.NewCluster(kfake.NumBrokers(1), kfake.AllowAutoTopicCreation(), kfake.ListenFn(c.net.Listen)); err != nil {
		t.Fatal("kcfgtest: ", err)
	}
	t.Cleanup(c.kfake.Close)
	cl, err := kgo.NewClient(c.Opts(kgo.ClientID("kcfgtest"))...)
	if err != nil {
		t.Fatal("kcfgtest: ", err)
	}
	t.Cleanup(cl.Close)
	if c.admin, err = admin.New(cl); err != nil {
		t.Fatal("kcfgtest: ", err)
	}
	if _, err = c.admin.Setup(context.Background(), admin.Setup{Interval: interval}); err != nil {
		t.Fatal("kcfgtest: ", err)
	}
	return c
}

// Opts returns the options that connect a client with the cluster, and more.
func (c *Cluster) Opts(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(c.Seeds()...), kgo.Dialer(c.Dial), kgo.AllowAutoTopicCreation()}, more...)
}

// Seeds returns the addresses of the cluster, which only Dial reaches.
func (c *Cluster) Seeds() []string { return c.kfake.ListenAddrs() }

// Dial makes a connection to the cluster, in the form of kgo.Dialer.
func (c *Cluster) Dial(ctx context.Context, network, host string) (net.Conn, error) {
	return c.net.DialContext(ctx, network, host)
}

// Report waits for a new report of a client and returns it. What is sensitive is not in
// it: this is what leaves the process.
func (c *Cluster) Report(cl *kgo.Client) *pushconfig.Report {
	c.t.Helper()
	return c.await(cl, "a report", func(*pushconfig.Report) bool { return true })
}

// Override overrides a key for the client id of a client, waits until the client knows,
// and returns the state. An override that is pending waits for the client's next request.
// An empty value removes the override.
func (c *Cluster) Override(cl *kgo.Client, key, value string) pushconfig.Override {
	c.t.Helper()
	id, _ := cl.OptValue(kgo.ClientID).(string)
	a := admin.Alteration{Entity: dynconfig.User("ANONYMOUS").Client(id), Set: map[string]string{key: value}}
	if value == "" {
		a.Set, a.Delete = nil, []string{key}
	}
	out, err := c.admin.AlterOverrides(context.Background(), admin.Change{By: "kcfgtest"}, a)
	if err == nil {
		err = out[0].Err
	}
	if err != nil {
		c.t.Fatal("kcfgtest: ", err)
	}
	var state pushconfig.Override
	c.await(cl, "the override", func(r *pushconfig.Report) bool {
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

// patience is how long to wait for a report.
const patience = 30 * time.Second

func (c *Cluster) await(cl *kgo.Client, what string, ok func(*pushconfig.Report) bool) *pushconfig.Report {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	id, _ := cl.OptValue(kgo.ClientID).(string)
	tick := time.NewTicker(interval / 20)
	defer tick.Stop()
	since := time.Now()
	for {
		reports, err := c.admin.Reports(ctx)
		for _, r := range reports.Clients {
			if r.ClientID == id && r.At.After(since) && ok(&r.Report) {
				return &r.Report
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			c.t.Fatalf("kcfgtest: still waiting for %s of client ID %q after %v; did the client connect? (%v)", what, id, patience, err)
		}
	}
}
