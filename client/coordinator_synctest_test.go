//go:build synctests

package client_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// stoppedBroker is what a dialer returns for a broker that is down.
type stoppedBroker func(context.Context) (net.Conn, error)

func proxyRefuses(context.Context) (net.Conn, error) { return nil, errors.New("proxy: bad gateway") }

func proxyHangsUp(context.Context) (net.Conn, error) {
	conn, proxy := net.Pipe()
	return conn, proxy.Close()
}

func proxyStalls(context.Context) (net.Conn, error) {
	conn, _ := net.Pipe()
	return conn, nil
}

func dropsPackets(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	<-ctx.Done()
	return nil, &net.OpError{Op: "dial", Err: ctx.Err()}
}

func TestAnUpdateNeedsOnlyTheCoordinator(t *testing.T) {
	serverTLS, clientTLS := tlsConfigs(t)
	for name, tt := range map[string]struct {
		moves           bool
		previous, other stoppedBroker // the previous coordinator, and a broker that never is the coordinator
	}{
		"healthy":                      {},
		"another refuses":              {other: proxyRefuses},
		"another drops packets":        {other: dropsPackets},
		"moved":                        {moves: true},
		"moved, previous refuses":      {moves: true, previous: proxyRefuses},
		"moved, previous hangs up":     {moves: true, previous: proxyHangsUp},
		"moved, another drops packets": {moves: true, other: dropsPackets},
		"moved, both are down":         {moves: true, previous: proxyRefuses, other: proxyStalls},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newReferenceCluster(t, fakebroker.TLS(serverTLS), fakebroker.SASL(fakebroker.User{Mechanism: "PLAIN", Name: "app", Password: "p"}))
				var stopped sync.Map
				dial := func(ctx context.Context, network, host string) (net.Conn, error) {
					if how, ok := stopped.Load(host); ok && how.(stoppedBroker) != nil {
						return how.(stoppedBroker)(ctx)
					}
					conn, err := c.net.DialContext(ctx, network, host)
					return tls.Client(conn, clientTLS), err
				}
				members := make([]*client.Client, 4)
				for i := range members {
					members[i] = c.newClient([]kgo.Opt{
						kgo.Dialer(dial), kgo.SASL(plain.Auth{User: "app", Pass: "p"}.AsMechanism()), kgo.DisableClientMetrics(),
						kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), rareFetches,
					})
				}
				time.Sleep(minute + 100*time.Millisecond) // between heartbeats, so that kgo has yet to notice a move
				generation := c.Kfake().GroupInfo("g").Epoch
				searches := c.Count(fakebroker.AnyNode, kmsg.FindCoordinator.Int16())

				previous := c.Kfake().CoordinatorFor("g")
				for tt.moves && c.Kfake().CoordinatorFor("g") != (previous+1)%3 {
					c.Kfake().RehashCoordinators()
				}
				stopped.Store(c.Addrs()[previous], tt.previous)
				stopped.Store(c.Addrs()[(previous+2)%3], tt.other)
				c.SetClientConfigs(dynconfig.User("app"), wire.Op{Key: sessionKey, Value: "60000"})
				for _, m := range members {
					go func() { assert.NoError(t, m.Refresh(t.Context())) }()
				}
				time.Sleep(5 * time.Second) // the poll and the search can each wait 2 seconds for a broker
				synctest.Wait()
				for _, m := range members {
					id, _ := m.GroupMetadata()
					enforced, _ := c.SessionTimeout("g", id)
					assert.Equal(t, minute, enforced)
					assert.Equal(t, "applied 60000", stateOf(m, sessionKey))
				}
				assert.Equal(t, tt.moves, c.Count(fakebroker.AnyNode, kmsg.FindCoordinator.Int16()) > searches)
				stopped.Clear()
				time.Sleep(6 * minute)
				assert.Equal(t, generation, c.Kfake().GroupInfo("g").Epoch)
			})
		})
	}
}

func TestAnUpdateSearchesOnceIfTheCoordinatorMayHaveMoved(t *testing.T) {
	for name, tt := range map[string]struct {
		fault    fakebroker.Fault
		searches int
		want     pushconfig.State
	}{
		"not the coordinator": {fakebroker.Fault{Code: kerr.NotCoordinator.Code}, 1, pushconfig.Applied},
		"not available":       {fakebroker.Fault{Code: kerr.CoordinatorNotAvailable.Code}, 1, pushconfig.Applied},
		"moved twice":         {fakebroker.Fault{Code: kerr.NotCoordinator.Code, Count: 2}, 1, pushconfig.Pending},
		"loading":             {fakebroker.Fault{Code: kerr.CoordinatorLoadInProgress.Code}, 0, pushconfig.Pending},
		"lost response":       {fakebroker.Fault{Close: fakebroker.CloseBeforeResponse}, 0, pushconfig.Pending},
	} {
		t.Run(name, func(t *testing.T) {
			for _, versions := range []*kversion.Versions{kversion.V2_8_0(), kversion.Stable()} { // FindCoordinator has two forms
				synctest.Test(t, func(t *testing.T) {
					g := newUpdateGroup(t, false, kgo.MaxVersions(versions))
					before := g.Count(fakebroker.AnyNode, kmsg.FindCoordinator.Int16())
					g.failNextJoin(tt.fault)
					g.set(90 * time.Second)
					time.Sleep(20 * time.Second)
					assert.Equal(t, tt.want, g.state().State)
					assert.Equal(t, tt.searches, g.Count(fakebroker.AnyNode, kmsg.FindCoordinator.Int16())-before)
					time.Sleep(3 * minute)
					assert.Equal(t, tt.want == pushconfig.Pending, g.rebalances() > 0)
					g.assertEnforced(90 * time.Second)
				})
			}
		})
	}
}

func TestTheLimitOfAnUpdateIncludesTheSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newUpdateGroup(t, false)
		g.failNextJoin(fakebroker.Fault{Code: kerr.NotCoordinator.Code, Delay: 6 * time.Second})
		g.Script(fakebroker.Fault{Keys: []int16{kmsg.FindCoordinator.Int16()}, Delay: 6 * time.Second})
		g.set(90 * time.Second)
		time.Sleep(3 * minute)
		assert.EqualValues(t, 1, g.rebalances())
		g.assertEnforced(90 * time.Second)
	})
}

func TestARollbackReplacesAnUpdateThatOnlyThePreviousCoordinatorAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newUpdateGroup(t, false)
		time.Sleep(100 * time.Millisecond) // so that the fault hits none of kgo's heartbeats
		g.Script(fakebroker.Fault{Keys: []int16{kmsg.Heartbeat.Int16()}, Code: kerr.NotCoordinator.Code})
		g.failNextJoin(fakebroker.Fault{Skip: 1, Code: kerr.InconsistentGroupProtocol.Code})
		g.set(20 * time.Second)
		require.Equal(t, 2, g.newJoins())
		g.set(0)
		g.assertEnforced(45 * time.Second)
	})
}
