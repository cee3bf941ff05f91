//go:build synctests

package admin_test

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/timex"
)

// The brokers that a write needs.
const (
	leaderNode      = 0
	coordinatorNode = 1
)

// failoverDelay is how long Kafka takes by default to notice that a broker has died.
const failoverDelay = 9 * time.Second

// writes has one call for each of the two ways in which a change finds the overrides topic.
var writes = map[string]func(context.Context, *admin.Client) error{
	"suspend": func(ctx context.Context, a *admin.Client) error { return a.Suspend(ctx, admin.Change{}, true) },
	"alter": func(ctx context.Context, a *admin.Client) error {
		_, err := a.AlterOverrides(ctx, admin.Change{}, admin.Alteration{Entity: dynconfig.User("alice"), Set: map[string]string{"acks": "all"}})
		return err
	},
}

// silentCluster is a cluster in which one broker can stop answering.
type silentCluster struct {
	*testcluster.Cluster
	silentAddr atomic.Value // a string
}

// mutableConn discards its writes while its broker is silent.
type mutableConn struct {
	net.Conn
	isSilent func() bool
}

func (c mutableConn) Write(b []byte) (int, error) {
	if c.isSilent() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func newSilentCluster(t *testing.T, brokers int) *silentCluster {
	t.Helper()
	t.Cleanup(func() { time.Sleep(time.Minute) }) // lets the network deliver its last bytes
	c := &silentCluster{Cluster: testcluster.New(t)}
	for node := 3; node < brokers; node++ {
		_, _, err := c.AddNode(int32(node), 0)
		require.NoError(t, err)
	}
	c.Net.Latency = 5 * time.Millisecond
	c.Setup(admin.Setup{})
	c.assignRoles(leaderNode, coordinatorNode)
	return c
}

func (c *silentCluster) assignRoles(leader, coordinator int32) {
	const topic = "_kcfg_dynamic_configs"
	assert.NoError(c.T, c.MoveTopicPartition(topic, 0, leader))
	for c.CoordinatorFor(topic) != coordinator {
		c.RehashCoordinators()
	}
}

// assertWritesOnce is writeOnce for a change of at most one override.
func (c *silentCluster) assertWritesOnce(write func(context.Context, *admin.Client) error, timeout time.Duration) {
	assert.LessOrEqual(c.T, len(c.writeOnce(write, timeout).Overrides), 1)
}

// writeOnce calls write with a new client that has every broker as a seed, and returns the only change that was stored.
func (c *silentCluster) writeOnce(write func(context.Context, *admin.Client) error, timeout time.Duration) dynconfig.Event {
	a, err := admin.New(c.PlainClient(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := c.Dial(ctx, network, addr)
		return mutableConn{conn, func() bool { return c.silentAddr.Load() == addr }}, err
	})))
	require.NoError(c.T, err)
	ctx, cancel := context.WithTimeout(c.T.Context(), timeout)
	defer cancel()
	require.NoError(c.T, write(ctx, a))
	time.Sleep(failoverDelay)
	history, err := c.Admin.History(c.T.Context())
	require.NoError(c.T, err)
	require.Len(c.T, history, 2, "the setup and the write")
	return history[0]
}

func TestAWriteWaitsForASilentBrokerOnlyToDiscoverTheCluster(t *testing.T) {
	for name, write := range writes {
		t.Run(name, func(t *testing.T) {
			for run := range 12 {
				synctest.Test(t, func(t *testing.T) {
					time.Sleep(time.Duration(run) * 7919 * time.Microsecond) // kgo seeds its choice of brokers with the clock
					c := newSilentCluster(t, 3+run%2)
					c.silentAddr.Store(c.ListenAddrs()[2])
					c.assertWritesOnce(write, 5*time.Second)
				})
			}
		})
	}
}

// killAt makes a broker die at the next request with the given key, to whichever broker that goes. Its roles move to the
// third broker after failoverDelay.
func (c *silentCluster) killAt(key kmsg.Key, victim int32, silently bool) (died *atomic.Bool) {
	died = new(atomic.Bool)
	addr := c.ListenAddrs()[victim]
	var delay time.Duration // the request is processed, and its response is lost
	if key == kmsg.Fetch {
		delay = c.Net.Latency + time.Millisecond // the read succeeds, and the writer finds its only seed dead
	}
	c.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.DropControl()
		time.AfterFunc(delay, func() {
			died.Store(true)
			if silently {
				c.silentAddr.Store(addr)
				return
			}
			c.Net.Refuse(addr, true)
			c.Net.Break(addr)
		})
		time.AfterFunc(failoverDelay, func() {
			assert.NoError(c.T, c.RemoveNode(victim))
			c.assignRoles(2, 2)
		})
		return nil, nil, false
	})
	return died
}

func TestAWriteSurvivesTheDeathOfItsLeaderOrCoordinator(t *testing.T) {
	for _, at := range []kmsg.Key{kmsg.Fetch, kmsg.FindCoordinator, kmsg.InitProducerID, kmsg.Produce, kmsg.EndTxn} {
		for _, victim := range []int32{leaderNode, coordinatorNode} {
			for _, silently := range []bool{false, true} {
				t.Run(fmt.Sprintf("node %d at %s, silently: %t", victim, at.Name(), silently), func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						c := newSilentCluster(t, 3)
						died := c.killAt(at, victim, silently)
						c.assertWritesOnce(writes["alter"], 30*time.Second)
						assert.True(t, died.Load())
					})
				})
			}
		}
	}
}

func TestALargeChangeSurvivesTheDeathOfABrokerBetweenItsBatches(t *testing.T) {
	alterations := make([]admin.Alteration, 500)
	for i := range alterations {
		alterations[i] = admin.Alteration{Entity: dynconfig.User(fmt.Sprint("user-", i)), Set: map[string]string{"acks": "all"}}
	}
	for _, victim := range []int32{leaderNode, coordinatorNode} {
		for _, silently := range []bool{false, true} {
			t.Run(fmt.Sprintf("node %d, silently: %t", victim, silently), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newSilentCluster(t, 3)
					died := make(chan *atomic.Bool, 1)
					c.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
						c.DropControl()
						time.AfterFunc(time.Millisecond, func() { died <- c.killAt(kmsg.Produce, victim, silently) })
						return nil, nil, false
					})
					stored := c.writeOnce(func(ctx context.Context, a *admin.Client) error {
						_, err := a.AlterOverrides(ctx, admin.Change{}, alterations...)
						return err
					}, 30*time.Second)
					assert.Len(t, stored.Overrides, len(alterations))
					assert.True(t, (<-died).Load())
				})
			})
		}
	}
}

// A handshake with TLS and SCRAM takes six round trips, so each connection costs the write a large part of its 15 seconds.
func TestAWriteWorksIfEachConnectionTakesFourSeconds(t *testing.T) {
	for name, write := range writes {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newSilentCluster(t, 3)
				a, err := admin.New(c.PlainClient(kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
					if !timex.Sleep(ctx, 4*time.Second) {
						return nil, ctx.Err()
					}
					return c.Dial(ctx, network, addr)
				})))
				require.NoError(t, err)
				require.NoError(t, write(t.Context(), a))
			})
		})
	}
}
