//go:build synctests

package client_test

import (
	"context"
	"encoding/json"
	"net"
	"slices"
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
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// These tests cover a client that moves from a primary cluster to a standby with the same address.

// site is one of the two clusters.
type site struct {
	*testcluster.Cluster
	broker *fakebroker.Cluster
	view   *brokerView
}

func newSite(t *testing.T, id string, opts ...fakebroker.Option) *site {
	t.Helper()
	c := &testcluster.Cluster{T: t}
	broker, err := fakebroker.New(append(opts,
		fakebroker.Listen(c.Net.Listen), fakebroker.Topics(1, "orders", outputTopic), fakebroker.KfakeOpts(kfake.ClusterID(id)))...)
	require.NoError(t, err)
	t.Cleanup(broker.Close)
	c.Cluster = broker.Kfake()
	return &site{c, broker, watchBroker(c.Cluster)}
}

// failPolls makes the site answer polls with err, until the returned function is called.
func (s *site) failPolls(err *kerr.Error) (repair func()) {
	return s.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: "_kcfg_dynamic_configs", Err: err, Count: -1}).Remove
}

func (s *site) delayNextPoll(d time.Duration) {
	s.broker.Script(fakebroker.Fault{Keys: []int16{kmsg.Fetch.Int16()}, Delay: d})
}

// reported returns the state of the only override in the client's report, which is zero if it has none.
func (s *site) reported() (o pushconfig.Override) {
	s.T.Helper()
	// Package admin would fail along with the polls. The first fetch can lack the partition, so it must not wait long.
	reader := s.PlainClient(kgo.ConsumeTopics("_kcfg_clients"), kgo.FetchMaxWait(10*time.Millisecond))
	defer reader.Close()
	ctx, cancel := context.WithTimeout(s.T.Context(), time.Second)
	defer cancel()
	records := reader.PollFetches(ctx).Records()
	require.NotEmpty(s.T, records)
	var last struct{ Overrides []pushconfig.Override }
	require.NoError(s.T, json.Unmarshal(records[len(records)-1].Value, &last))
	if len(last.Overrides) > 0 {
		require.Len(s.T, last.Overrides, 1)
		o = last.Overrides[0]
	}
	return o
}

type failover struct {
	*testing.T
	primary, standby *site
	current          atomic.Pointer[site]
	cl               *client.Client

	mu    sync.Mutex
	conns []net.Conn // of the application, and not of kcfg
}

func withFailover(t *testing.T, test func(*failover), opts ...fakebroker.Option) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &failover{T: t, primary: newSite(t, "primary", opts...), standby: newSite(t, "standby", opts...)}
		f.current.Store(f.primary)
		test(f)
	})
}

// overrideBoth sets up both sites with the same override, so long ago that it causes no fast syncs.
func (f *failover) overrideBoth(key, value string) {
	f.primary.Setup(admin.Setup{}).Override(key, value)
	f.standby.Setup(admin.Setup{}).Override(key, value)
	time.Sleep(15 * minute)
}

// opts returns the options of a producer that is configured with acks=1, and connects to the current site.
func (f *failover) opts() []kgo.Opt {
	dialer := kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		return f.current.Load().Dial(ctx, network, addr)
	})
	return append(leaderAckProducer(), dialer, kgo.WithHooks(f), kgo.DisableClientMetrics())
}

// start creates the client, and lets it settle on the primary. Kafka 3.9's produce requests have no topic IDs, so records
// reach the standby until kgo reloads the topic. See TestAProducerNeedsARestartOrAPurgeAfterAFailover for the usual outcome.
func (f *failover) start(opts ...kgo.Opt) {
	f.cl = f.primary.Client(slices.Concat(f.opts(), opts, []kgo.Opt{kgo.MaxVersions(kversion.V3_9_0())}),
		client.AcceptOverrides(dynconfig.AllKeys()...), client.MinAcks(client.NoAck))
	require.NoError(f, waitFor(f.T, f.cl, minute))
	f.produce()
	time.Sleep(10 * time.Second)
}

func (f *failover) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil {
		f.conns = append(f.conns, conn)
	}
}

// disconnect breaks the application's connections. A running sync keeps its connections.
func (f *failover) disconnect() {
	f.mu.Lock()
	conns := f.conns
	f.conns = nil
	f.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close()
	}
}

// reconnect makes kgo load metadata over a new connection.
func (f *failover) reconnect() {
	f.disconnect()
	require.NoError(f, f.cl.Ping(f.Context()))
}

// moveTo returns once kcfg has noticed the move, which takes a connection after kgo has loaded the site's metadata.
func (f *failover) moveTo(s *site) {
	f.current.Store(s)
	f.reconnect()
	f.reconnect()
	synctest.Wait()
}

func (f *failover) produce() produced { return f.current.Load().view.produce(f.T, f.cl) }

