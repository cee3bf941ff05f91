//go:build synctests

package client_test

import (
	"context"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// These tests cover a client that starts while overrides are stored.

func TestWaitForOverridesReadsTheClusterThatTheApplicationUses(t *testing.T) {
	for _, refreshesFirst := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			one := testcluster.New(t, kfake.NumBrokers(1)).Setup(admin.Setup{})
			two := testcluster.New(t, kfake.NumBrokers(1), kfake.Ports(9192), kfake.ClusterID("two")).Setup(admin.Setup{})
			two.Override(dynconfig.Acks, "all")
			acks := recordLast(two, kmsg.Produce, acksOf)
			cl := one.Client(append(leaderAckProducer(), dialerForBoth(one, two), kgo.DefaultProduceTopic("orders")))
			if refreshesFirst {
				require.NoError(t, cl.Refresh(t.Context()))
			}
			require.NoError(t, cl.UpdateSeedBrokers(two.ListenAddrs()...))
			dials := one.Conns.Load()

			require.NoError(t, waitFor(t, cl, time.Second))
			synctest.Wait() // for the report, which is a Produce request too
			require.NoError(t, cl.ProduceSync(t.Context(), new(kgo.Record)).FirstErr())
			assert.EqualValues(t, -1, acks.Load())
			assert.Equal(t, dials, one.Conns.Load(), "dials of the retired seed")
		})
	}
}

func TestOneDeadSeedDelaysWaitForOverridesByTwoSecondsAtMost(t *testing.T) {
	for i := range 30 {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			require.NoError(t, c.MoveTopicPartition("_kcfg_dynamic_configs", 0, int32((i+1)%3)))
			time.Sleep(time.Duration(i)) // kgo picks its first seed by the time
			dead := c.ListenAddrs()[i%3] // the cluster still lists this broker
			dial := kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
				if host == dead {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				return c.Dial(ctx, network, host)
			})
			require.NoError(t, waitFor(t, c.Client([]kgo.Opt{dial}), 2100*time.Millisecond))
		})
	}
}

func TestWaitForOverridesNoticesMetadataThatAConsumerHasLoaded(t *testing.T) {
	for i := range 30 {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			coordinator := c.CoordinatorFor("g")
			require.NoError(t, c.MoveTopicPartition("_kcfg_dynamic_configs", 0, coordinator))
			time.Sleep(time.Duration(i)) // kgo picks its first seed by the time
			dead := c.ListenAddrs()[(coordinator+1)%3]
			dial := kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
				if host == dead {
					timex.Sleep(ctx, 10*time.Second)
					return nil, &net.OpError{Op: "dial", Err: syscall.ETIMEDOUT}
				}
				timex.Sleep(ctx, 10*time.Millisecond) // the wait begins before the consumer has metadata
				return c.Dial(ctx, network, host)
			})
			members, _ := startMembers(c, 1, dial)
			require.NoError(t, waitFor(t, members[0], 200*time.Millisecond))
		})
	}
}

type connectErrorCounter struct{ atomic.Int32 }

func (c *connectErrorCounter) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil {
		c.Add(1)
	}
}

func TestWaitForOverridesAbortsNoDialWhenAConsumerLoadsMetadataFirst(t *testing.T) {
	for i := range 20 {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			time.Sleep(time.Duration(i)) // kgo picks its first seed by the time
			brokers := c.ListenAddrs()
			dial := kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
				if !timex.Sleep(ctx, time.Duration(40+15*slices.Index(brokers, host))*time.Millisecond) {
					return nil, ctx.Err()
				}
				return c.Dial(ctx, network, host)
			})
			var failedDials connectErrorCounter
			members, _ := startMembers(c, 1, dial, kgo.WithHooks(&failedDials))
			require.NoError(t, waitFor(t, members[0], time.Second))
			time.Sleep(time.Second)
			assert.Zero(t, failedDials.Load())
		})
	}
}

type newClientHook func(*kgo.Client)

func (h newClientHook) OnNewClient(cl *kgo.Client) { h(cl) }

func TestAWaitThatStartsInsideNewClientLeavesNoError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		plugin, err := client.NewPlugin(nil)
		require.NoError(t, err)
		cl := client.From(c.PlainClient(kgo.WithHooks(plugin, newClientHook(func(cl *kgo.Client) {
			assert.ErrorContains(t, waitFor(t, client.From(cl), time.Millisecond), "panic in a metadata request")
		}))))
		synctest.Wait() // orders the rest of NewClient before the retry, for the race detector
		require.NoError(t, waitFor(t, cl, minute))
		synctest.Wait()
		assert.NoError(t, cl.Status().Err)
	})
}

// refusing returns a dialer that is refused by the given hosts.
func refusing(c *testcluster.Cluster, hosts ...string) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		if slices.Contains(hosts, host) {
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		}
		return c.Dial(ctx, network, host)
	})
}

