//go:build synctests

package kgox

import (
	"context"
	"encoding/binary"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
)

// These tests verify the undocumented kgo behavior that kcfg relies on.

type cluster struct {
	*kfake.Cluster
	t   *testing.T
	net memnet.Network
}

func newCluster(t *testing.T, opts ...kfake.Opt) *cluster {
	t.Helper()
	c := &cluster{t: t}
	var err error
	c.Cluster, err = kfake.NewCluster(append(opts, kfake.NumBrokers(3), kfake.SeedTopics(3, "orders"), kfake.ListenFn(c.net.Listen))...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

func (c *cluster) client(opts ...kgo.Opt) *kgo.Client {
	c.t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...), kgo.Dialer(c.net.DialContext)}, opts...)...)
	require.NoError(c.t, err)
	c.t.Cleanup(cl.Close)
	return cl
}

type tappedConn struct {
	net.Conn
	onWrite func([]byte)
}

func (c *tappedConn) Write(b []byte) (int, error) {
	c.onWrite(b)
	return c.Conn.Write(b)
}

type onNewClient func(*kgo.Client)

func (f onNewClient) OnNewClient(cl *kgo.Client) { f(cl) }

type onConnect func(net.Conn)

func (f onConnect) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, c net.Conn, _ error) { f(c) }

func TestKgoLetsAHookReplaceTheHooksOfOneClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		var created, connected atomic.Int32
		first := c.client(kgo.WithHooks(onNewClient(func(cl *kgo.Client) {
			if created.Add(1) == 1 {
				cl.OptValue(kgo.WithHooks).([]kgo.Hook)[0] = onConnect(func(net.Conn) { connected.Add(1) })
			}
		})))
		require.NoError(t, c.client(first.Opts()...).Ping(t.Context()))
		assert.EqualValues(t, 2, created.Load())
		assert.Zero(t, connected.Load())
		require.NoError(t, first.Ping(t.Context()))
		assert.Positive(t, connected.Load())
	})
}

// synctest.Test fails if NewClient has left a goroutine running.
func TestKgoHasStartedNothingWhenItCallsTheFirstHook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		assert.PanicsWithValue(t, "first", func() {
			_, _ = kgo.NewClient(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.WithHooks(
				onNewClient(func(*kgo.Client) { panic("first") }), onNewClient(func(*kgo.Client) { panic("second") })))
		})
	})
}

func TestKgoWritesWholeRequestsOnSeparateConnectionsAfterOnBrokerConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		kinds := map[kmsg.Key]string{kmsg.Produce: "produce", kmsg.Fetch: "fetch", kmsg.JoinGroup: "group", kmsg.SyncGroup: "group"}
		var announced, waitByClosesSession sync.Map
		cl := c.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"),
			kgo.WithHooks(onConnect(func(conn net.Conn) { announced.Store(conn, true) })),
			kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
				inner, err := c.net.DialContext(ctx, network, host)
				conn := &tappedConn{Conn: inner}
				seenKinds := make(map[string]bool)
				conn.onWrite = func(b []byte) {
					assert.EqualValues(t, len(b)-4, binary.BigEndian.Uint32(b))
					if key := kmsg.Key(binary.BigEndian.Uint16(b[4:])); key != kmsg.ApiVersions {
						_, ok := announced.Load(conn)
						assert.True(t, ok, key.Name())
						seenKinds[kinds[key]] = true
						assert.Len(t, seenKinds, 1)
					}
				}
				return conn, err
			}))
		c.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fetch := r.(*kmsg.FetchRequest)
			waitByClosesSession.Store(fetch.SessionEpoch == -1, fetch.MaxWaitMillis)
			return nil, nil, false
		})
		require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		require.Equal(t, 1, cl.PollFetches(t.Context()).NumRecords())
		// A record that is fetched but not polled leaves one session without an open Fetch, which Close would have to cancel.
		require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		synctest.Wait()
		require.EqualValues(t, 1, cl.BufferedFetchRecords())
		cl.Close()
		synctest.Wait()
		wait, _ := waitByClosesSession.Load(true)
		// kgo rejects a FetchMaxWait below 10ms.
		assert.Less(t, wait, int32(10), "the Fetch that ends a session has a wait that no client can have")
	})
}

