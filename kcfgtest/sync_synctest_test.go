//go:build synctests

package kcfgtest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

func runInBubble(t *testing.T, name string, f func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}

func newClient(t *testing.T, kopts []kgo.Opt, hooks ...kgo.Hook) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append(kopts, kgo.WithHooks(hooks...), kgo.DisableIdempotentWrite())...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func newPlugin(t *testing.T, opts ...client.Option) *client.Plugin {
	t.Helper()
	p, err := client.NewPlugin(nil, append(opts, client.MinAcks(client.LeaderAck))...)
	require.NoError(t, err)
	return p
}

type (
	embeddedPlugin   struct{ *client.Plugin }
	embeddedReporter struct{ *client.Reporter }
	forwardingHook   struct{ to *client.Reporter }
)

func (h forwardingHook) OnNewClient(cl *kgo.Client)    { h.to.OnNewClient(cl) }
func (h forwardingHook) OnClientClosed(cl *kgo.Client) { h.to.OnClientClosed(cl) }

func TestReportTellsClientsWithOneClientIDApart(t *testing.T) {
	for name, hook := range map[string]kgo.Hook{
		"Plugin":            newPlugin(t),
		"Reporter":          client.NewReporter(),
		"embedded Plugin":   embeddedPlugin{newPlugin(t)},
		"embedded Reporter": embeddedReporter{client.NewReporter()},
		"forwarding hook":   forwardingHook{client.NewReporter()},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := kcfgtest.New(t)
			opts := []kgo.Opt{kgo.SeedBrokers(c.Seeds()...), kgo.Dialer(c.Dial), kgo.AllowAutoTopicCreation()}
			var clients []*kgo.Client
			for i := range 3 {
				clients = append(clients, newClient(t, append(opts, kgo.ProducerLinger(time.Duration(i)*time.Millisecond)), hook))
			}
			start := time.Now()
			for i := range 6 {
				require.NoError(t, clients[i%3].ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
				linger, _ := c.Report(clients[i%3]).Config("linger.ms")
				assert.Equal(t, fmt.Sprint(i%3), linger)
			}
			assert.Less(t, time.Since(start), 5*time.Second, "a Reporter's later clients skip their delay")
		})
	}
}

func TestOverrideSupportsEveryClientThatPolls(t *testing.T) {
	for name, tc := range map[string]struct {
		clientID string
		opt      client.Option
	}{
		"Principal":          {"orders", client.Principal("User:alice")},
		"DisableConfigsPush": {"orders", client.DisableConfigsPush()},
		"TopicsPrefix":       {"orders", client.TopicsPrefix("team.")},
		"withheld client ID": {"password=hunter2", client.PushKeys()},
	} {
		// After a few seconds, a client with a prefix has already failed to find its topics.
		for _, age := range []time.Duration{0, 5 * time.Second} {
			runInBubble(t, fmt.Sprint(name, " after ", age), func(t *testing.T) {
				c := kcfgtest.New(t)
				cl := newClient(t, c.Opts(kgo.ClientID(tc.clientID)), newPlugin(t, tc.opt))
				require.NoError(t, cl.Ping(t.Context()))
				time.Sleep(age)
				assert.Equal(t, pushconfig.Refused, c.Override(cl, "acks", "0").State)
				assert.Equal(t, "all", c.Override(cl, "acks", "-1").Value)
				if name != "DisableConfigsPush" {
					assert.Len(t, c.Report(cl).Overrides, 1)
				}
				assert.Zero(t, c.Override(cl, "acks", ""))
			})
		}
	}
}

func TestReportWaitsForALostConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPanickingCluster(t)
		var down atomic.Bool
		cl := newClient(t, c.Opts(kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if down.Load() {
				return nil, errNoRoute
			}
			return c.Dial(ctx, network, host)
		})), newPlugin(t))
		require.NoError(t, cl.Ping(t.Context()))
		c.Report(cl)

		down.Store(true)
		time.AfterFunc(40*time.Second, func() { down.Store(false) })
		assert.Contains(t, failureOf(func() { c.Report(cl) }), errNoRoute.Error())
		assert.NotNil(t, c.Report(cl))
	})
}