// The standby's topics have other IDs, which kgo never adopts. If that changes, update "Fail over to a standby" in the manual.
func TestAProducerNeedsARestartOrAPurgeAfterAFailover(t *testing.T) {
	start := func(f *failover) {
		f.cl = f.primary.Client(f.opts())
		require.NoError(f, waitFor(f.T, f.cl, minute))
	}
	for name, remedy := range map[string]func(*failover){
		"restart": func(f *failover) { f.cl.Close(); start(f) },
		"purge":   func(f *failover) { f.cl.PurgeTopicsFromClient(outputTopic) },
	} {
		withFailover(t, func(f *failover) {
			f.overrideBoth(dynconfig.Acks, "all")
			start(f)
			for _, s := range []*site{f.standby, f.primary} {
				bare := f.primary.PlainClient(f.opts()...)
				require.NoError(f, bare.ProduceSync(f.Context(), outputRecord()).FirstErr())
				require.Equal(f, "all", f.produce().acks, name)

				f.current.Store(s)
				f.disconnect()
				for range 10 { // longer than kgo.MetadataMaxAge and the interval
					require.ErrorIs(f, bare.ProduceSync(f.Context(), outputRecord()).FirstErr(), kerr.UnknownTopicID)
					require.ErrorIs(f, f.cl.ProduceSync(f.Context(), outputRecord()).FirstErr(), kerr.UnknownTopicID)
					time.Sleep(minute)
				}
				require.NoError(f, f.cl.Status().Err)

				remedy(f)
				assert.Equal(f, "all", f.produce().acks, name)
			}
		})
	}
}

func TestAnOverrideArrivesSoonIfTheStandbyIsCompletedJustAfterTheMove(t *testing.T) {
	for late, prepare := range map[string]func(standby *site) (complete func()){
		"override": func(s *site) func() { return func() { s.Override(dynconfig.Acks, "all") } },
		"Read ACL": func(s *site) func() {
			s.Override(dynconfig.Acks, "all")
			return s.Fault(kfake.Fault{
				Keys: []kmsg.Key{kmsg.Metadata}, Topic: "_kcfg_dynamic_configs", Err: kerr.TopicAuthorizationFailed, Count: -1,
			}).Remove
		},
	} {
		withFailover(t, func(f *failover) {
			f.primary.Setup(admin.Setup{}).Override(dynconfig.Acks, "all")
			f.standby.Setup(admin.Setup{})
			complete := prepare(f.standby)
			time.Sleep(15 * minute)
			f.start()
			f.moveTo(f.standby)
			time.Sleep(5 * time.Second)
			require.Equal(f, "1", f.produce().acks, late)
			complete()
			time.Sleep(26 * time.Second)
			assert.Equal(f, "all", f.produce().acks, late)
		})
	}
}

func TestAProducerKeepsItsOverrideThroughAFailoverAndBack(t *testing.T) {
	for _, election := range []time.Duration{0, 20 * time.Second} {
		withFailover(t, func(f *failover) {
			f.overrideBoth(dynconfig.Acks, "all")
			f.start()
			for _, s := range []*site{f.standby, f.primary} {
				time.AfterFunc(election, s.failPolls(kerr.LeaderNotAvailable))
				f.moveTo(s)
				for range 70 {
					require.Equal(f, "all", f.produce().acks)
					time.Sleep(time.Second)
				}
				assert.Equal(f, pushconfig.Applied, s.reported().State)
			}
		})
	}
}

func TestKeptOverridesEndWithTheFirstDefiniteAnswer(t *testing.T) {
	for name, prepare := range map[string]func(standby *site){
		"no overrides": func(s *site) { s.Setup(admin.Setup{}) },
		"only reports": func(s *site) { s.Setup(admin.Setup{ReportsOnly: true}) },
		"no setup":     func(*site) {},
		"denied":       func(s *site) { s.Setup(admin.Setup{}); s.failPolls(kerr.TopicAuthorizationFailed) },
	} {
		withFailover(t, func(f *failover) {
			f.primary.Setup(admin.Setup{}).Override(dynconfig.Acks, "all")
			prepare(f.standby)
			f.start()
			require.Equal(f, "all", f.produce().acks, name)
			f.moveTo(f.standby)
			assert.Equal(f, "1", f.produce().acks, name)
		})
	}
}

