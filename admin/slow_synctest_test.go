//go:build synctests

package admin_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/timex"
)

// slowLink describes an operator's connections to the leader of the overrides topic.
type slowLink struct {
	roundTrip  time.Duration
	handshakes int  // the round trips before a connection's first request; TLS and SCRAM take five
	isKafka3   bool // a transaction then starts before the connection for its Produce is open
	toAll      bool // the other brokers are just as slow
}

type slowConn struct {
	net.Conn
	delay time.Duration
}

func (c slowConn) Write(b []byte) (int, error) {
	time.Sleep(c.delay)
	return c.Conn.Write(b)
}

func (c *silentCluster) slowAdmin(link slowLink) *admin.Client {
	versions := kversion.Stable()
	if link.isKafka3 {
		versions = kversion.V3_6_0()
	}
	leader := c.ListenAddrs()[leaderNode]
	a, err := admin.New(c.PlainClient(kgo.MaxVersions(versions), kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr != leader && !link.toAll {
			return c.Dial(ctx, network, addr)
		}
		if !timex.Sleep(ctx, time.Duration(link.handshakes)*link.roundTrip) {
			return nil, ctx.Err()
		}
		conn, err := c.Dial(ctx, network, addr)
		return slowConn{conn, link.roundTrip}, err
	})))
	require.NoError(c.T, err)
	return a
}

// storedChanges returns the number of changes since the setup, once all requests and transactions have ended.
func (c *silentCluster) storedChanges() int {
	time.Sleep(time.Minute)
	history, err := c.Admin.History(c.T.Context())
	require.NoError(c.T, err)
	return len(history) - 1
}

func startTrial(ctx context.Context, a *admin.Client, user string) error {
	trial := admin.Alteration{Entity: dynconfig.User(user), Set: map[string]string{"acks": "all"}, Until: time.Now().Add(24 * time.Hour)}
	_, err := a.AlterOverrides(ctx, admin.Change{}, trial)
	return err
}

func TestAWriteGetsPastASlowLeader(t *testing.T) {
	for _, link := range []slowLink{
		{roundTrip: 3 * time.Second},
		{roundTrip: 4900 * time.Millisecond},
		{roundTrip: 1800 * time.Millisecond, handshakes: 5},
		{roundTrip: 1800 * time.Millisecond, handshakes: 5, isKafka3: true},
		{roundTrip: 1500 * time.Millisecond, handshakes: 5, toAll: true},
	} {
		for name, write := range map[string]func(context.Context, *admin.Client) error{
			"suspend": writes["suspend"],
			"trial":   func(ctx context.Context, a *admin.Client) error { return startTrial(ctx, a, "alice") },
		} {
			t.Run(fmt.Sprintf("%s %+v", name, link), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newSilentCluster(t, 3)
					ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
					defer cancel()
					assert.NoError(t, write(ctx, c.slowAdmin(link)))
					assert.Equal(t, 1, c.storedChanges())
				})
			})
		}
	}
}

// The second operator starts at every stage of the first one's write.
func TestTwoOperatorsOnASlowLinkEachStoreTheirChangeOnce(t *testing.T) {
	for _, link := range []slowLink{
		{roundTrip: time.Second, handshakes: 5, isKafka3: true},
		{roundTrip: 3 * time.Second, toAll: true},
	} {
		for later := time.Duration(0); later < 21*time.Second; later += 2250 * time.Millisecond {
			t.Run(fmt.Sprintf("%+v %v later", link, later), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newSilentCluster(t, 3)
					ctx, cancel := context.WithTimeout(t.Context(), time.Hour) // the pauses are random
					defer cancel()
					var operators sync.WaitGroup
					for user, delay := range map[string]time.Duration{"alice": 0, "bob": later} {
						a := c.slowAdmin(link)
						operators.Go(func() {
							time.Sleep(delay)
							assert.NoError(t, startTrial(ctx, a, user))
						})
					}
					operators.Wait()
					assert.Equal(t, 2, c.storedChanges())
				})
			})
		}
	}
}

// The deadline falls into each request of a write in turn, until the write has enough time.
func TestAWriteOnASlowLinkEndsAtItsDeadlineAndSaysWhatItStored(t *testing.T) {
	const roundTrip, gracePeriod = 3 * time.Second, time.Second
	var timedOut, uncertain, stored int
	for timeout := time.Second; stored == 0 && timeout < 2*time.Minute; timeout += roundTrip {
		synctest.Test(t, func(t *testing.T) {
			c := newSilentCluster(t, 3)
			a := c.slowAdmin(slowLink{roundTrip: roundTrip, toAll: true})
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			start := time.Now()
			err := startTrial(ctx, a, "alice")
			assert.LessOrEqual(t, time.Since(start), timeout+gracePeriod+roundTrip, "slowConn cannot interrupt its last write")
			switch changes := c.storedChanges(); {
			case err == nil:
				stored++
				assert.Equal(t, 1, changes, timeout)
			case errors.Is(err, context.DeadlineExceeded):
				timedOut++
				assert.Zero(t, changes, timeout)
			case strings.Contains(err.Error(), "may or may not have been committed"):
				uncertain++
				assert.LessOrEqual(t, changes, 1, timeout)
			default:
				t.Errorf("after %v: %v", timeout, err)
			}
		})
	}
	assert.Greater(t, timedOut, 10)
	assert.Equal(t, 1, uncertain)
	assert.Equal(t, 1, stored)
}
