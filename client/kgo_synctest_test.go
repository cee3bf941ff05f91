//go:build synctests

package client_test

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
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// These tests hold what we rely on and kgo does not document.

type onNewClient func(*kgo.Client)

func (f onNewClient) OnNewClient(cl *kgo.Client) { f(cl) }

type onConnect func(net.Conn)

func (f onConnect) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, c net.Conn, _ error) { f(c) }

func TestKgoLetsAHookReplaceHooksAndMechanismsOfOneClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "u", "p"))
		var made, connected atomic.Int32
		first := c.client(kgo.SASL(plain.Auth{User: "u", Pass: "wrong"}.AsMechanism()), kgo.WithHooks(onNewClient(func(cl *kgo.Client) {
			if made.Add(1) == 1 {
				cl.OptValue(kgo.WithHooks).([]kgo.Hook)[0] = onConnect(func(net.Conn) { connected.Add(1) })
				cl.OptValue(kgo.SASL).([]sasl.Mechanism)[0] = plain.Auth{User: "u", Pass: "p"}.AsMechanism()
			}
		})))
		require.Error(t, c.client(first.Opts()...).Ping(t.Context()))
		assert.EqualValues(t, 2, made.Load())
		assert.Zero(t, connected.Load())
		require.NoError(t, first.Ping(t.Context()))
		assert.Positive(t, connected.Load())
	})
}

// The bubble fails if a goroutine is left.
func TestKgoHasStartedNothingWhenItCallsTheFirstHook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		assert.PanicsWithValue(t, "first", func() {
			_, _ = kgo.NewClient(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.WithHooks(
				onNewClient(func(*kgo.Client) { panic("first") }), onNewClient(func(*kgo.Client) { panic("second") })))
		})
	})
}

func TestKgoWritesWholeRequestsOnConnectionsOfTheirKindAfterItsHook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		kinds := map[kmsg.Key]string{kmsg.Produce: "produce", kmsg.Fetch: "fetch", kmsg.JoinGroup: "group", kmsg.SyncGroup: "group"}
		var announced, waits sync.Map
		cl := c.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"),
			kgo.WithHooks(onConnect(func(conn net.Conn) { announced.Store(conn, true) })),
			kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
				inner, err := c.dial(ctx, network, host)
				conn, seen := &tapped{Conn: inner}, make(map[string]bool)
				conn.see = func(b []byte) {
					assert.EqualValues(t, len(b)-4, binary.BigEndian.Uint32(b))
					if key := kmsg.Key(binary.BigEndian.Uint16(b[4:])); key != kmsg.ApiVersions {
						_, ok := announced.Load(conn)
						assert.True(t, ok, key.Name())
						seen[kinds[key]] = true
						assert.Len(t, seen, 1)
					}
				}
				return conn, err
			}))
		last(c, kmsg.Fetch, func(r *kmsg.FetchRequest) int32 {
			waits.Store(r.SessionEpoch == -1, r.MaxWaitMillis)
			return 0
		})
		require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		require.Equal(t, 1, cl.PollFetches(t.Context()).NumRecords())
		cl.Close()
		wait, _ := waits.Load(true)
		assert.Less(t, wait, int32(10), "the Fetch that ends a session has a wait that no client can have")
	})
}

func TestKgoJoinsAgainAtOnceAndSilentlyAfterTwoErrors(t *testing.T) {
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

func TestKgoTellsItsClusterWithoutARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newCluster(t, kfake.ClusterID("id")).client(kgo.MetadataMaxAge(time.Hour))
		assert.Empty(t, cl.DiscoveredBrokers())
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(50 * minute)
		over, cancel := context.WithCancel(t.Context())
		cancel()
		resp, err := cl.RequestCachedMetadata(over, &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}, 0)
		require.NoError(t, err)
		assert.Len(t, resp.Brokers, 3)
		assert.Equal(t, new("id"), resp.ClusterID)
	})
}
