//go:build synctests

package client_test

import (
	"bytes"
	"context"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/wire"
)

func TestClientPollsOncePerMetadataMaxAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		cl := c.newClient([]kgo.Opt{kgo.MetadataMaxAge(10 * minute)})
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(6 * time.Hour)
		pollTimes := c.pollTimes()
		assert.Greater(t, len(pollTimes), 6*6) // six polls per hour for six hours
		for i := range pollTimes[1:] {
			assert.GreaterOrEqual(t, pollTimes[i+1].Sub(pollTimes[i]), 5*minute)
			assert.LessOrEqual(t, pollTimes[i+1].Sub(pollTimes[i]), 10*minute+time.Second)
		}
	})
}

func TestUnauthorizedPollIsRetriedOncePerInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t, fakebroker.Grants(), fakebroker.AuthorizeSelf())
		var log bytes.Buffer
		cl := c.newClient(nil, client.WithLogger(kgo.BasicLogger(&log, kgo.LogLevelInfo, nil)))
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(time.Hour)
		assert.Len(t, c.Pushes(), 1)
		assert.InDelta(t, 14.5, len(c.pollTimes()), 1.5) // at once, after 30 seconds, and then every 4.5 to 5 minutes
		cl.Close()
		synctest.Wait()
		assert.Equal(t, 1, strings.Count(log.String(), "\n"), log.String())
	})
}

// A broker with stale metadata responds as if the override had been removed.
func TestOverrideIsRemovedOnlyWhenTwoBrokersAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t, fakebroker.Brokers(2))
		e := dynconfig.User("ANONYMOUS")
		c.SetClientConfigs(e, wire.Op{Key: "acks", Value: "1"})
		var all []*client.Client
		for range 6 {
			cl := c.newClient([]kgo.Opt{kgo.DisableIdempotentWrite()})
			require.NoError(t, cl.Ping(t.Context()))
			all = append(all, cl)
		}
		time.Sleep(minute)
		key := client.DefaultProtocol().DescribeClientConfigsKey
		none := wire.DescribeClientConfigsResponse{Entries: []wire.DescribeEntry{}}
		c.Script(fakebroker.Fault{Keys: []int16{key}, Nodes: []int32{0}, Count: -1, Body: none.AppendTo(nil)})
		time.Sleep(15 * minute)
		for _, cl := range all {
			assert.Len(t, cl.Status().Overrides, 1)
		}
		c.SetClientConfigs(e, wire.Op{Key: "acks", Remove: true})
		time.Sleep(10 * minute)
		for _, cl := range all {
			assert.Empty(t, cl.Status().Overrides)
		}
	})
}

func TestBrokersSeeTheSoftwareOfTheApplication(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		cl := c.newClient([]kgo.Opt{kgo.ClientID("orders"), kgo.SoftwareNameAndVersion("app", "1.2")}, client.AcceptOverrides("acks"))
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(3 * time.Hour)
		assert.Equal(t, "app", c.Pushes()[0].Context.SoftwareName)
		assert.Equal(t, `{"app/1.2":["acks"]}`, c.ClientConfigs()[dynconfig.User("ANONYMOUS").Client("orders")]["supported.configs"])
	})
}

func TestAnOverrideIsLoggedWithTheValuesBeforeAndAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		c.SetClientConfigs(dynconfig.User("ANONYMOUS"), wire.Op{Key: "session.timeout.ms", Value: "20000"})
		var log bytes.Buffer
		cl := c.newClient([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders")}, client.WithLogger(kgo.BasicLogger(&log, kgo.LogLevelInfo, nil)))
		seenSessionTimeouts := make(map[int32]bool)
		c.Kfake().ControlKey(kmsg.JoinGroup.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.Kfake().KeepControl()
			seenSessionTimeouts[r.(*kmsg.JoinGroupRequest).SessionTimeoutMillis] = true
			return nil, nil, false
		})
		go testcluster.Poll(cl.Client)
		time.Sleep(10 * minute)
		cl.Close()
		synctest.Wait()
		assert.Equal(t, 1, strings.Count(log.String(), "kcfg: override applied; key: session.timeout.ms, value: 20000, set_for: client-id, in_force: 20000, own: 45000"), log.String())
		assert.Equal(t, map[int32]bool{20000: true}, seenSessionTimeouts, "from the first join on")
	})
}

func TestRPCOverridesApplyToAClientWithAnUnknownUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		c.SetClientConfigs(dynconfig.User("ANONYMOUS"), wire.Op{Key: "fetch.min.bytes", Value: "7"})
		cl := c.newClient([]kgo.Opt{kgo.ConsumeTopics("orders"), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			inner, err := c.net.DialContext(ctx, network, host)
			return customConn{inner}, err
		})})
		time.Sleep(minute)
		assert.Empty(t, cl.Status().User)
		assert.Equal(t, "applied 7", stateOf(cl, "fetch.min.bytes"))
	})
}

func TestEntitiesOfAnUnknownTypeAreIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReferenceCluster(t)
		var answer wire.DescribeClientConfigsResponse
		for kind, value := range map[string]string{"ip": "9", "user": "7"} {
			answer.Entries = append(answer.Entries, wire.DescribeEntry{
				Entity: []wire.EntityPart{{Type: kind, Name: new("name")}}, Values: []wire.Value{{Key: "fetch.min.bytes", Value: value}},
			})
		}
		c.Script(fakebroker.Fault{Keys: []int16{client.DefaultProtocol().DescribeClientConfigsKey}, Count: -1, Body: answer.AppendTo(nil)})
		cl := c.newClient([]kgo.Opt{kgo.ConsumeTopics("orders")})
		time.Sleep(minute)
		assert.Equal(t, "applied 7", stateOf(cl, "fetch.min.bytes"))
	})
}