func TestKgoRejoinsImmediatelyAndSilentlyAfterAMemberIDError(t *testing.T) {
	for _, code := range []*kerr.Error{kerr.UnknownMemberID, kerr.MemberIDRequired} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			c.ControlKey(kmsg.JoinGroup.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
				resp.ErrorCode = code.Code
				return resp, nil, true
			})
			cl := c.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"))
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			require.ErrorIs(t, cl.PollFetches(ctx).Err(), context.DeadlineExceeded)
			_, generation := cl.GroupMetadata()
			assert.EqualValues(t, 1, generation)
		})
	}
}

func TestKgoReturnsCachedMetadataWithoutARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, kfake.ClusterID("id")).client(kgo.MetadataMaxAge(time.Hour))
		assert.Empty(t, cl.DiscoveredBrokers())
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(50 * time.Minute)
		id, brokers := KnownBrokers(cl)
		assert.Len(t, brokers, 3)
		assert.Equal(t, "id", id)
	})
}

// erasingConn overwrites each request with a key once it has been sent. It first counts the request.
type erasingConn struct {
	net.Conn
	key    kmsg.Key
	erased *atomic.Int32
}

func (c *erasingConn) Write(b []byte) (int, error) {
	if kmsg.Key(binary.BigEndian.Uint16(b[4:])) == c.key {
		c.erased.Add(1)
		defer clear(b)
	}
	return c.Conn.Write(b)
}

func TestKgoEncodesARetryAgain(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Produce, kmsg.Fetch, kmsg.JoinGroup} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			c.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, net.ErrClosed, true })
			var erased atomic.Int32
			cl := c.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.AlwaysRetryEOF(),
				kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
					inner, err := c.net.DialContext(ctx, network, host)
					return &tappedConn{&erasingConn{inner, key, &erased}, func(b []byte) {
						assert.EqualValues(t, len(b)-4, binary.BigEndian.Uint32(b), "an erased %s was sent again", key.Name())
					}}, err
				}))
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			require.NoError(t, cl.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: []byte("intact")}).FirstErr())
			records := cl.PollFetches(ctx).Records()
			require.Len(t, records, 1, key.Name())
			assert.Equal(t, "intact", string(records[0].Value))
			time.Sleep(time.Minute) // the Fetch that failed may have been for another partition
			assert.Greater(t, erased.Load(), int32(1), key.Name())
		})
	}
}

type onWrite func(node int32)

func (f onWrite) OnBrokerWrite(meta kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, _ error) {
	f(meta.NodeID)
}

func TestKgoAsksTheSelectedSeedNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var writes, lastNode atomic.Int32
		cl := newCluster(t).client(kgo.DisableClientMetrics(), kgo.WithHooks(onWrite(func(node int32) {
			writes.Add(1)
			lastNode.Store(node)
		})))
		requests := []kmsg.Request{
			kmsg.NewPtrMetadataRequest(), // the first is sent before any broker is known
			&kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"g"}},
			kmsg.NewPtrDescribeClientQuotasRequest(),
		}
		for _, seed := range []int32{FirstSeed + 1, FirstSeed + 1, FirstSeed, FirstSeed + 2} {
			for _, req := range requests {
				before := writes.Load()
				AskSeedNext(cl, seed)
				synctest.Wait()
				assert.Equal(t, before, writes.Load(), "the choice sends nothing")
				_, err := cl.Request(t.Context(), req)
				require.NoError(t, err)
				assert.Equal(t, seed, lastNode.Load(), kmsg.NameForKey(req.Key()))
			}
		}
	})
}
