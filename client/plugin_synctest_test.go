//go:build synctests

package client_test

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
)

// A framework may add options before and behind those of the Plugin. Connections are made
// as without it: a plain one to a TLS listener would show credentials.
func TestAPluginConnectsAsWithoutItWhereverItsOptionsStand(t *testing.T) {
	serverTLS, clientTLS := certificate(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, kfake.TLS(serverTLS))
		var encrypted atomic.Int64
		secure := kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			encrypted.Add(1)
			conn, err := c.net.DialContext(ctx, network, host)
			if err != nil {
				return nil, err
			}
			return tls.Client(conn, clientTLS), nil
		})
		seeds := kgo.SeedBrokers(c.ListenAddrs()...)
		for name, tc := range map[string]struct {
			front, own, behind []kgo.Opt
			overrides          bool
		}{
			"given to NewPlugin": {own: []kgo.Opt{seeds, secure}, overrides: true},
			"in front":           {front: []kgo.Opt{seeds, secure}, overrides: true},
			"behind":             {own: []kgo.Opt{seeds}, behind: []kgo.Opt{secure}},
			"both":               {front: []kgo.Opt{kgo.Dialer(c.net.DialContext)}, own: []kgo.Opt{seeds, secure}, overrides: true},
		} {
			p, err := client.NewPlugin(tc.own)
			require.NoError(t, err)
			cl, err := kgo.NewClient(append(append(tc.front, p.Opts()...), tc.behind...)...)
			require.NoError(t, err, name)
			encrypted.Store(0)
			require.NoError(t, cl.Ping(t.Context()), name)
			assert.Positive(t, encrypted.Load(), name)
			time.Sleep(time.Second)
			err = p.Status().Err
			require.Error(t, err, "the cluster is not set up")
			assert.Equal(t, tc.overrides, !strings.Contains(err.Error(), "overrides are off"), "%s: %v", name, err)
			cl.Close()
		}
	})
}

func TestAPluginTakesOverTheTLSInFrontOfIt(t *testing.T) {
	serverTLS, clientTLS := certificate(t)
	c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.TLS(serverTLS))
	require.NoError(t, err)
	defer c.Close()
	p, err := client.NewPlugin([]kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...)})
	require.NoError(t, err)
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.DialTLSConfig(clientTLS)}, p.Opts()...)...)
	require.NoError(t, err)
	defer cl.Close()
	require.NoError(t, cl.Ping(t.Context()))
}

// kgo says that the options of a client can be used for another one.
func TestTheOptionsOfAClientCanBeUsedAgain(t *testing.T) {
	for name, remake := range map[string]func([]kgo.Opt) (*kgo.Client, error){
		"by kgo": func(opts []kgo.Opt) (*kgo.Client, error) { return kgo.NewClient(opts...) },
		"by New": func(opts []kgo.Opt) (*kgo.Client, error) {
			cl, err := client.New(opts)
			if err != nil {
				return nil, err
			}
			return cl.Client, nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCluster(t).setup(admin.Setup{Interval: minute})
				acks := last(c, kmsg.Produce, acksOf)
				c.override("acks", "1")
				produce := func(cl *kgo.Client) int32 {
					require.NoError(t, cl.Ping(t.Context()))
					time.Sleep(2 * minute)
					require.NoError(t, cl.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
					return acks.Load()
				}
				first := c.live([]kgo.Opt{kgo.ClientID("orders"), kgo.DefaultProduceTopic("orders"), kgo.DisableIdempotentWrite(), kgo.WithHooks(client.NewReporter())})
				assert.EqualValues(t, 1, produce(first.Client))
				assert.Len(t, c.reports("orders"), 1, "a Reporter leaves it to the Plugin")
				first.Close()
				c.override("acks", "")
				second, err := remake(first.Opts())
				require.NoError(t, err)
				defer second.Close()
				assert.EqualValues(t, -1, produce(second))
				assert.Len(t, c.reports("orders"), 1)
				c.override("acks", "1")
				assert.EqualValues(t, 1, produce(second))
			})
		})
	}
}

func TestEveryClientThatIsClosedAtAnyMomentClosesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t).setup(admin.Setup{Interval: time.Second})
		reporter := client.NewReporter()
		for i := range 60 {
			var cl interface {
				Ping(context.Context) error
				Close()
			}
			if i%2 == 0 {
				cl = c.live(nil)
			} else {
				cl = c.client(kgo.WithHooks(reporter))
			}
			if i%5 > 0 {
				require.NoError(t, cl.Ping(t.Context()))
			}
			time.Sleep(time.Duration(i) * 61 * time.Millisecond)
			began := time.Now()
			cl.Close()
			require.LessOrEqual(t, time.Since(began), 500*time.Millisecond)
			cl.Close()
		}
	})
}

type tapped struct {
	net.Conn
	see func([]byte)
}

func (c tapped) Write(b []byte) (int, error) { c.see(b); return c.Conn.Write(b) }

// Bare kgo refuses a kgo.Dialer together with a kgo.DialTLSConfig. It cannot refuse them if the
// Plugin has taken over the second one.
func TestAClientThatWouldLoseItsTLSSendsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "u", "hunter2"))
		p, err := client.NewPlugin([]kgo.Opt{
			kgo.SeedBrokers(c.ListenAddrs()...), kgo.DialTLSConfig(new(tls.Config)), kgo.SASL(plain.Auth{User: "u", Pass: "hunter2"}.AsMechanism()),
		})
		require.NoError(t, err)
		var sent atomic.Value
		sent.Store("")
		var log strings.Builder
		cl, err := kgo.NewClient(append(p.Opts(), kgo.WithLogger(kgo.BasicLogger(&log, kgo.LogLevelError, nil)), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			conn, err := c.dial(ctx, network, host)
			return tapped{conn, func(b []byte) { sent.Store(sent.Load().(string) + string(b)) }}, err
		}))...)
		require.NoError(t, err, "a hook cannot end kgo.NewClient")
		ctx, cancel := context.WithTimeout(t.Context(), minute)
		defer cancel()
		require.Error(t, cl.Ping(ctx))
		cl.Close()
		assert.NotContains(t, sent.Load(), "hunter2")
		assert.Contains(t, log.String(), "this client cannot send requests because its options conflict")
	})
}

// The options of a platform's library, which has a Plugin too, stand behind the application's.
func TestAClientWithTheOptionsOfTwoPluginsJoinsItsGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t).setup(admin.Setup{Interval: minute})
		own, err := client.NewPlugin(c.opts(kgo.ClientID("orders"), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders")))
		require.NoError(t, err)
		platform, err := client.NewPlugin(c.opts())
		require.NoError(t, err)
		cl, err := kgo.NewClient(append(own.Opts(), platform.Opts()...)...)
		require.NoError(t, err)
		defer cl.Close()
		go poll(cl)
		c.override("fetch.min.bytes", "5")
		time.Sleep(5 * minute)
		_, generation := cl.GroupMetadata()
		assert.EqualValues(t, 1, generation)
		r := c.reports("orders")
		require.Len(t, r, 1, "one report for a client")
		require.Len(t, r[0].Overrides, 1)
		assert.Equal(t, "5", r[0].Overrides[0].InForce)
	})
}