func TestARefusedSeedDoesNotDelayWaitForOverrides(t *testing.T) {
	for _, retries := range []kgo.Opt{kgo.RequestRetries(0), kgo.RetryBackoffFn(func(int) time.Duration { return minute })} {
		for i := range 20 {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Duration(i)) // kgo picks its first seed by the time
				c := testcluster.New(t, kfake.NumBrokers(1)).Setup(admin.Setup{})
				refused := []string{"127.0.0.1:1", "127.0.0.1:2"}[:1+i%2]
				seeds := kgo.SeedBrokers(slices.Concat(refused, c.ListenAddrs())...)
				require.NoError(t, waitFor(t, c.Client([]kgo.Opt{seeds, refusing(c, refused...), retries}), time.Millisecond))
			})
		}
	}
}

// closedConn returns err from Read once its peer has closed it.
type closedConn struct {
	net.Conn
	err error
}

func (c closedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		err = c.err
	}
	return n, err
}

func TestASeedThatHangsUpDoesNotEndTheWaitForASlowSeed(t *testing.T) {
	for i := range 10 {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Duration(i)) // kgo picks its first seed by the time
			c := testcluster.New(t, kfake.NumBrokers(1)).Setup(admin.Setup{})
			const slow, hangsUp = "127.0.0.1:1", "127.0.0.1:2"
			broker := c.ListenAddrs()[0]
			dial := kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
				if host == hangsUp {
					conn, balancer := net.Pipe()
					go func() {
						_, _ = balancer.Read(make([]byte, 4096))
						balancer.Close()
					}()
					return closedConn{conn, []error{io.EOF, syscall.ECONNRESET}[i%2]}, nil
				}
				if host == slow && !timex.Sleep(ctx, 2500*time.Millisecond) {
					return nil, ctx.Err()
				}
				return c.Dial(ctx, network, broker)
			})
			require.NoError(t, waitFor(t, c.Client([]kgo.Opt{kgo.SeedBrokers(slow, hangsUp), dial}), 3*time.Second))
		})
	}
}

func TestWaitForOverridesNamesTheDialErrorOnceEverySeedHasRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t)
		cl := c.Client([]kgo.Opt{refusing(c, c.ListenAddrs()...)})
		require.ErrorIs(t, waitFor(t, cl, time.Millisecond), syscall.ECONNREFUSED)
		require.ErrorIs(t, cl.Status().Err, syscall.ECONNREFUSED)
	})
}

func TestWaitForOverridesAuthenticatesOncePerAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "alice", "right"))
		var authentications, attempts atomic.Int32
		mechanism := plain.Plain(func(context.Context) (plain.Auth, error) {
			authentications.Add(1)
			return plain.Auth{}, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED} // kgo would try every seed again and again
		})
		cl := c.Client([]kgo.Opt{kgo.SASL(mechanism), kgo.MetadataMaxAge(time.Hour)},
			client.DisableConfigsPush(), client.WithHooks(client.Hooks{Failed: func(context.Context, error) { attempts.Add(1) }}))
		require.Error(t, waitFor(t, cl, 10*minute))
		synctest.Wait()
		assert.Greater(t, attempts.Load(), int32(10))
		assert.Equal(t, attempts.Load(), authentications.Load())
	})
}

func TestRefreshDoesNotConnectTheApplicationsClientAfterAFailedWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Unreachable.Store(true)
		cl := c.Client(nil)
		require.Error(t, waitFor(t, cl, time.Millisecond))
		c.Unreachable.Store(false)
		require.NoError(t, cl.Refresh(t.Context()))
		assert.Empty(t, cl.DiscoveredBrokers())
	})
}

func TestAMemberThatStartsBeforeItsBrokersJoinsWithItsOverride(t *testing.T) {
	for outage := 4 * time.Second; outage < 40*time.Second; outage += 5 * time.Second {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			c.Override(sessionKey, "60000")
			var configuredJoins atomic.Int32
			timeout := recordLast(c, kmsg.JoinGroup, func(r *kmsg.JoinGroupRequest) int32 {
				if r.SessionTimeoutMillis != 60000 {
					configuredJoins.Add(1)
				}
				return r.SessionTimeoutMillis
			})
			c.Unreachable.Store(true)
			time.AfterFunc(outage, func() { c.Unreachable.Store(false) })
			members, _ := startMembers(c, 1)
			require.NoError(t, waitFor(t, members[0], 2*minute))
			time.Sleep(minute)
			assert.EqualValues(t, 60000, timeout.Load(), outage)
			assert.Zero(t, configuredJoins.Load(), outage)
		})
	}
}

