//go:build synctests

package control_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/wire"
)

var describeKey = wire.DefaultProtocol().DescribeClientConfigsKey

// upgrade is a cluster in which only broker 0 has the RPCs at first, and a Session that polls that broker.
type upgrade struct {
	*cluster
	session *control.Session
}

func newUpgrade(c *cluster, transport control.Transport) upgrade {
	c.brokers.SetSupport(fakebroker.Unsupported)
	c.brokers.SetSupport(fakebroker.Supported, 0)
	s := newSession(c.Cluster, control.Config{Transport: transport})
	for s.Discover(c.T.Context(), control.QueryAll) != nil {
		s.CloseConns()
	}
	return upgrade{c, s}
}

// poll uses new connections and has a deadline, like a sync.
func (u upgrade) poll() ([]string, error) {
	ctx, cancel := context.WithTimeout(u.T.Context(), 20*time.Second)
	defer cancel()
	u.session.CloseConns()
	polled, err := u.session.PollOverrides(ctx, dynconfig.Keys())
	return values(polled), err
}

// pollRemoval polls an override, removes it, and polls again.
func (u upgrade) pollRemoval() ([]string, error) {
	u.brokers.SetClientConfigs(anonymous, wire.Op{Key: "acks", Value: "all"})
	polled, err := u.poll()
	require.NoError(u.T, err)
	require.Contains(u.T, polled, "acks=all")
	u.brokers.SetClientConfigs(anonymous, wire.Op{Key: "acks", Remove: true})
	return u.poll()
}

// lag makes a broker answer every poll with acks=all alone.
func (u upgrade) lag(node int32) {
	u.brokers.SetSupport(fakebroker.Supported, node)
	u.brokers.Script(fakebroker.Fault{Nodes: []int32{node}, Count: always, Edit: func(_ kmsg.Request, r kmsg.Response) {
		r.(*wire.DescribeClientConfigsResponse).Entries[0].Values = []wire.Value{{Key: "acks", Value: "all"}}
	}})
}

func (u upgrade) apiVersions() (byNode []int) {
	for node := range u.brokers.Addrs() {
		byNode = append(byNode, u.brokers.Count(int32(node), kmsg.ApiVersions.Int16()))
	}
	return byNode
}

func TestARemovalNeedsNoSecondBrokerIfNoneHasTheRPC(t *testing.T) {
	for _, support := range []fakebroker.Support{fakebroker.Unsupported, fakebroker.KeyOnly, fakebroker.FeatureOnly, fakebroker.Unserved} {
		for _, transport := range []control.Transport{control.Auto, control.RPC} {
			withRPCs(t, fmt.Sprint(support, " ", transport), func(c *cluster) {
				t, u := c.T, newUpgrade(c, transport)
				c.brokers.SetSupport(support, 1, 2)
				polled, err := u.pollRemoval()
				require.NoError(t, err)
				assert.Empty(t, polled)
				assert.Equal(t, support == fakebroker.Unserved, c.brokers.Count(1, describeKey) > 0, "the key may mean something else")

				u.lag(2)
				polled, err = u.pollRemoval()
				require.NoError(t, err)
				assert.Equal(t, []string{"acks=all"}, polled, "an upgraded broker counts at once")
			}, fakebroker.Brokers(3))
		}
	}
}

func TestARemovalWaitsForABrokerThatIsDownUnlessAThirdHasTheRPC(t *testing.T) {
	for name, stop := range map[string]func(*cluster){
		"refuses": func(c *cluster) { c.Net.Refuse(c.brokers.Addrs()[1], true) },
		"hangs": func(c *cluster) {
			c.fail(kmsg.ApiVersions, fakebroker.Fault{Nodes: []int32{1}, Count: always, Delay: -1})
		},
		"closes": func(c *cluster) {
			c.fail(kmsg.ApiVersions, fakebroker.Fault{Nodes: []int32{1}, Count: always, Close: fakebroker.CloseOnReceipt})
		},
	} {
		withRPCs(t, name, func(c *cluster) {
			t, u := c.T, newUpgrade(c, control.Auto)
			stop(c)
			_, err := u.pollRemoval()
			require.ErrorContains(t, err, "confirming the removal")
			assert.True(t, control.IsTransient(err))

			c.brokers.SetSupport(fakebroker.Supported, 2)
			for range 10 { // the order of the brokers is random
				start := time.Now()
				polled, err := u.pollRemoval()
				require.NoError(t, err)
				assert.Empty(t, polled)
				assert.LessOrEqual(t, time.Since(start), 2*time.Second)
			}
		}, fakebroker.Brokers(3))
	}
}

func TestARemovalIsNotConfirmedByAnError(t *testing.T) {
	withRPCs(t, "timeout", func(c *cluster) {
		u := newUpgrade(c, control.Auto)
		c.brokers.SetSupport(fakebroker.Supported, 1)
		c.brokers.Script(fakebroker.Fault{Nodes: []int32{1}, Code: kerr.RequestTimedOut.Code})
		_, err := u.pollRemoval()
		require.ErrorIs(c.T, err, kerr.RequestTimedOut)
	}, fakebroker.Brokers(3))
}

func TestASecondBrokerThatLagsRemovesNothing(t *testing.T) {
	withRPCs(t, "before a newer override", func(c *cluster) {
		t, u := c.T, newUpgrade(c, control.Auto)
		u.lag(1)
		c.brokers.SetClientConfigs(anonymous, wire.Op{Key: dynconfig.FetchMinBytes, Value: "2"})
		polled, err := u.pollRemoval()
		require.NoError(t, err)
		assert.ElementsMatch(t, []string{"acks=all", "fetch.min.bytes=2"}, polled)
	}, fakebroker.Brokers(2))
}

