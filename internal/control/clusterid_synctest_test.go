//go:build synctests

package control_test

import (
	"context"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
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
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/panics"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/internal/wire"
)

const (
	seed         = "seed:9092" // not an advertised address
	wrongCluster = `address "[\d.:]+" leads to cluster "other" instead of "kfake"; .*check advertised\.listeners$`
)

// twoClusters is the cluster "kfake" with three brokers, beside the cluster "other". Both have kcfg's topics.
type twoClusters struct {
	*cluster
	other          *kfake.Cluster
	toOwn, toOther detour

	detours   sync.Map // by address
	seedDials atomic.Int32
}

// detour replaces a dial. After the delay, it connects to addr, or fails with err.
type detour struct {
	addr  string
	delay time.Duration
	err   error
}

func withTwoClusters(t *testing.T, name string, test func(*twoClusters)) {
	t.Helper()
	withTopics(t, name, func(own *cluster) {
		t := own.T
		other := kfake.MustCluster(kfake.NumBrokers(1), kfake.ClusterID("other"), kfake.ListenFn(own.Net.Listen))
		t.Cleanup(other.Close)
		otherAdmin, err := admin.New(own.PlainClient(kgo.SeedBrokers(other.ListenAddrs()...)))
		require.NoError(t, err)
		_, err = otherAdmin.Setup(t.Context(), admin.Setup{})
		require.NoError(t, err)
		c := &twoClusters{cluster: own, other: other, toOwn: detour{addr: own.ListenAddrs()[0]}, toOther: detour{addr: other.ListenAddrs()[0]}}
		c.lead(c.toOwn, seed)
		test(c)
	}, fakebroker.Brokers(3))
}

// lead changes where new connections to the addresses arrive.
func (c *twoClusters) lead(to detour, addrs ...string) {
	for _, addr := range addrs {
		c.detours.Store(addr, to)
	}
}

// repair leads the advertised addresses to their own brokers again.
func (c *twoClusters) repair() {
	for _, addr := range c.ListenAddrs() {
		c.detours.Delete(addr)
	}
}

func (c *twoClusters) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if addr == seed {
		c.seedDials.Add(1)
	}
	stored, _ := c.detours.Load(addr)
	switch to, ok := stored.(detour); {
	case !ok:
		return c.Dial(ctx, network, addr)
	case !timex.Sleep(ctx, to.delay):
		return nil, ctx.Err()
	case to.err != nil:
		return nil, to.err
	default:
		return c.Dial(ctx, network, to.addr)
	}
}

// connected returns a kgo client that knows its cluster.
func (c *twoClusters) connected(seeds ...string) *kgo.Client {
	cl := c.PlainClient(kgo.SeedBrokers(seeds...), kgo.Dialer(c.dial))
	require.NoError(c.T, cl.Ping(c.T.Context()))
	return cl
}

// suspend suspends the overrides through cl, and returns the IDs of the clusters that were written to.
func (c *twoClusters) suspend(cl *kgo.Client, opts ...admin.Option) (changed string, err error) {
	adm, err := admin.New(cl, opts...)
	require.NoError(c.T, err)
	ctx, cancel := context.WithTimeout(c.T.Context(), 30*time.Second)
	defer cancel()
	end := func(of *kfake.Cluster) int64 { return of.PartitionInfo(overridesTopic, 0).HighWatermark }
	ownEnd, otherEnd := end(c.brokers.Kfake()), end(c.other)
	err = adm.Suspend(ctx, admin.Change{}, true)
	if end(c.brokers.Kfake()) != ownEnd {
		changed += "kfake"
	}
	if end(c.other) != otherEnd {
		changed += "other"
	}
	return changed, err
}

func configFor(cl *kgo.Client) control.Config {
	var logger panics.Logger
	return control.Config{
		Client: cl, Dial: kgox.Dialer(cl), Names: control.DefaultNames(""), Protocol: wire.DefaultProtocol(),
		Log: logger.Log, OnPanic: logger.Panic,
	}
}

// discover returns the cluster that an application's sync finds.
func (c *twoClusters) discover(application *control.Control) (string, error) {
	s := application.NewSession()
	defer s.CloseConns()
	err := s.Discover(c.T.Context(), control.QueryOne)
	return s.Cluster(), err
}

func TestALookupSkipsBrokersOfAnotherCluster(t *testing.T) {
	withTwoClusters(t, "two of three", func(c *twoClusters) {
		t := c.T
		require.NoError(t, c.MoveTopicPartition(overridesTopic, 0, 0))
		cfg := configFor(c.connected(seed))
		application, op := control.New(cfg), control.NewOperator(cfg)
		defer op.CloseConns()
		c.lead(c.toOther, c.ListenAddrs()[1:]...)
		for range 3 { // each lookup starts at the next broker
			found, err := c.discover(application)
			require.NoError(t, err)
			assert.Equal(t, "kfake", found)
			header, err := op.SetHeader(t.Context(), true, true, "", "", func(*dynconfig.Header) {})
			require.NoError(t, err)
			assert.Equal(t, "kfake", header.Cluster)
		}
	})
}

