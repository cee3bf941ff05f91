//go:build synctests

package client_test

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

// These tests cover a producer that starts while the leader of the overrides topic is slow or frozen.

// replicatedCluster has the leader of the overrides on broker 2, their followers on the others, and "orders" on broker 0.
type replicatedCluster struct {
	*testcluster.Cluster
	acks          *atomic.Int32
	isFrozen      atomic.Bool // broker 2 accepts new connections, and answers nothing
	followerReads atomic.Int32
}

func withFollowers(t *testing.T, test func(*replicatedCluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &replicatedCluster{Cluster: testcluster.New(t, kfake.SleepOutOfOrder()).Setup(admin.Setup{})}
		for partition := range int32(3) {
			require.NoError(t, c.MoveTopicPartition("orders", partition, 0))
		}
		require.NoError(t, c.MoveTopicPartition(overridesTopic, 0, 2))
		c.SetFollowers(overridesTopic, 0, []int32{0, 1})
		c.acks = ordersAcks(c.Cluster)
		c.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			if c.CurrentNode() != 2 {
				c.followerReads.Add(1)
			}
			return nil, nil, false
		})
		test(c)
		// kgo may be connecting at this instant, and its Close neither waits for that nor always interrupts it.
		synctest.Wait()
	})
}

func (c *replicatedCluster) dial(ctx context.Context, network, host string) (net.Conn, error) {
	if !c.isFrozen.Load() || host != c.ListenAddrs()[2] {
		return c.Dial(ctx, network, host)
	}
	conn, broker := c.Net.Pipe()
	go func() {
		defer broker.Close()
		_, _ = io.Copy(io.Discard, broker)
	}()
	return conn, nil
}

// start returns a producer that has sent its first record, and how long that took.
func (c *replicatedCluster) start() (*client.Client, time.Duration) {
	c.T.Helper()
	cl := c.Client(append(leaderAckProducer(), kgo.SeedBrokers(c.ListenAddrs()[0]), kgo.Dialer(c.dial), kgo.ProducerLinger(0)), client.DisableConfigsPush())
	start := time.Now()
	produceOrder(c.T, cl)
	return cl, time.Since(start)
}

// lagFollowers makes the followers keep answering with the records that the leader has now, after a delay.
func (c *replicatedCluster) lagFollowers(delay time.Duration, edit func(*kmsg.FetchResponseTopicPartition)) {
	req := kmsg.NewPtrFetchRequest()
	req.IsolationLevel, req.MaxBytes = 1, 1<<20
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = req.MaxBytes
	req.Topics = []kmsg.FetchRequestTopic{{TopicID: c.TopicInfo(overridesTopic).TopicID, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	old, err := req.RequestWith(c.T.Context(), c.PlainClient().Broker(2))
	require.NoError(c.T, err)
	edit(&old.Topics[0].Partitions[0])
	c.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		if c.CurrentNode() == 2 {
			c.SleepControl(func() { time.Sleep(time.Second) })
			return nil, nil, false
		}
		c.SleepControl(func() { time.Sleep(delay) })
		return old, nil, true
	})
}

func TestAProducerUsesAFollowersOverridesUntilTheLeaderAnswers(t *testing.T) {
	for _, tt := range []struct {
		stored      string
		isSuspended bool
		want        int32
	}{{"", false, 1}, {"all", false, -1}, {"all", true, 1}} {
		withFollowers(t, func(c *replicatedCluster) {
			c.OverrideFor("another", dynconfig.Acks, "all")
			if tt.stored != "" {
				c.Override(dynconfig.Acks, tt.stored)
			}
			if tt.isSuspended {
				require.NoError(c.T, c.Admin.Suspend(c.T.Context(), admin.Change{}, true))
			}
			c.isFrozen.Store(true)
			cl, took := c.start()
			assert.Equal(c.T, tt.want, c.acks.Load())
			assert.Equal(c.T, 100*time.Millisecond, took)

			time.Sleep(10 * minute)
			produceOrder(c.T, cl)
			assert.Equal(c.T, tt.want, c.acks.Load())
			assert.EqualValues(c.T, 1, c.followerReads.Load(), "later polls read only the leader")
			assert.Zero(c.T, cl.Status().Polled)
			require.Error(c.T, cl.Status().PollErr)

			c.isFrozen.Store(false)
			time.Sleep(31 * time.Second)
			assert.NotZero(c.T, cl.Status().Polled, "it retries like any client that has yet to poll")
		})
	}
}

