//go:build synctests

package control_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// withLeaders runs a subtest on three brokers. Broker 0 leads both topics, and one override is stored.
func withLeaders(t *testing.T, name string, test func(*cluster)) {
	t.Helper()
	withTopics(t, name, func(c *cluster) {
		c.lead(0, reportsTopic, overridesTopic)
		c.Override(dynconfig.Acks, "all")
		test(c)
	}, fakebroker.Brokers(3))
}

// lead makes a broker the leader of the topics' partitions, and raises their epochs.
func (c *cluster) lead(node int32, topics ...string) {
	for _, topic := range topics {
		for _, p := range c.PartitionInfos(topic) {
			require.NoError(c.T, c.MoveTopicPartition(topic, p.Partition, node))
		}
	}
}

func (c *cluster) setStopped(node int32, stopped bool) {
	c.Net.Refuse(c.ListenAddrs()[node], stopped)
	c.Net.Break(c.ListenAddrs()[node])
}

// app is an idle client that counts its failed syncs.
type app struct {
	*client.Client
	failures atomic.Int32
}

// startApp returns a client that has synced once.
func (c *cluster) startApp(kopts ...kgo.Opt) *app {
	c.T.Helper()
	a := new(app)
	a.Client = c.Client(append(kopts, kgo.DisableClientMetrics()),
		client.WithHooks(client.Hooks{Failed: func(context.Context, error) { a.failures.Add(1) }}))
	require.NoError(c.T, a.Ping(c.T.Context()))
	time.Sleep(time.Second)
	require.Len(c.T, a.Status().Overrides, 1)
	return a
}

// serveOldLog makes broker 0 answer from a log that ends where it ends now, if the Fetch passes the check.
func (c *cluster) serveOldLog(accepts func(epoch int32) bool) {
	end := c.PartitionInfo(overridesTopic, 0).HighWatermark
	c.fail(kmsg.Fetch, fakebroker.Fault{Nodes: []int32{0}, Count: always, Edit: func(req kmsg.Request, resp kmsg.Response) {
		if accepts(req.(*kmsg.FetchRequest).Topics[0].Partitions[0].CurrentLeaderEpoch) {
			p := kmsg.NewFetchResponseTopicPartition()
			p.HighWatermark, p.LastStableOffset, p.LogStartOffset = end, end, 0
			resp.(*kmsg.FetchResponse).Topics[0].Partitions[0] = p
		}
	}})
}

// listBrokers edits the brokers that kgo clients see, but not those that discovery sees. It returns a function
// that sets the listed brokers, and the number of discoveries.
func (c *cluster) listBrokers() (list func(nodes ...int32), discoveries *atomic.Int32) {
	var listed atomic.Pointer[[]int32]
	listed.Store(&[]int32{0, 1, 2})
	discoveries = new(atomic.Int32)
	edit(c, kmsg.Metadata, always, func(req kmsg.Request, resp *kmsg.MetadataResponse) {
		if len(req.(*kmsg.MetadataRequest).Topics) > 0 {
			discoveries.Add(1)
			return
		}
		resp.ControllerID = -1
		resp.Brokers = slices.DeleteFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return !slices.Contains(*listed.Load(), b.NodeID) })
	})
	return func(nodes ...int32) { listed.Store(&nodes) }, discoveries
}

func TestARollingRestartFailsNoSyncOrReadAndListsNoClosedClient(t *testing.T) {
	withLeaders(t, "three brokers", func(c *cluster) {
		c.Setup(admin.Setup{Interval: 10 * time.Second})
		var apps []*app
		for range 9 {
			apps = append(apps, c.startApp())
		}
		open, read := apps, c.follow()
		closeOneAndRead := func() {
			open[0].Close()
			open = open[1:]
			for range 6 {
				reports, _ := read()
				assert.Len(c.T, reports.Clients, len(open))
				time.Sleep(2 * time.Second)
			}
		}
		read()
		for node, heir := range []int32{1, 0, 1} { // broker 0 leads again while the Follower has its old connections
			c.lead(heir, reportsTopic, overridesTopic)
			c.setStopped(int32(node), true)
			closeOneAndRead()
			c.setStopped(int32(node), false)
			c.lead(heir, reportsTopic, overridesTopic) // only the epochs change
			closeOneAndRead()
		}
		for _, a := range apps {
			assert.Zero(c.T, a.failures.Load())
		}
		assert.WithinDuration(c.T, time.Now(), open[0].Status().Polled, 10*time.Second)
	})
}