func TestKeptOverridesEndAfterAMinuteWithoutAPoll(t *testing.T) {
	withFailover(t, func(f *failover) {
		f.overrideBoth(dynconfig.Acks, "all")
		f.start()
		f.primary.failPolls(kerr.LeaderNotAvailable)
		repair := f.standby.failPolls(kerr.LeaderNotAvailable)
		end := time.Now().Add(minute)
		for _, s := range []*site{f.standby, f.primary, f.standby} { // later moves do not extend the minute
			f.moveTo(s)
			f.produce()
			time.Sleep(10 * time.Second)
		}
		assert.Equal(f, "all", f.standby.reported().InForce)
		time.Sleep(time.Until(end) - time.Second)
		assert.Equal(f, "all", f.produce().acks)
		time.Sleep(time.Second)
		synctest.Wait()
		assert.Equal(f, "1", f.produce().acks)
		time.Sleep(3 * time.Second)
		assert.Zero(f, f.standby.reported())

		repair()
		time.Sleep(31 * time.Second)
		assert.Equal(f, "all", f.produce().acks)
	})
}

func TestKeptOverridesSurviveAFailedReport(t *testing.T) {
	withFailover(t, func(f *failover) {
		f.overrideBoth(dynconfig.Acks, "all")
		f.start()
		f.standby.delayNextPoll(8 * time.Second)
		f.standby.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: "_kcfg_clients", Err: kerr.TopicAuthorizationFailed})
		f.moveTo(f.standby)
		time.Sleep(5 * time.Second)
		require.ErrorIs(f, f.cl.Status().Err, kerr.TopicAuthorizationFailed)
		assert.Equal(f, "all", f.produce().acks)
	})
}

func TestKeptOverridesSurviveALateRejectionByThePrimary(t *testing.T) {
	withFailover(t, func(f *failover) {
		f.overrideBoth(dynconfig.Acks, "all")
		f.start()
		f.primary.failPolls(kerr.TopicAuthorizationFailed)
		f.primary.delayNextPoll(2 * time.Second)
		f.standby.delayNextPoll(4 * time.Second)
		refreshed := make(chan error)
		go func() { refreshed <- f.cl.Refresh(f.Context()) }()
		synctest.Wait()
		f.moveTo(f.standby)
		require.ErrorIs(f, <-refreshed, kerr.TopicAuthorizationFailed)
		assert.Equal(f, "all", f.produce().acks)
	})
}

func TestAPollThatASecondMoveOvertakesIsRepeated(t *testing.T) {
	withFailover(t, func(f *failover) {
		f.primary.Setup(admin.Setup{}).Override(dynconfig.Acks, "all")
		f.standby.Setup(admin.Setup{})
		time.Sleep(15 * minute)
		f.start()
		f.standby.delayNextPoll(6 * time.Second)
		f.moveTo(f.standby)
		f.moveTo(f.primary)
		assert.NoError(f, waitFor(f.T, f.cl, 7*time.Second))
		time.Sleep(minute)
		assert.Equal(f, "all", f.produce().acks)
	})
}

func TestAReportWithKeptOverridesIsCorrectedAfterThePoll(t *testing.T) {
	withFailover(t, func(f *failover) {
		f.primary.Setup(admin.Setup{}).Override(dynconfig.Acks, "all")
		f.standby.Setup(admin.Setup{})
		time.Sleep(15 * minute)
		f.start()
		f.standby.delayNextPoll(6 * time.Second)
		f.moveTo(f.standby)
		f.produce()
		time.Sleep(4 * time.Second)
		require.Equal(f, pushconfig.Applied, f.standby.reported().State)
		time.Sleep(5 * time.Second)
		assert.Zero(f, f.standby.reported())
	})
}

func TestRefreshNoticesAMoveAndReturnsWithoutTheDroppedOverrides(t *testing.T) {
	withFailover(t, func(f *failover) {
		f.primary.Setup(admin.Setup{}).Override(dynconfig.Acks, "all")
		f.start()
		f.standby.broker.Script(fakebroker.Fault{Keys: []int16{kmsg.Metadata.Int16()}, Delay: time.Second, Count: -1})
		f.current.Store(f.standby)
		f.reconnect()
		require.Len(f, f.cl.Status().Overrides, 1)
		require.ErrorAs(f, f.cl.Refresh(f.Context()), new(*cfgerrors.NotSetUpError))
		assert.Empty(f, f.cl.Status().Overrides)
	})
}

func TestAKeptTrialEndsOnTime(t *testing.T) {
	withFailover(t, func(f *failover) {
		end := time.Now().Add(30 * time.Second)
		startTrial(f.primary.Setup(admin.Setup{}), dynconfig.Acks, "", dynconfig.Trial{Value: new("all"), Until: end})
		f.standby.Setup(admin.Setup{})
		f.standby.failPolls(kerr.LeaderNotAvailable)
		f.start()
		f.moveTo(f.standby)
		time.Sleep(time.Until(end) - time.Second)
		assert.Equal(f, "all", f.produce().acks)
		time.Sleep(2 * time.Second)
		assert.Equal(f, "1", f.produce().acks)
	})
}

