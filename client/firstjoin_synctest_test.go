//go:build synctests

package client_test

import (
	"context"
	"encoding/binary"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/timex"
)

// These tests cover the first JoinGroup, which waits for the first poll.

// joinWriteHook records when kgo first writes a JoinGroup.
type joinWriteHook struct{ at atomic.Pointer[time.Time] }

func (h *joinWriteHook) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.JoinGroup.Int16() {
		h.at.CompareAndSwap(nil, new(time.Now()))
	}
}

func TestTheWaitForAHangingPollCountsFromTheFirstJoin(t *testing.T) {
	for name, tt := range map[string]struct{ joinsAfter, want time.Duration }{ // after the first connection
		"at once":         {0, 3 * time.Second},
		"a slow start":    {10 * time.Second, 3 * time.Second},
		"near the limit":  {19 * time.Second, time.Second},
		"after the limit": {21 * time.Second, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			c.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
				c.KeepControl()
				return nil, nil, true // no response
			})
			var written, received joinWriteHook
			recordLast(c, kmsg.JoinGroup, func(*kmsg.JoinGroupRequest) int32 {
				received.at.CompareAndSwap(nil, new(time.Now()))
				return 0
			})
			cl := c.Client([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.WithHooks(&written)})
			require.NoError(t, cl.Ping(t.Context()))
			time.Sleep(tt.joinsAfter)
			cl.AddConsumeTopics("orders")
			time.Sleep(minute)
			assert.Equal(t, tt.want, received.at.Load().Sub(*written.at.Load()), name)
		})
	}
}

func TestAStaticMemberWithSlowDialsJoinsOnlyWithItsOverride(t *testing.T) {
	for range 10 { // the seed, the coordinator and the leaders are random
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			c.Override(sessionKey, "60000")
			var joins atomic.Int32
			timeout := recordLast(c, kmsg.JoinGroup, func(r *kmsg.JoinGroupRequest) int32 {
				joins.Add(1)
				return r.SessionTimeoutMillis
			})
			startMembers(c, 1, kgo.InstanceID("a"), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
				timex.Sleep(ctx, 5*time.Second) // the first name server is down
				return c.Dial(ctx, network, host)
			}))
			time.Sleep(15 * minute)
			assert.EqualValues(t, 60000, timeout.Load())
			assert.EqualValues(t, 1, joins.Load())
		})
	}
}

// blockedJoinConn blocks the first JoinGroup of all connections until its write deadline, as a full send buffer does.
type blockedJoinConn struct {
	net.Conn
	blockedFor *atomic.Int64 // shared; zero until a JoinGroup is written
	deadline   time.Time
}

func (*blockedJoinConn) IsPlaintext() bool { return true }

func (c *blockedJoinConn) SetWriteDeadline(t time.Time) error {
	c.deadline = t
	return nil
}

func (c *blockedJoinConn) Write(b []byte) (int, error) {
	wait := time.Until(c.deadline)
	if kmsg.Key(binary.BigEndian.Uint16(b[4:])) != kmsg.JoinGroup || !c.blockedFor.CompareAndSwap(0, int64(wait)) {
		return c.Conn.Write(b)
	}
	time.Sleep(wait)
	return 0, os.ErrDeadlineExceeded
}

func TestKgoGivesAJoinTheSameWriteDeadlineWithAndWithoutKcfg(t *testing.T) {
	const overhead = 7 * time.Second
	for _, withKcfg := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			c.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) { // so that the join waits for the poll
				c.DropControl()
				c.SleepControl(func() { time.Sleep(100 * time.Millisecond) })
				return nil, nil, false
			})
			var blockedFor atomic.Int64
			opts := []kgo.Opt{
				kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.RequestTimeoutOverhead(overhead),
				kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
					conn, err := c.Dial(ctx, network, host)
					return &blockedJoinConn{Conn: conn, blockedFor: &blockedFor}, err
				}),
			}
			var cl *kgo.Client
			if withKcfg {
				cl = c.Client(opts).Client
			} else {
				cl = c.PlainClient(opts...)
			}
			time.Sleep(minute)
			assert.Equal(t, overhead, time.Duration(blockedFor.Load()), "with kcfg: %t", withKcfg)
			_, generation := cl.GroupMetadata()
			assert.Positive(t, generation, "with kcfg: %t", withKcfg)
		})
	}
}