func TestASuspensionIsNotHiddenByAnOldLeader(t *testing.T) {
	for name, isCutOff := range map[string]bool{"a follower that lags": false, "a leader that is cut off": true} {
		withLeaders(t, name, func(c *cluster) {
			list, _ := c.listBrokers()
			a, read := c.startApp(), c.follow()
			read()
			c.lead(1, reportsTopic, overridesTopic)
			c.serveOldLog(func(epoch int32) bool { return epoch < 0 || isCutOff })
			if isCutOff {
				list(1, 2)
			}
			require.NoError(c.T, c.Admin.Suspend(c.T.Context(), admin.Change{}, true))
			time.Sleep(5*time.Minute + control.DefaultInterval) // kgo loads metadata, and then the client polls

			_, overrides := read()
			assert.NotNil(c.T, overrides.Suspension)
			assert.Empty(c.T, a.Status().Overrides)
			assert.Zero(c.T, a.failures.Load())
		})
	}
}

func TestOnlyALeaderThatLeavesTheListOfBrokersCausesADiscovery(t *testing.T) {
	withLeaders(t, "a changing list", func(c *cluster) {
		list, discoveries := c.listBrokers()
		cl := c.PlainClient()
		operator, err := admin.New(cl)
		require.NoError(c.T, err)
		f := operator.Follow()
		defer f.Close()
		for i, step := range []struct {
			listed []int32
			want   int32
		}{
			{[]int32{1}, 1}, // the first discovery
			{[]int32{2}, 0}, // the leader was never listed
			{nil, 0},
			{[]int32{2}, 0},
			{[]int32{0, 1}, 0},
			{[]int32{0}, 0},
			{nil, 0},
			{[]int32{1}, 1},
			{[]int32{1}, 0},
			{[]int32{0}, 0},
			{[]int32{2}, 1},
		} {
			list(step.listed...)
			require.NoError(c.T, cl.Ping(c.T.Context()))
			c.Conns.Store(0)
			_, _, err := f.Read(c.T.Context())
			require.NoError(c.T, err)
			assert.Equal(c.T, step.want, discoveries.Swap(0), "step %d", i)
			assert.GreaterOrEqual(c.T, c.Conns.Load(), int64(3*step.want), "step %d: a discovery renews the connections of both topics", i)
		}
	})
}

func TestAFetchNamesTheEpochFromMetadataV9On(t *testing.T) {
	for name, versions := range map[string]*kversion.Versions{"2.3": kversion.V2_3_0(), "2.4": kversion.V2_4_0()} {
		withLeaders(t, name, func(c *cluster) {
			want := c.PartitionInfo(overridesTopic, 0).Epoch
			require.Positive(c.T, want)
			if name == "2.3" {
				want = -1
			}
			var got atomic.Int32
			edit(c, kmsg.Fetch, always, func(req kmsg.Request, _ *kmsg.FetchResponse) {
				got.Store(req.(*kmsg.FetchRequest).Topics[0].Partitions[0].CurrentLeaderEpoch)
			})
			_, err := c.discovered(kgo.MaxVersions(versions)).PollOverrides(c.T.Context(), nil)
			require.NoError(c.T, err)
			assert.Equal(c.T, want, got.Load())
		})
	}
}

func TestANewLeaderGetsASecondToLearnItsEpoch(t *testing.T) {
	for lag, want := range map[time.Duration]error{900 * time.Millisecond: nil, time.Second: kerr.UnknownLeaderEpoch} {
		withLeaders(t, lag.String(), func(c *cluster) {
			s, began := c.discovered(), time.Now()
			edit(c, kmsg.Fetch, always, func(_ kmsg.Request, resp *kmsg.FetchResponse) {
				if time.Since(began) < lag {
					resp.Topics[0].Partitions[0].ErrorCode = kerr.UnknownLeaderEpoch.Code
				}
			})
			_, err := s.PollOverrides(c.T.Context(), nil)
			require.ErrorIs(c.T, err, want)
			assert.Less(c.T, time.Since(began), time.Second)
		})
	}
}