func TestImpossibleCallsFailAtOnce(t *testing.T) {
	report := func(c *kcfgtest.Cluster, cl *kgo.Client) { c.Report(cl) }
	override := func(c *kcfgtest.Cluster, cl *kgo.Client) { c.Override(cl, "acks", "1") }
	var large []client.Option
	for _, key := range []string{"a", "b", "c"} {
		large = append(large, client.ExtraConfig(key, strings.Repeat("x ", 15_000), sensitive.String))
	}
	otherCluster := func(t *testing.T, _ *kcfgtest.Cluster) []kgo.Opt { return kcfgtest.New(t).Opts() }
	unreachable := func(_ *testing.T, c *kcfgtest.Cluster) []kgo.Opt {
		return c.Opts(kgo.Dialer(func(context.Context, string, string) (net.Conn, error) { return nil, errNoRoute }))
	}
	unknownUser := func(_ *testing.T, c *kcfgtest.Cluster) []kgo.Opt {
		return c.Opts(kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			conn, err := c.Dial(ctx, network, host)
			return struct{ net.Conn }{conn}, err
		}))
	}
	for name, tc := range map[string]struct {
		call func(*kcfgtest.Cluster, *kgo.Client)
		hook kgo.Hook
		opts func(*testing.T, *kcfgtest.Cluster) []kgo.Opt
		want string
	}{
		"no kcfg":            {report, []kgo.Hook{}, nil, "does not use kcfg, or KCFG_DISABLED=true"},
		"invalid option":     {report, client.NewReporter(client.Principal("")), nil, "valid options"},
		"closed":             {func(c *kcfgtest.Cluster, cl *kgo.Client) { cl.Close(); c.Report(cl) }, newPlugin(t), nil, "closed"},
		"no reports":         {report, newPlugin(t, client.DisableConfigsPush()), nil, "DisableConfigsPush"},
		"too large":          {report, newPlugin(t, large...), nil, "the limit is"},
		"RPC":                {report, newPlugin(t, client.Transport(client.TransportRPC)), nil, "TransportRPC"},
		"report elsewhere":   {report, newPlugin(t), otherCluster, "another cluster"},
		"override elsewhere": {override, newPlugin(t), otherCluster, "another cluster"},
		"unreachable":        {report, newPlugin(t), unreachable, errNoRoute.Error()},
		"Reporter":           {override, client.NewReporter(), nil, "it has a Reporter"},
		"embedded Plugin":    {override, embeddedPlugin{newPlugin(t)}, nil, "embeds the Plugin"},
		"unknown user":       {override, newPlugin(t), unknownUser, "client.Principal"},
		"invalid value":      {func(c *kcfgtest.Cluster, cl *kgo.Client) { c.Override(cl, "acks", "2") }, newPlugin(t), nil, "must be all, 1 or 0"},
	} {
		runInBubble(t, name, func(t *testing.T) {
			c := newPanickingCluster(t)
			opts := c.Opts()
			if tc.opts != nil {
				opts = tc.opts(t, c)
			}
			cl := newClient(t, opts, tc.hook)
			start := time.Now()
			assert.Contains(t, failureOf(func() { tc.call(c, cl) }), tc.want)
			assert.Less(t, time.Since(start), time.Second)
		})
	}
}

var errNoRoute = errors.New("no route")

// newPanickingCluster returns a cluster that panics instead of failing the test.
func newPanickingCluster(t *testing.T) *kcfgtest.Cluster {
	t.Helper()
	fake := new(exampleT)
	t.Cleanup(fake.finish)
	return kcfgtest.New(fake)
}

func failureOf(call func()) (message string) {
	defer func() { message = fmt.Sprint(recover()) }()
	call()
	return ""
}