func TestAKeptOverrideIsReportedAsPendingUntilTheStandbyAcceptsABatch(t *testing.T) {
	for key, value := range map[string]string{dynconfig.Acks: "all", dynconfig.CompressionType: "gzip"} {
		withFailover(t, func(f *failover) {
			f.overrideBoth(key, value)
			f.start()
			onPrimary := f.primary.reported()
			require.Equal(f, pushconfig.Applied, onPrimary.State, key)
			f.moveTo(f.standby)
			time.Sleep(10 * time.Second)
			assert.Equal(f, pushconfig.Pending, f.standby.reported().State, key)
			assert.Equal(f, value, f.cl.Status().Effective[key])
			f.produce()
			time.Sleep(5 * time.Second)
			assert.Equal(f, onPrimary, f.standby.reported())
		})
	}
}

func TestAKeptCodecIsUntestedOnTheStandby(t *testing.T) {
	withFailover(t, func(f *failover) {
		f.overrideBoth(dynconfig.CompressionType, "gzip")
		f.start()
		require.Empty(f, f.primary.reported().Reason)
		f.moveTo(f.standby)
		require.NoError(f, f.cl.ProduceSync(f.Context(), &kgo.Record{Topic: outputTopic}).FirstErr()) // too small to compress
		time.Sleep(5 * time.Second)
		assert.Equal(f, control.UntestedReason, f.standby.reported().Reason)
		assert.Equal(f, "gzip", f.produce().codec)
	})
}

func TestAKeptCodecWaitsForNoResponseWithAcksZero(t *testing.T) {
	withFailover(t, func(f *failover) {
		f.overrideBoth(dynconfig.CompressionType, "gzip")
		f.standby.Override(dynconfig.Acks, "0")
		f.start()
		f.moveTo(f.standby)
		require.NoError(f, f.cl.ProduceSync(f.Context(), outputRecord()).FirstErr())
		time.Sleep(5 * time.Second)
		states := f.standby.Reports("kgo")[0].Overrides
		require.Len(f, states, 2)
		for _, o := range states {
			assert.Equal(f, pushconfig.Applied, o.State, o.Key)
		}
	})
}

func TestRejectionsStayWithThePrimary(t *testing.T) {
	withFailover(t, func(f *failover) {
		f.overrideBoth(dynconfig.CompressionType, "gzip")
		f.start()
		f.primary.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Topic: outputTopic, Err: kerr.UnsupportedCompressionType})
		require.Error(f, f.cl.ProduceSync(f.Context(), outputRecord()).FirstErr())
		time.Sleep(time.Second)
		require.NotEmpty(f, f.primary.reported().Problem)
		f.moveTo(f.standby)
		assert.Empty(f, f.standby.reported().Problem)
	})
}

func TestAMemberJoinsTheStandbyOnceWithItsOverride(t *testing.T) {
	for _, primaryRefuses := range []bool{false, true} {
		withFailover(t, func(f *failover) {
			f.overrideBoth(sessionKey, "60000")
			f.primary.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.JoinGroup}, Err: kerr.InvalidSessionTimeout, Count: -1, When: func(r kmsg.Request) bool {
				return primaryRefuses && sessionTimeoutOf(r.(*kmsg.JoinGroupRequest)) == 60000
			}})
			f.start(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), rareFetches)
			require.Equal(f, primaryRefuses, stateOf(f.cl, sessionKey) == "refused 45000")
			timeout := recordLast(f.standby.Cluster, kmsg.JoinGroup, sessionTimeoutOf)
			time.AfterFunc(20*time.Second, f.standby.failPolls(kerr.LeaderNotAvailable))
			f.moveTo(f.standby)
			time.Sleep(7 * minute) // longer than the wait before a rejoin
			_, generation := f.cl.GroupMetadata()
			assert.EqualValues(f, 1, generation)
			assert.EqualValues(f, 60000, timeout.Load())
			assert.Equal(f, pushconfig.Applied, f.standby.reported().State)
		})
	}
}

func TestAThrottleStaysWithThePrimary(t *testing.T) {
	for name, delay := range map[string]time.Duration{"before the move": 0, "in a response after the move": 2 * time.Second} {
		withFailover(t, func(f *failover) {
			for _, s := range []*site{f.primary, f.standby} {
				s.broker.SetClientConfigs(dynconfig.User("ANONYMOUS"), wire.Op{Key: dynconfig.Acks, Value: "all"})
			}
			f.start()
			f.primary.broker.Script(fakebroker.Fault{ThrottleMillis: 600_000, Delay: delay})
			var refresh sync.WaitGroup
			defer refresh.Wait()
			refresh.Go(func() { _ = f.cl.Refresh(f.Context()) })
			synctest.Wait()
			f.moveTo(f.standby)
			time.Sleep(2 * minute)
			assert.Equal(f, "all", f.produce().acks, name)
			assert.Len(f, f.standby.broker.Pushes(), 1, name)
		}, fakebroker.Policy(nil), fakebroker.DynamicConfigs())
	}
}