func TestARemovalInALargeClusterHasABoundedCost(t *testing.T) {
	const brokers = 40
	large := fakebroker.Brokers(brokers)
	for name, tt := range map[string]struct {
		fault    fakebroker.Fault
		maxAsked int
	}{
		"healthy": {maxAsked: 1},
		"all reject": {fakebroker.Fault{Edit: func(_ kmsg.Request, r kmsg.Response) {
			r.(*kmsg.ApiVersionsResponse).ErrorCode = kerr.InvalidRequest.Code
		}}, 1},
		"all are down": {fakebroker.Fault{Close: fakebroker.CloseOnReceipt}, 5},
	} {
		withRPCs(t, name, func(c *cluster) {
			t, u := c.T, newUpgrade(c, control.Auto)
			c.brokers.SetSupport(fakebroker.Supported)
			c.fail(kmsg.ApiVersions, fakebroker.Fault{Nodes: []int32{0}, Count: always}) // spares the first broker
			tt.fault.Count = always
			c.fail(kmsg.ApiVersions, tt.fault)
			before := u.apiVersions()
			_, err := u.pollRemoval()
			assert.Equal(t, name == "healthy", err == nil, err)
			asked := 0
			for node, n := range u.apiVersions() {
				if node != 0 && n > before[node] {
					asked++
				}
			}
			assert.Positive(t, asked)
			assert.LessOrEqual(t, asked, tt.maxAsked)
		}, large)
	}
	withRPCs(t, "slow brokers without the RPC", func(c *cluster) {
		t, u := c.T, newUpgrade(c, control.Auto)
		c.fail(kmsg.ApiVersions, fakebroker.Fault{Count: always, Delay: 500 * time.Millisecond})
		polled, err := u.pollRemoval()
		require.NoError(t, err)
		assert.Empty(t, polled)
	}, large)
	withRPCs(t, "retries", func(c *cluster) {
		t, u := c.T, newUpgrade(c, control.Auto)
		c.Net.Refuse(c.brokers.Addrs()[1], true)
		_, err := u.pollRemoval()
		require.Error(t, err)
		before := u.apiVersions()
		_, err = u.poll()
		require.Error(t, err)
		assert.True(t, slices.Equal(before[1:], u.apiVersions()[1:]), "a retry skips the brokers without the RPC")

		c.brokers.SetSupport(fakebroker.Supported, brokers-1)
		time.Sleep(time.Minute)
		polled, err := u.poll()
		require.NoError(t, err)
		assert.Empty(t, polled)
	}, large)
}

func TestDiscoveryKeepsTheOnlyBrokerWithTheRPCs(t *testing.T) {
	const brokers = 8
	withRPCs(t, "retries and Refresh", func(c *cluster) {
		t, u := c.T, newUpgrade(c, control.Auto)
		for _, lookup := range []control.Lookup{control.QueryOne, control.QueryAll} {
			for range brokers {
				require.NoError(t, u.session.Discover(t.Context(), lookup))
			}
		}
	}, fakebroker.Brokers(brokers))
	for name, down := range map[string]int32{"that broker is down": 0, "another is down": 3} {
		withRPCs(t, name, func(c *cluster) {
			t, u := c.T, newUpgrade(c, control.Auto)
			c.fail(kmsg.Metadata, fakebroker.Fault{Nodes: []int32{down}, Count: always, Close: fakebroker.CloseOnReceipt})
			for range brokers {
				u.session.CloseConns()
				err := u.session.Discover(t.Context(), control.QueryOne)
				require.False(t, control.IsPermanent(err), "%v", err)
			}
			c.brokers.ClearScript()
			u.session.CloseConns()
			require.NoError(t, u.session.Discover(t.Context(), control.QueryOne))

			c.brokers.SetSupport(fakebroker.Unsupported)
			assert.ErrorContains(t, u.session.Discover(t.Context(), control.QueryOne), "not set up", "after a downgrade")
		}, fakebroker.Brokers(brokers))
	}
}

func TestDiscoveryWaitsAnHourForTheOnlyBrokerWithTheRPCsToRejoinTheCluster(t *testing.T) {
	withRPCs(t, "unlisted", func(c *cluster) {
		t := c.T
		c.brokers.SetSupport(fakebroker.Unsupported)
		c.brokers.SetSupport(fakebroker.Supported, 0)
		cfg := completeConfig(c.Cluster, control.Config{})
		s := control.New(cfg).NewSession()
		defer s.CloseConns()
		discover := func() error {
			s.CloseConns()
			require.NoError(t, cfg.Client.Ping(t.Context()))
			return s.Discover(t.Context(), control.QueryOne)
		}
		unlist := func() {
			edit(c, kmsg.Metadata, always, func(_ kmsg.Request, r *kmsg.MetadataResponse) {
				r.Brokers = slices.DeleteFunc(r.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == 0 })
			})
		}
		for discover() != nil {
			time.Sleep(time.Second)
		}
		unlist()
		require.ErrorIs(t, discover(), kerr.BrokerNotAvailable)
		c.brokers.ClearScript()
		require.NoError(t, discover())

		unlist()
		time.Sleep(time.Hour)
		assert.ErrorContains(t, discover(), "not set up")
	}, fakebroker.Brokers(8))
}
