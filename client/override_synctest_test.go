//go:build synctests

package client_test

import (
	"context"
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
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestOverrideAppliesFromTheNextRequestUntilItIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		acks := recordLast(c, kmsg.Produce, acksOf)
		cl := c.Client([]kgo.Opt{kgo.ClientID("orders"), kgo.DefaultProduceTopic("orders"), kgo.DisableIdempotentWrite()}, mayLowerAcks)
		produce := func() int32 {
			require.NoError(t, cl.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
			return acks.Load()
		}
		assert.EqualValues(t, -1, produce())
		time.Sleep(time.Second)

		c.Override("acks", "1")
		time.Sleep(5 * minute)
		o, _ := cl.Status().Override("acks")
		assert.Equal(t, pushconfig.Pending, o.State, "nothing was produced")
		assert.EqualValues(t, 1, produce())
		time.Sleep(minute)
		o, _ = cl.Status().Override("acks")
		assert.Equal(t, pushconfig.Override{Key: "acks", Entity: "user", Value: "1", State: pushconfig.Applied, InForce: "1", Own: "all"}, o)
		assert.Equal(t, []pushconfig.Override{o}, c.Reports("orders")[0].Overrides, "the operator sees the same")

		c.Override("acks", "0")
		time.Sleep(minute)
		o, _ = cl.Status().Override("acks")
		assert.Equal(t, pushconfig.Refused, o.State, "no client loses records unless its application allows it")
		assert.EqualValues(t, 1, produce(), "the effective value is unchanged")

		c.Override("acks", "")
		time.Sleep(minute)
		assert.EqualValues(t, -1, produce())
		assert.Empty(t, cl.Status().Overrides)
	})
}

func TestOverridesSurviveClusterErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		acks := recordLast(c, kmsg.Produce, acksOf)
		c.Override("acks", "1")
		cl := c.Client([]kgo.Opt{kgo.DefaultProduceTopic("orders"), kgo.DisableIdempotentWrite(), kgo.ConnIdleTimeout(15 * minute)}, mayLowerAcks)
		produce := func() int32 {
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Value: []byte("v"), Key: []byte("k")}).FirstErr())
			return acks.Load()
		}
		produce()
		time.Sleep(minute)
		require.EqualValues(t, 1, produce())
		for _, disrupt := range []func(){
			func() { c.Unreachable.Store(true) },
			func() { // delete all records of the overrides topic
				c.Unreachable.Store(false)
				adm := c.PlainClient(kgo.Dialer(c.Net.DialContext))
				req := kmsg.NewPtrDeleteRecordsRequest()
				rt := kmsg.NewDeleteRecordsRequestTopic()
				rt.Topic = "_kcfg_dynamic_configs"
				rt.Partitions = []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}
				req.Topics = append(req.Topics, rt)
				_, err := req.RequestWith(t.Context(), adm)
				require.NoError(t, err)
			},
			func() { // delete the overrides topic
				req := kmsg.NewPtrDeleteTopicsRequest()
				req.TopicNames = []string{"_kcfg_dynamic_configs"}
				rt := kmsg.NewDeleteTopicsRequestTopic()
				rt.Topic = new("_kcfg_dynamic_configs")
				req.Topics = append(req.Topics, rt)
				_, err := req.RequestWith(t.Context(), c.PlainClient(kgo.Dialer(c.Net.DialContext)))
				require.NoError(t, err)
			},
		} {
			disrupt()
			time.Sleep(10 * minute)
			require.EqualValues(t, 1, produce())
		}
	})
}

func TestRefreshNamesAMissingTopicUntilSetup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		cl := c.Client([]kgo.Opt{kgo.ClientID("orders")})
		require.NoError(t, cl.Refresh(t.Context()))
		assert.Equal(t, minute.Milliseconds(), c.Reports("orders")[0].IntervalMillis, "the first report already contains the interval")
		for _, topic := range []string{reportsTopic, overridesTopic} {
			require.NoError(t, c.DeleteTopic(topic))
			for range 2 {
				require.ErrorContains(t, cl.Refresh(t.Context()), topic)
			}
			c.Setup(admin.Setup{})
			time.Sleep(time.Second) // for the limit of Refresh
			require.NoError(t, cl.Refresh(t.Context()))
		}
	})
}

func TestReportedHookReceivesACopyOfTheReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.Override("fetch.min.bytes", "100")
		reported := make(chan *pushconfig.Report, 100)
		cl := c.Client([]kgo.Opt{kgo.ClientID("orders"), kgo.ConsumeTopics("orders")}, client.WithHooks(client.Hooks{
			Reported: func(_ context.Context, r *pushconfig.Report) { reported <- r },
		}))
		require.NoError(t, cl.Ping(t.Context()))
		r := <-reported
		require.Len(t, r.Overrides, 1)
		assert.Equal(t, c.Reports("orders")[0].Overrides, r.Overrides)
		s := cl.Status()
		r.Overrides[0].Reason, s.Overrides[0].Reason = "changed", "changed"
		assert.NotEqual(t, "changed", cl.Status().Overrides[0].Reason)
	})
}