func TestFollowLeadersRepeatsATaskOnlyForAMove(t *testing.T) {
	for name, tc := range map[string]struct {
		err                       error
		stays, isNew, isCanceled  bool
		wantRuns, wantDiscoveries int32
	}{
		"a move":            {err: kerr.NotEnoughReplicas, wantRuns: 2, wantDiscoveries: 1},
		"no move":           {err: kerr.NotEnoughReplicas, stays: true, wantRuns: 1, wantDiscoveries: 1},
		"a success":         {wantRuns: 1},
		"a rejection":       {err: kerr.TopicAuthorizationFailed, wantRuns: 1},
		"a new route":       {err: kerr.NotLeaderForPartition, isNew: true, wantRuns: 1},
		"a context's end":   {err: context.Canceled, isCanceled: true, wantRuns: 1},
		"an unknown reason": {err: assert.AnError, wantRuns: 2, wantDiscoveries: 1},
	} {
		withLeaders(t, name, func(c *cluster) {
			s := c.discovered()
			if !tc.isNew {
				s = s.NewSession()
			}
			if !tc.stays {
				c.lead(1, reportsTopic)
			}
			if tc.isCanceled { // the other task has found the move, so the repeat would need no request
				other := s.NewSession()
				defer other.CloseConns()
				require.NoError(c.T, other.Discover(c.T.Context(), control.QueryOne))
			}
			_, discoveries := c.listBrokers()
			ctx, cancel := context.WithCancel(c.T.Context())
			defer cancel()
			if tc.isCanceled {
				cancel()
			}
			var runs int32
			err := s.FollowLeaders(ctx, func(*control.Session) error { runs++; return tc.err })
			assert.Equal(c.T, tc.err, err)
			assert.Equal(c.T, tc.wantRuns, runs)
			assert.Equal(c.T, tc.wantDiscoveries, discoveries.Load())
		})
	}
}

func TestFollowLeadersSendsNoRequestAfterAFailedRPC(t *testing.T) {
	withRPCs(t, "a timeout", func(c *cluster) {
		s := c.discovered().NewSession()
		c.Conns.Store(0)
		require.ErrorIs(c.T, s.FollowLeaders(c.T.Context(), func(*control.Session) error { return kerr.RequestTimedOut }), kerr.RequestTimedOut)
		assert.Zero(c.T, c.Conns.Load())
	})
}

func TestAPollAndAReportShareOneDiscoveryAfterAMove(t *testing.T) {
	withLeaders(t, "a stopped leader", func(c *cluster) {
		a := c.startApp()
		c.lead(1, reportsTopic, overridesTopic)
		c.setStopped(0, true)
		_, discoveries := c.listBrokers()
		moved := time.Now()
		time.Sleep(control.DefaultInterval)
		assert.True(c.T, a.Status().Reported.After(moved))
		assert.EqualValues(c.T, 1, discoveries.Load())
	})
}

func TestAMoveHidesNoLastingFailure(t *testing.T) {
	withLeaders(t, "missing replicas", func(c *cluster) {
		a := c.startApp()
		c.lead(1, reportsTopic)
		c.setStopped(0, true)
		c.lead(1, overridesTopic)
		c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.NotEnoughReplicas, Count: always})
		for a.failures.Load() == 0 {
			time.Sleep(50 * time.Millisecond)
		}
		assert.ErrorIs(c.T, a.Status().Err, kerr.NotEnoughReplicas, "the result of the repeat")
	})
}

func TestCloseKeepsItsLimitWhileItLooksForTheNewLeader(t *testing.T) {
	withLeaders(t, "no answer", func(c *cluster) {
		a := c.startApp()
		c.lead(1, reportsTopic)
		c.fail(kmsg.Metadata, fakebroker.Fault{Count: always, Delay: -1})
		began := time.Now()
		a.Close()
		assert.Equal(c.T, 500*time.Millisecond, time.Since(began))
	})
}

