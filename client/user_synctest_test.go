//go:build synctests

package client_test

import (
	"context"
	"encoding/json"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

// The client's credentials rotate through three users and back to the first.
func TestOverridesFollowTheClientsCurrentUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "blue", "p"), kfake.Superuser("PLAIN", "green", "p"), kfake.Superuser("PLAIN", "red", "p"))
		var user atomic.Value
		user.Store("blue")
		sasl := kgo.SASL(plain.Plain(func(context.Context) (plain.Auth, error) {
			return plain.Auth{User: user.Load().(string), Pass: "p"}, nil
		}))
		var err error
		c.Admin, err = admin.New(c.PlainClient(sasl))
		require.NoError(t, err)
		c.Setup(admin.Setup{Interval: minute})
		_, err = c.Admin.AlterOverrides(t.Context(), admin.Change{},
			setAlteration(dynconfig.User("blue"), "fetch.min.bytes", "7", "session.timeout.ms", "20000"), setAlteration(dynconfig.User("green"), "fetch.min.bytes", "8"))
		require.NoError(t, err)
		cl := c.Client([]kgo.Opt{sasl, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders")})
		go testcluster.Poll(cl.Client)
		for _, u := range []struct {
			name, value, session string
			generation           int32
		}{{"blue", "7", "applied 20000", 1}, {"green", "8", "", 2}, {"red", "", "", 2}, {"blue", "7", "applied 20000", 3}} {
			user.Store(u.name)
			time.Sleep(4 * minute)
			s := cl.Status()
			require.Equal(t, u.name, s.User)
			o, _ := s.Override("fetch.min.bytes")
			assert.Equal(t, u.value, o.InForce, u.name)
			assert.Equal(t, u.session, stateOf(cl, sessionKey), u.name)
			_, generation := cl.GroupMetadata()
			assert.Equal(t, u.generation, generation, "%s: only another session timeout causes a rebalance", u.name)
		}
	})
}

// customConn is an application's own connection type. It might authenticate, so kcfg cannot infer the user.
type customConn struct{ net.Conn }

func TestAClientThatDoesNotKnowItsUserHasNoOverrides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
		c.Override("fetch.min.bytes", "7")
		dial := kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			inner, err := c.Dial(ctx, network, host)
			return customConn{inner}, err
		})
		for i, opts := range [][]client.Option{nil, {client.Principal("ANONYMOUS")}} {
			cl := c.Client([]kgo.Opt{dial, kgo.ConsumeTopics("orders")}, opts...)
			go testcluster.Poll(cl.Client)
			time.Sleep(3 * minute)
			s := cl.Status()
			assert.Len(t, s.Overrides, i) // none without Principal, and one with it
			assert.NotZero(t, s.Reported, "the client still reports")
			if i == 0 {
				assert.ErrorContains(t, s.Err, "client.Principal")
			}
		}
	})
}

func TestOverridesStayWithTheirCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, kfake.NumBrokers(1)).Setup(admin.Setup{Interval: minute})
		other, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ClusterID("other"), kfake.ListenFn(c.Net.Listen))
		require.NoError(t, err)
		defer other.Close()
		c.Override("acks", "all")
		cl := c.Client([]kgo.Opt{kgo.MetadataMaxAge(10 * time.Second)})
		addrs := append(c.ListenAddrs(), other.ListenAddrs()...)
		for _, current := range []int{0, 1, 0} {
			c.Net.Refuse(addrs[current], false)
			c.Net.Refuse(addrs[1-current], true)
			c.Net.Break(addrs[1-current])
			require.NoError(t, cl.UpdateSeedBrokers(addrs[current]))
			time.Sleep(3 * minute)
			assert.Len(t, cl.Status().Overrides, 1-current) // only cluster 0 has an override
		}
	})
}

func TestWithheldNameDoesNotLeakThroughTheMemberID(t *testing.T) {
	for name, isReported := range map[string]bool{"alice:wonder@host": false, "orders:1@pod-7": true} {
		for _, opt := range []kgo.Opt{kgo.ClientID(name), kgo.InstanceID(name)} {
			synctest.Test(t, func(t *testing.T) {
				c := testcluster.New(t).Setup(admin.Setup{Interval: minute})
				c.OverrideFor("", "fetch.min.bytes", "5")
				startMembers(c, 1, opt)
				time.Sleep(2 * minute)
				all, err := c.Admin.Reports(t.Context())
				require.NoError(t, err)
				text, err := json.Marshal(all.Clients[0])
				require.NoError(t, err)
				assert.Equal(t, isReported, strings.Contains(string(text), name))
				assert.Equal(t, isReported, all.Clients[0].Member != "")
				assert.Empty(t, all.Clients[0].Overrides, "a withheld client ID does not match the empty client ID")
			})
		}
	}
}