func TestAProducerReadsNoFollowerIfTheLeaderHasAnswered(t *testing.T) {
	withFollowers(t, func(c *replicatedCluster) {
		cl, took := c.start()
		assert.Zero(c.T, took)
		c.isFrozen.Store(true)
		time.Sleep(10 * minute)
		produceOrder(c.T, cl)
		require.Error(c.T, cl.Status().PollErr)
		assert.Zero(c.T, c.followerReads.Load())
	})
}

func TestTheLeadersOverridesWinOverThoseOfALaggingFollower(t *testing.T) {
	for delay, first := range map[time.Duration]int32{0: 1, 1500 * time.Millisecond: -1} {
		withFollowers(t, func(c *replicatedCluster) {
			c.lagFollowers(delay, func(*kmsg.FetchResponseTopicPartition) {})
			c.Override(dynconfig.Acks, "all")
			cl, _ := c.start()
			assert.Equal(c.T, first, c.acks.Load())
			for range 2 {
				time.Sleep(time.Second)
				produceOrder(c.T, cl)
				assert.EqualValues(c.T, -1, c.acks.Load())
			}
		})
	}
}

func TestAProducerIgnoresAFollowerWithAnOpenTransactionOrWithoutTheHeader(t *testing.T) {
	for _, edit := range []func(*kmsg.FetchResponseTopicPartition){
		func(p *kmsg.FetchResponseTopicPartition) { p.HighWatermark++ },
		func(p *kmsg.FetchResponseTopicPartition) {
			p.RecordBatches, p.HighWatermark, p.LastStableOffset = nil, 0, 0
		},
	} {
		withFollowers(t, func(c *replicatedCluster) {
			c.lagFollowers(0, edit)
			c.start()
			assert.Positive(c.T, c.followerReads.Load())
			assert.EqualValues(c.T, -1, c.acks.Load())
			time.Sleep(time.Second)
		})
	}
}

func TestTheFirstAttemptEndsAfterTenSecondsIfFollowersRefuseReads(t *testing.T) {
	withFollowers(t, func(c *replicatedCluster) {
		c.SetFollowers(overridesTopic, 0, nil)
		c.isFrozen.Store(true)
		cl, _ := c.start()
		assert.EqualValues(c.T, -1, c.acks.Load())
		time.Sleep(9 * time.Second)
		require.NoError(c.T, c.MoveTopicPartition(overridesTopic, 0, 1))
		time.Sleep(4 * time.Second) // the next discovery may ask the frozen broker first
		produceOrder(c.T, cl)
		assert.EqualValues(c.T, 1, c.acks.Load())
	})
}

func TestTheFirstAttemptAlsoEndsAfterTenSecondsIfTheApplicationStartsIt(t *testing.T) {
	for _, call := range []func(*client.Client, context.Context) error{(*client.Client).Refresh, (*client.Client).WaitForOverrides} {
		withFollowers(t, func(c *replicatedCluster) {
			c.isFrozen.Store(true)
			time.AfterFunc(9*time.Second, func() { assert.NoError(c.T, c.MoveTopicPartition(overridesTopic, 0, 1)) })
			cl := c.Client(append(leaderAckProducer(), kgo.SeedBrokers(c.ListenAddrs()[0]), kgo.Dialer(c.dial)), client.DisableConfigsPush())
			start := time.Now()
			require.NoError(c.T, call(cl, c.T.Context()))
			assert.Less(c.T, time.Since(start), 13*time.Second) // the next discovery may ask the frozen broker first
		})
	}
}

func TestAFirstRefreshSucceedsIfItsConnectionsTakeOverTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		slow := slowDialer(c, func(string) time.Duration { return 6 * time.Second })
		require.NoError(t, c.Client(append(leaderAckProducer(), slow)).Refresh(t.Context()))
	})
}
