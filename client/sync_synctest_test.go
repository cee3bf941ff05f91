//go:build synctests

package client_test

import (
	"bytes"
	"context"
	"net"
	"strings"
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

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

func TestTheFirstJoinDoesNotWaitForTheReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		cl := c.Client([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			conn, err := c.Net.DialContext(ctx, network, host)
			return slowReportConn{conn}, err
		})})
		began := time.Now()
		go testcluster.Poll(cl.Client)
		for {
			if _, g := cl.GroupMetadata(); g > 0 {
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
		assert.Less(t, time.Since(began), time.Second)
	})
}

// slowReportConn delays only the requests that contain a report.
type slowReportConn struct{ net.Conn }

func (c slowReportConn) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte(`"instance":`)) {
		time.Sleep(2500 * time.Millisecond) // far longer than the test allows for the join
	}
	return c.Conn.Write(b)
}

func TestOtherOverridesDoNotWaitForTheCoordinatorOfAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.ControlKey(kmsg.JoinGroup.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			resp := r.ResponseKind().(*kmsg.JoinGroupResponse)
			resp.ErrorCode = kerr.GroupMaxSizeReached.Code
			return resp, nil, true
		})
		clients, _ := startMembers(c, 1, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
		c.Override(sessionKey, "20000")
		c.Override("acks", "all")
		for range 3 {
			require.NoError(t, clients[0].ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			time.Sleep(minute)
		}
		assert.Equal(t, "applied all", stateOf(clients[0], "acks"))
	})
}

// refuseReports makes brokers respond to each report with the error code that refuse returns. A code of 0
// accepts the report.
func refuseReports(c *testcluster.Cluster, refuse func(partition int32) int16) {
	c.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		p := r.(*kmsg.ProduceRequest).Topics[0].Partitions[0]
		if !bytes.Contains(p.Records, []byte(`"instance":`)) {
			return nil, nil, false
		}
		resp := r.ResponseKind().(*kmsg.ProduceResponse)
		code := refuse(p.Partition)
		resp.Topics = []kmsg.ProduceResponseTopic{{Partitions: []kmsg.ProduceResponseTopicPartition{{ErrorCode: code}}}}
		return resp, nil, code != 0
	})
}

func TestUnauthorizedReportDoesNotStopATrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		var code, tries atomic.Int32
		code.Store(int32(kerr.TopicAuthorizationFailed.Code))
		refuseReports(c, func(int32) int16 { tries.Add(1); return int16(code.Load()) })
		startTrial(c, "fetch.min.bytes", "", dynconfig.Trial{Value: new("9"), Until: time.Now().Add(10 * minute)})
		cl := c.Client([]kgo.Opt{kgo.ConsumeTopics("orders")})
		time.Sleep(10*minute - time.Second)
		assert.Equal(t, "applied 9", stateOf(cl, "fetch.min.bytes"))
		time.Sleep(2 * time.Second)
		assert.Empty(t, cl.Status().Overrides)
		require.ErrorIs(t, cl.Status().Err, kerr.TopicAuthorizationFailed)
		assert.Greater(t, tries.Load(), int32(9))

		code.Store(0)
		time.Sleep(minute)
		require.NoError(t, cl.Status().Err)
		assert.Len(t, c.Reports("kgo"), 1)
	})
}

func TestAReportGoesToAnotherPartitionIfItsOwnFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		var attempted []int32
		refuseReports(c, func(partition int32) int16 {
			attempted = append(attempted, partition)
			if partition == attempted[0] {
				return kerr.KafkaStorageError.Code
			}
			return 0
		})
		cl := c.Client(nil)
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(2 * time.Second)
		assert.Len(t, c.Reports("kgo"), 1)
	})
}

func TestThrottledPollDoesNotBlockTheReport(t *testing.T) {
	for _, throttle := range []time.Duration{10 * time.Second, 2 * minute} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t, kfake.NumBrokers(1)).Setup(admin.Setup{})
			c.Override("acks", "all")
			c.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				resp := r.ResponseKind().(*kmsg.FetchResponse)
				resp.ThrottleMillis = int32(throttle.Milliseconds())
				return resp, nil, true
			})
			cl := c.Client(nil)
			require.NoError(t, cl.Ping(t.Context()))
			time.Sleep(4 * time.Second)
			assert.NotZero(t, cl.Status().Reported)
			time.Sleep(throttle - 5*time.Second)
			assert.Empty(t, cl.Status().Overrides)
			time.Sleep(2 * time.Second)
			assert.Len(t, cl.Status().Overrides, 1)
			assert.NoError(t, cl.Status().Err)
		})
	}
}

func TestErrorAppearsOnceInStatusAndLogAndOncePerSyncInTheHook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		var failed atomic.Int32
		cl := testcluster.New(t).Client(nil, client.WithLogger(kgo.BasicLogger(&log, kgo.LogLevelInfo, nil)),
			client.WithHooks(client.Hooks{Failed: func(context.Context, error) { failed.Add(1) }}))
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(time.Hour)
		cl.Close()
		assert.Equal(t, 1, strings.Count(cl.Status().Err.Error(), reportsTopic))
		assert.Equal(t, 1, strings.Count(log.String(), reportsTopic))
		assert.InDelta(t, 14.5, failed.Load(), 1.5)
	})
}

// A sync describes the client before it polls. If the client produces its first record during the poll, the sync
// must describe it again, or acks would count as not applicable.
func TestSyncNoticesAFirstRecordProducedDuringItsPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Override("acks", "1")
		c.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			c.DropControl()
			c.SleepControl(func() { time.Sleep(2 * time.Second) })
			return nil, nil, false
		})
		cl := c.Client([]kgo.Opt{kgo.ClientID("both"), kgo.ConsumeTopics("none"), kgo.DisableIdempotentWrite()}, mayLowerAcks)
		for range 3 {
			time.Sleep(1500 * time.Millisecond)
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		}
		assert.Equal(t, "applied 1", stateOf(cl, "acks"))
		assert.Equal(t, "producer,consumer", c.Reports("both")[0].Kind.String())
	})
}