func TestTheFirstFetchOfAnAddedTopicCarriesTheOverrides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Override(dynconfig.FetchMinBytes, "4096")
		cl := c.Client([]kgo.Opt{rareFetches})
		require.NoError(t, waitFor(t, cl, minute))
		require.Equal(t, "not applicable", stateOf(cl, dynconfig.FetchMinBytes))

		minBytes := recordLast(c, kmsg.Fetch, func(r *kmsg.FetchRequest) int32 { return r.MinBytes })
		cl.AddConsumeTopics("orders")
		time.Sleep(10 * time.Second)
		assert.EqualValues(t, 4096, minBytes.Load())
		assert.Equal(t, "applied 4096", stateOf(cl, dynconfig.FetchMinBytes))
		assert.Equal(t, pushconfig.Applied, c.Reports("kgo")[0].Overrides[0].State)
	})
}

func TestAConsumerWithoutAGroupNeverFetchesMoreThanItsStoredOverride(t *testing.T) {
	const configured, overridden = 9000, 2000
	for name, tc := range map[string]struct {
		addsTopicLater bool
		wantSizes      []int32
	}{
		"topic in the options":       {wantSizes: []int32{1, overridden}},
		"topic added after the wait": {addsTopicLater: true, wantSizes: []int32{overridden}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t, kfake.NumBrokers(1)).Setup(admin.Setup{})
				c.Override(dynconfig.FetchMaxBytes, strconv.Itoa(overridden))
				orders := c.TopicInfo("orders").TopicID
				var mu sync.Mutex
				var sizes []int32
				var hasPolled atomic.Bool
				c.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
					c.KeepControl()
					fetch := r.(*kmsg.FetchRequest)
					if !slices.ContainsFunc(fetch.Topics, func(topic kmsg.FetchRequestTopic) bool { return topic.TopicID == orders }) {
						if !hasPolled.Swap(true) { // so that the first poll always loses the race with the consumer
							c.SleepControl(func() { time.Sleep(time.Second) })
						}
						return nil, nil, false
					}
					mu.Lock()
					defer mu.Unlock()
					sizes = append(sizes, fetch.MaxBytes)
					return nil, nil, false
				})

				opts := []kgo.Opt{kgo.FetchMaxBytes(configured), kgo.DisableFetchSessions()}
				if !tc.addsTopicLater {
					opts = append(opts, kgo.ConsumeTopics("orders"))
				}
				cl := c.Client(opts, acceptAll())
				require.NoError(t, waitFor(t, cl, minute))
				if tc.addsTopicLater {
					cl.AddConsumeTopics("orders")
				}
				time.Sleep(minute)

				mu.Lock()
				defer mu.Unlock()
				assert.Equal(t, tc.wantSizes, slices.Compact(sizes), "the sizes in the consumer's fetches, without repeats")
			})
		})
	}
}

func TestAReportsStatesMatchItsKindIfATopicIsAddedAfterThePoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Override(dynconfig.FetchMinBytes, "4096")
		time.Sleep(time.Hour) // a recent override would cause frequent polls
		failing := c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.RequestTimedOut, Count: -1})
		cl := c.Client([]kgo.Opt{rareFetches})
		require.NoError(t, waitFor(t, cl, minute))
		synctest.Wait()
		require.Positive(t, failing.Hits())

		cl.AddConsumeTopics("missing") // so that no Fetch precedes the retry of the report
		failing.Remove()
		time.Sleep(10 * time.Second)
		r := c.Reports("kgo")[0]
		assert.Equal(t, pushconfig.Consumer, r.Kind)
		assert.Equal(t, pushconfig.Pending, r.Overrides[0].State)
	})
}

func TestAStartingClientSyncsFastOnlyUnderARecentOverrideOrATrial(t *testing.T) {
	for name, tc := range map[string]struct {
		age          time.Duration
		hasTrial     bool
		fewest, most int32
	}{
		"a day old":        {24 * time.Hour, false, 3, 5},
		"five minutes old": {5 * minute, false, 12, 16},
		"an old canary":    {24 * time.Hour, true, 21, 25},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t).Setup(admin.Setup{})
			c.Override(dynconfig.Acks, "all")
			if tc.hasTrial {
				startTrial(c, dynconfig.FetchMinBytes, "", dynconfig.Trial{Value: new("2"), Percent: 10})
			}
			time.Sleep(tc.age)
			var reports atomic.Int32
			cl := c.Client(append(leaderAckProducer(), kgo.DefaultProduceTopic("orders")),
				client.WithHooks(client.Hooks{Reported: func(context.Context, *pushconfig.Report) { reports.Add(1) }}))
			require.NoError(t, waitFor(t, cl, minute))
			require.NoError(t, cl.ProduceSync(t.Context(), new(kgo.Record)).FirstErr())
			time.Sleep(10 * minute)
			assert.GreaterOrEqual(t, reports.Load(), tc.fewest, name)
			assert.LessOrEqual(t, reports.Load(), tc.most, name)
		})
	}
}