// kgo ends its fetch session with a Fetch that does not wait.
func TestFetchOverridesDoNotDelayClose(t *testing.T) {
	for _, o := range [][2]string{{"fetch.min.bytes", "500"}, {"fetch.max.wait.ms", "9000"}, {"fetch.max.wait.ms", "300"}} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
			c.Override(o[0], o[1])
			cl := c.Client([]kgo.Opt{kgo.ConsumeTopics("orders")})
			go testcluster.Poll(cl.Client)
			time.Sleep(3 * minute)
			state, _ := cl.Status().Override(o[0])
			require.Equal(t, o[1], state.InForce)
			began := time.Now()
			cl.Close()
			assert.Less(t, time.Since(began), 100*time.Millisecond, "%v", o)
		})
	}
}

func TestHooksAreCalledAndMayRefresh(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		var changed []string
		var reported, refreshed atomic.Int64
		var cl *client.Client
		cl = c.Client([]kgo.Opt{kgo.DisableIdempotentWrite()}, mayLowerAcks, client.WithHooks(client.Hooks{
			Reported: func(context.Context, *pushconfig.Report) { reported.Add(1) },
			Changed: func(ctx context.Context, o pushconfig.Override) {
				changed = append(changed, o.Key+"="+o.InForce+" "+string(o.State))
				if cl.Refresh(ctx) == nil {
					refreshed.Add(1)
				}
			},
		}))
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(time.Second)
		c.Override("acks", "1")
		require.NoError(t, cl.Refresh(t.Context()))
		time.Sleep(time.Second)
		c.Override("acks", "")
		require.NoError(t, cl.Refresh(t.Context()))
		time.Sleep(time.Second)
		synctest.Wait()
		assert.Equal(t, []string{"acks=all pending", "acks=all "}, changed)
		assert.EqualValues(t, 2, refreshed.Load())
		assert.GreaterOrEqual(t, reported.Load(), int64(5))
	})
}

func TestHookCanCloseTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		var cl *client.Client
		closeDuration := make(chan time.Duration)
		cl = c.Client(nil, client.WithHooks(client.Hooks{Reported: func(ctx context.Context, _ *pushconfig.Report) {
			began := time.Now()
			cl.Close()
			assert.Error(t, ctx.Err())
			closeDuration <- time.Since(began)
		}}))
		require.NoError(t, cl.Ping(t.Context()))
		assert.LessOrEqual(t, <-closeDuration, time.Second/2)
	})
}

func TestUpdateFetchMaxBytesWorksAlongsideAnOverride(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.Override("fetch.min.bytes", "5")
		var minBytes, maxBytes atomic.Int32
		cl := c.Client([]kgo.Opt{kgo.ClientID("orders"), kgo.ConsumeTopics("orders")})
		c.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			if f := r.(*kmsg.FetchRequest); f.SessionEpoch != -1 { // skip kcfg's fetches, which use no session
				minBytes.Store(f.MinBytes)
				maxBytes.Store(f.MaxBytes)
			}
			return nil, nil, false
		})
		go testcluster.Poll(cl.Client)
		time.Sleep(minute)
		cl.UpdateFetchMaxBytes(1<<20, 1<<19)
		time.Sleep(minute)
		assert.Equal(t, []int32{5, 1 << 20}, []int32{minBytes.Load(), maxBytes.Load()})
	})
}

func TestClientStopsDialingARemovedBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		var dials atomic.Int64
		removedAddr := c.ListenAddrs()[0]
		dial := func(ctx context.Context, network, host string) (net.Conn, error) {
			if host == removedAddr {
				dials.Add(1)
			}
			return c.Dial(ctx, network, host)
		}
		cl := c.Client([]kgo.Opt{kgo.ClientID("orders"), kgo.Dialer(dial), kgo.ConsumeTopics("orders"), kgo.MetadataMaxAge(minute)})
		go testcluster.Poll(cl.Client)
		time.Sleep(10 * minute)
		require.Positive(t, dials.Load())
		require.NoError(t, c.RemoveNode(0))
		time.Sleep(10 * minute)
		dials.Store(0)
		time.Sleep(20 * minute)
		assert.Zero(t, dials.Load())
		assert.Len(t, c.Reports("orders"), 1)
		assert.NoError(t, cl.Status().Err)
	})
}