func TestAFollowerRepeatsAReadOfTheOverrides(t *testing.T) {
	withLeaders(t, "a move after the reports are read", func(c *cluster) {
		c.lead(2, reportsTopic)
		read := c.follow()
		read()
		c.fail(kmsg.Fetch, fakebroker.Fault{Nodes: []int32{2}, Edit: func(kmsg.Request, kmsg.Response) {
			c.lead(1, overridesTopic)
			c.setStopped(0, true)
		}})
		_, overrides := read()
		assert.Len(c.T, overrides.All, 1)
		assert.EqualValues(c.T, 1, c.LeaderFor(overridesTopic, 0))
	})
}

func TestAFollowerRepeatsNoReadWithoutAMove(t *testing.T) {
	withLeaders(t, "a slow leader", func(c *cluster) {
		f := c.Admin.Follow()
		defer f.Close()
		_, _, err := f.Read(c.T.Context())
		require.NoError(c.T, err)
		fetches := c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.RequestTimedOut, Count: always})
		_, _, err = f.Read(c.T.Context())
		require.ErrorIs(c.T, err, kerr.RequestTimedOut)
		assert.Equal(c.T, 2, fetches.Hits(), "one for each topic")
	})
}

func TestAFollowerRepeatsNoDiscoveryThatHasFailed(t *testing.T) {
	withLeaders(t, "an outage", func(c *cluster) {
		f := c.Admin.Follow()
		defer f.Close()
		_, _, err := f.Read(c.T.Context())
		require.NoError(c.T, err)
		f.Close()
		c.Unreachable.Store(true)
		_, _, err = f.Read(c.T.Context())
		require.Error(c.T, err)

		c.Conns.Store(0)
		_, _, err = f.Read(c.T.Context())
		require.ErrorIs(c.T, err, control.ErrNoBroker)
		assert.EqualValues(c.T, 6, c.Conns.Load(), "three brokers for each topic")
	})
}

// adminWithStaleSeed returns an admin client whose only seed reports old leader epochs.
func (c *cluster) adminWithStaleSeed() *admin.Client {
	c.fail(kmsg.Metadata, fakebroker.Fault{Nodes: []int32{2}, Count: always, Edit: func(_ kmsg.Request, resp kmsg.Response) {
		for _, topic := range resp.(*kmsg.MetadataResponse).Topics {
			for i := range topic.Partitions {
				topic.Partitions[i].LeaderEpoch--
			}
		}
	}})
	operator, err := admin.New(c.PlainClient(kgo.SeedBrokers(c.ListenAddrs()[2])))
	require.NoError(c.T, err)
	return operator
}

func TestAFollowerGetsPastASeedWithOldEpochs(t *testing.T) {
	// Without an overrides topic, each read begins with a discovery, which returns to the seed in rotation.
	for name, setup := range map[string]admin.Setup{"both topics": {}, "reports only": {ReportsOnly: true}} {
		withBrokers(t, name, func(c *cluster) {
			c.Setup(setup)
			c.lead(0, reportsTopic, overridesTopic)
			c.produce(reportRecord("app", 0))
			f := c.adminWithStaleSeed().Follow()
			defer f.Close()
			_, _, err := f.Read(c.T.Context())
			require.ErrorIs(c.T, err, kerr.FencedLeaderEpoch)
			for range 6 {
				reports, _, err := f.Read(c.T.Context())
				require.NoError(c.T, err)
				assert.Len(c.T, reports.Clients, 1)
			}
		}, fakebroker.Brokers(3))
	}
}

func TestASeedWithOldEpochsBlocksNoAdminCall(t *testing.T) {
	withLeaders(t, "the only seed", func(c *cluster) {
		operator := c.adminWithStaleSeed()
		ctx, cancel := context.WithTimeout(c.T.Context(), time.Minute)
		defer cancel()
		assert.NoError(c.T, operator.Suspend(ctx, admin.Change{}, true))
	})
}