func TestALookupAcceptsAnEmptyClusterID(t *testing.T) {
	for name, skip := range map[string]int{"of the kgo client": 0, "of the broker": 1} {
		withTopics(t, name, func(c *cluster) {
			c.fail(kmsg.Metadata, fakebroker.Fault{Skip: skip, Edit: func(_ kmsg.Request, resp kmsg.Response) {
				resp.(*kmsg.MetadataResponse).ClusterID = nil
			}})
			cl := c.PlainClient()
			require.NoError(c.T, cl.Ping(c.T.Context()))
			s := control.New(configFor(cl)).NewSession()
			defer s.CloseConns()
			require.NoError(c.T, s.Discover(c.T.Context(), control.QueryOne))
		})
	}
}

func TestALookupKeepsItsClusterWhileKgoForgetsIt(t *testing.T) {
	withTwoClusters(t, "as when it returns to its seeds", func(c *twoClusters) {
		t := c.T
		cl := c.connected(seed)
		require.NoError(t, cl.Ping(t.Context())) // opens the connection for the next Ping
		c.lead(detour{addr: c.toOther.addr, delay: time.Second}, c.ListenAddrs()...)
		edit(c.cluster, kmsg.Metadata, 1, func(_ kmsg.Request, resp *kmsg.MetadataResponse) { resp.Brokers = nil })
		time.AfterFunc(time.Millisecond, func() { _ = cl.Ping(t.Context()) })
		_, err := c.discover(control.New(configFor(cl)))
		require.Empty(t, cl.DiscoveredBrokers())
		assert.Regexp(t, wrongCluster, err)
	})
}

func TestAnApplicationMovesOnlyWithItsKgoClient(t *testing.T) {
	withTwoClusters(t, "there and back", func(c *twoClusters) {
		t := c.T
		cl := c.connected(seed)
		application := control.New(configFor(cl))
		move := func(from []string, to detour, want string) {
			c.lead(to, append(from, seed)...)
			_, err := c.discover(application)
			require.ErrorContains(t, err, "leads to cluster "+strconv.Quote(want))
			assert.True(t, control.IsTransient(err))

			time.Sleep(6 * time.Minute) // kgo closes its idle connections, and then refreshes its metadata
			found, err := c.discover(application)
			require.NoError(t, err)
			assert.Equal(t, want, found)
		}
		move(c.ListenAddrs(), c.toOther, "other")
		c.repair()
		move(c.other.ListenAddrs(), c.toOwn, "kfake")
	})
}

func TestAnOperatorMovesOnlyIfAllAnsweringSeedsAgree(t *testing.T) {
	for seeds, moves := range map[string]bool{
		"other":            true,
		"other dead other": true,
		"silent other":     true,
		"anonymous other":  true,
		"own":              false,
		"dead":             false,
		"other own":        false,
		"other slow":       false,
		"other rejecting":  false,

		"other " + strings.Repeat("dead ", 7) + "own": false,
	} {
		withTwoClusters(t, seeds, func(c *twoClusters) {
			t := c.T
			detours := map[string]detour{
				"own":       c.toOwn,
				"other":     c.toOther,
				"anonymous": c.toOwn,
				"slow":      {addr: c.toOwn.addr, delay: 8 * time.Second},
				"dead":      {err: &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}},
				"silent":    {err: syscall.ETIMEDOUT, delay: 10 * time.Second},
				"rejecting": {err: kerr.SaslAuthenticationFailed},
			}
			var addrs []string
			kinds := strings.Fields(seeds)
			for i := range kinds {
				addrs = append(addrs, "seed:"+strconv.Itoa(i+1))
			}
			c.lead(c.toOwn, addrs...)
			cl := c.connected(addrs...)
			c.lead(c.toOther, c.ListenAddrs()...)
			for i, kind := range kinds {
				c.lead(detours[kind], addrs[i])
			}
			if kinds[0] == "anonymous" {
				edit(c.cluster, kmsg.Metadata, always, func(_ kmsg.Request, resp *kmsg.MetadataResponse) { resp.ClusterID = nil })
			}
			changed, err := c.suspend(cl)
			if moves {
				require.NoError(t, err)
				assert.Equal(t, "other", changed)
			} else {
				assert.True(t, control.IsWrongCluster(err), "%v", err)
				assert.Empty(t, changed)
			}
			assert.Len(t, cl.DiscoveredBrokers(), 3, "the caller's client has not moved")
		})
	}
}

func TestAnOperatorDoesNotMoveIfItsDeadlineCutsASeedShort(t *testing.T) {
	withTwoClusters(t, "the right seed is slow", func(c *twoClusters) {
		op := control.NewOperator(configFor(c.connected(seed, c.toOther.addr)))
		defer op.CloseConns()
		c.lead(c.toOther, c.ListenAddrs()...)
		c.lead(detour{addr: c.toOwn.addr, delay: 8 * time.Second}, seed)
		ctx, cancel := context.WithTimeout(c.T.Context(), 5*time.Second)
		defer cancel()
		assert.Regexp(c.T, wrongCluster, op.Discover(ctx, control.QueryAll))
	})
}

func TestAFollowerMovesWithTheSeeds(t *testing.T) {
	withTwoClusters(t, "there and back", func(c *twoClusters) {
		t := c.T
		var err error
		c.Admin, err = admin.New(c.connected(seed))
		require.NoError(t, err)
		read := c.follow()
		read()

		c.lead(c.toOther, append(c.ListenAddrs(), seed)...)
		for _, addr := range c.ListenAddrs() {
			c.Net.Break(addr)
		}
		_, overrides := read()
		assert.Equal(t, "other", overrides.Header.Cluster)

		c.repair()
		c.lead(c.toOwn, seed)
		time.Sleep(3 * time.Minute) // the Follower's idle connections close
		_, overrides = read()
		assert.Equal(t, "kfake", overrides.Header.Cluster)
	})
}

func TestAnOperatorAsksNoSeedWhileTheIDsMatch(t *testing.T) {
	withTwoClusters(t, "a change", func(c *twoClusters) {
		_, err := c.suspend(c.connected(seed))
		require.NoError(c.T, err)
		assert.EqualValues(c.T, 1, c.seedDials.Load(), "only kgo's own")
	})
}

func TestAnOperatorDoesNotRetryAfterASeedHasRejectedIt(t *testing.T) {
	withTwoClusters(t, "a revoked password", func(c *twoClusters) {
		cl := c.connected(seed)
		c.lead(c.toOther, c.ListenAddrs()...)
		c.lead(detour{err: kerr.SaslAuthenticationFailed}, seed)
		c.seedDials.Store(0)
		_, err := c.suspend(cl)
		require.ErrorIs(c.T, err, kerr.SaslAuthenticationFailed)
		assert.LessOrEqual(c.T, c.seedDials.Load(), int32(3), "one for each queried broker")
	})
}

func TestAnOperatorRecoversWithinACall(t *testing.T) {
	for want, correct := range map[string]func(*twoClusters){
		"kfake": (*twoClusters).repair,
		"other": func(c *twoClusters) { c.lead(c.toOther, seed) }, // a failover reaches the seed's name last
	} {
		withTwoClusters(t, want, func(c *twoClusters) {
			cl := c.connected(seed)
			c.lead(c.toOther, c.ListenAddrs()...)
			time.AfterFunc(5*time.Second, func() { correct(c) })
			changed, err := c.suspend(cl)
			require.NoError(c.T, err)
			assert.Equal(c.T, want, changed)
		})
	}
}

func TestAnOperatorWithAClusterIDNeverMoves(t *testing.T) {
	for name, kgoMoves := range map[string]bool{"with the seeds": false, "with the kgo client": true} {
		withTwoClusters(t, name, func(c *twoClusters) {
			cl := c.connected(seed)
			c.lead(c.toOther, append(c.ListenAddrs(), seed)...)
			if kgoMoves {
				cl = c.connected(seed)
			}
			changed, err := c.suspend(cl, admin.ClusterID("kfake"))
			assert.Regexp(c.T, wrongCluster, err)
			assert.Empty(c.T, changed)
		})
	}
}

func TestAnOperatorNamesTheWrongClusterIfItsLastAttemptTimesOut(t *testing.T) {
	withTwoClusters(t, "a slow link", func(c *twoClusters) {
		cl := c.connected(seed)
		c.lead(detour{addr: c.toOther.addr, delay: 9 * time.Second}, c.ListenAddrs()...)
		_, err := c.suspend(cl)
		require.ErrorIs(c.T, err, context.DeadlineExceeded)
		assert.Regexp(c.T, "in an earlier attempt, .*"+wrongCluster, err)
	})
}

func TestSetupAdvisesToCheckTheLeadersAddressBeforeADeletion(t *testing.T) {
	withTwoClusters(t, "a topic that is read by name", func(c *twoClusters) {
		t := c.T
		require.NoError(t, c.MoveTopicPartition(overridesTopic, 0, 2))
		c.lead(c.toOther, c.ListenAddrs()[2])
		adm, err := admin.New(c.PlainClient(kgo.SeedBrokers(seed), kgo.Dialer(c.dial), kgo.MaxVersions(kversion.V2_3_0())))
		require.NoError(t, err)
		_, err = adm.Setup(t.Context(), admin.Setup{})
		assert.Regexp(t, `it was set up for another cluster; .*advertised\.listeners.*delete it`, err)
	})
}
