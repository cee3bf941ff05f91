//go:build synctests

package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

const attemptTimeout = 25 * time.Second // longer than a sync

// sharedAttempt stands for a token cache or a tunnel that shares one attempt among its callers, as singleflight does.
// One attempt hangs until the context of its first caller ends. All other attempts succeed at once.
type sharedAttempt struct {
	hangNext atomic.Bool
	hasHung  atomic.Bool
	joined   atomic.Int64 // the other callers that have waited for the hanging attempt

	ended    chan struct{} // guards the fields below
	err      error
	duration time.Duration
}

func (a *sharedAttempt) do(ctx context.Context) error {
	select {
	case <-a.ended:
		return nil
	default:
	}
	if !a.hangNext.Load() {
		return nil
	}
	if a.hasHung.Swap(true) {
		a.joined.Add(1)
		<-a.ended
		return a.err
	}
	defer close(a.ended)
	start := time.Now()
	request, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	<-request.Done()
	a.err = errors.Join(ctx.Err(), context.Cause(ctx), request.Err(), context.Cause(request))
	a.duration = time.Since(start)
	return a.err
}

// assertTimesOut waits for the end of the hanging attempt, and checks its error.
func (a *sharedAttempt) assertTimesOut(t *testing.T) {
	t.Helper()
	require.True(t, a.hasHung.Load())
	<-a.ended
	assert.True(t, errors.Is(a.err, context.DeadlineExceeded) && !errors.Is(a.err, context.Canceled), "%q", a.err)
}

// sharingCluster has clients that share a token cache, and a tunnel to the coordinator of group "g".
type sharingCluster struct {
	*testcluster.Cluster
	token, tunnel sharedAttempt
	coordinator   string
	conns         sync.Map // with keys of type net.Conn
}

var sharedAuth = plain.Auth{User: "alice", Pass: "made-up"} // PLAIN stands in for OAuth, which kfake lacks

func newSharingCluster(t *testing.T) *sharingCluster {
	t.Helper()
	c := &sharingCluster{
		Cluster: testcluster.New(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", sharedAuth.User, sharedAuth.Pass)),
		token:   sharedAttempt{ended: make(chan struct{})},
		tunnel:  sharedAttempt{ended: make(chan struct{})},
	}
	c.coordinator = c.ListenAddrs()[c.CoordinatorFor("g")]
	c.Admin = adminOf(t, c.PlainClient(kgo.SASL(sharedAuth.AsMechanism())))
	c.Setup(admin.Setup{Interval: 24 * time.Hour}) // the tests decide when a client syncs
	return c
}

func (c *sharingCluster) dial(ctx context.Context, network, host string) (net.Conn, error) {
	if host == c.coordinator {
		if err := c.tunnel.do(ctx); err != nil {
			return nil, err
		}
	}
	conn, err := c.Dial(ctx, network, host)
	if err == nil {
		c.conns.Store(conn, nil)
	}
	return conn, err
}

func (c *sharingCluster) opts(more ...kgo.Opt) []kgo.Opt {
	authenticate := func(ctx context.Context) (plain.Auth, error) { return sharedAuth, c.token.do(ctx) }
	return append([]kgo.Opt{kgo.Dialer(c.dial), kgo.SASL(plain.Plain(authenticate))}, more...)
}

func (c *sharingCluster) memberOpts(more ...kgo.Opt) []kgo.Opt {
	return append(c.opts(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), kgo.HeartbeatInterval(200*time.Millisecond)), more...)
}

// disconnect makes the clients dial and authenticate again.
func (c *sharingCluster) disconnect() {
	for conn := range c.conns.Range {
		_ = conn.(net.Conn).Close()
	}
}

// hangSync starts syncs until one hangs in a. Each Refresh begins at another broker. Its caller then cancels.
func (c *sharingCluster) hangSync(cl *client.Client, a *sharedAttempt) {
	c.T.Helper()
	ctx, cancel := context.WithCancel(c.T.Context())
	defer cancel()
	synctest.Wait()
	a.hangNext.Store(true)
	for try := 0; !a.hasHung.Load(); try++ {
		require.Less(c.T, try, len(c.ListenAddrs()))
		go func() { _ = cl.Refresh(ctx) }()
		synctest.Wait()
	}
}

func (c *sharingCluster) assertConsumes(member *kgo.Client) {
	c.T.Helper()
	time.Sleep(minute)
	ctx, cancel := context.WithTimeout(c.T.Context(), minute)
	defer cancel()
	require.NoError(c.T, c.PlainClient(c.opts()...).ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr())
	for member.PollFetches(ctx).NumRecords() == 0 {
		require.NoError(c.T, ctx.Err(), "the consumer has stopped")
	}
}

// This is the oracle for the tests below: the same faults, without kcfg.
func TestKgoKeepsAMemberWhoseOwnAttemptTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSharingCluster(t)
		member := c.PlainClient(c.memberOpts()...)
		c.assertConsumes(member)
		for _, attempt := range []*sharedAttempt{&c.token, &c.tunnel} {
			attempt.hangNext.Store(true)
			c.disconnect()
			time.Sleep(time.Second)
			attempt.assertTimesOut(t)
			c.assertConsumes(member)
		}
	})
}

func TestASyncThatGivesUpASharedTokenRequestStopsNoConsumer(t *testing.T) {
	for name, newMember := range map[string]func(*sharingCluster) *kgo.Client{
		"New": func(c *sharingCluster) *kgo.Client { return c.Client(c.memberOpts()).Client },
		"Reporter": func(c *sharingCluster) *kgo.Client {
			return c.PlainClient(c.memberOpts(kgo.WithHooks(client.NewReporter()))...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newSharingCluster(t)
				member := newMember(c)
				c.assertConsumes(member)
				c.hangSync(client.From(member), &c.token)
				c.disconnect()
				time.Sleep(time.Second) // the sync has not asked a second broker yet
				require.Positive(t, c.token.joined.Load())
				c.token.assertTimesOut(t)
				assert.Equal(t, 20*time.Second, c.token.duration)
				c.assertConsumes(member)
				assert.NoError(t, client.From(member).Refresh(t.Context()))
			})
		})
	}
}

// After context.Canceled, kgo 1.22.4 fails the commit but retries a record. After a timeout, it must retry both.
func TestASyncThatGivesUpASharedTokenRequestFailsNoRecord(t *testing.T) {
	for _, transactional := range []bool{false, true} {
		t.Run(fmt.Sprint("transactional=", transactional), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newSharingCluster(t)
				opts := c.opts()
				if transactional {
					opts = append(opts, kgo.TransactionalID("tx"))
				}
				cl := c.Client(opts)
				require.NoError(t, cl.WaitForOverrides(t.Context()))
				produce := func() error { return cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr() }
				if transactional {
					require.NoError(t, cl.BeginTransaction())
					require.NoError(t, produce())
				}
				c.hangSync(cl, &c.token)
				c.disconnect()
				start := time.Now()
				if transactional {
					require.NoError(t, cl.EndTransaction(t.Context(), kgo.TryCommit))
				} else {
					require.NoError(t, produce())
				}
				assert.GreaterOrEqual(t, time.Since(start), 20*time.Second, "the producer has waited for the sync's request")
			})
		})
	}
}

// The sync gives up its dial as soon as another broker has answered.
func TestASyncThatGivesUpASharedDialStopsNoConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSharingCluster(t)
		c.moveTopicsFromCoordinator()
		member := c.Client(c.memberOpts())
		c.assertConsumes(member.Client)
		c.hangSync(member, &c.tunnel)
		c.disconnect()
		c.tunnel.assertTimesOut(t)
		assert.Positive(t, c.tunnel.joined.Load())
		assert.Equal(t, 2*time.Second, c.tunnel.duration)
		c.assertConsumes(member.Client)
	})
}

// moveTopicsFromCoordinator leaves only discovery and the group's requests to the tunnel.
func (c *sharingCluster) moveTopicsFromCoordinator() {
	c.T.Helper()
	other := (c.CoordinatorFor("g") + 1) % 3
	for _, topic := range []string{"orders", "_kcfg_clients", "_kcfg_dynamic_configs"} {
		for _, p := range c.PartitionInfos(topic) {
			require.NoError(c.T, c.MoveTopicPartition(topic, p.Partition, other))
		}
	}
}

// WaitForOverrides dials through the application's client, and gives up its first seed when the second has answered.
func TestAWaitThatGivesUpASharedDialStopsNoConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSharingCluster(t)
		c.moveTopicsFromCoordinator()
		member := c.PlainClient(c.memberOpts()...)
		c.assertConsumes(member)

		var log failureLog
		seeds := kgo.SeedBrokers(c.coordinator, c.ListenAddrs()[c.LeaderFor("orders", 0)])
		producer := c.Client(c.opts(seeds, kgo.WithLogger(&log)))
		synctest.Wait()
		c.tunnel.hangNext.Store(true)
		time.AfterFunc(time.Millisecond, c.disconnect)
		require.NoError(t, producer.WaitForOverrides(t.Context()))
		c.tunnel.assertTimesOut(t)
		assert.Positive(t, c.tunnel.joined.Load())
		assert.Equal(t, 2*time.Second, c.tunnel.duration)
		c.assertConsumes(member)
		assert.Nil(t, log.last.Load())
	})
}

// failureLog keeps the last warning, error or failed dial. kcfg logs its own failed dials at debug level.
type failureLog struct{ last atomic.Value }

func (*failureLog) Level() kgo.LogLevel { return kgo.LogLevelDebug }

func (l *failureLog) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	if level <= kgo.LogLevelWarn || strings.Contains(msg, "unable to open connection") {
		l.last.Store(fmt.Sprint(msg, keyvals))
	}
}

// Another client may share the attempt, so Close ends it with a timeout too.
func TestCloseEndsAHangingAttemptAtOnceAndWithoutAFailure(t *testing.T) {
	for name, hang := range map[string]func(*sharingCluster, *client.Client) *sharedAttempt{
		"token request": func(c *sharingCluster, cl *client.Client) *sharedAttempt {
			c.hangSync(cl, &c.token)
			return &c.token
		},
		"dial": func(c *sharingCluster, cl *client.Client) *sharedAttempt {
			c.hangSync(cl, &c.tunnel)
			return &c.tunnel
		},
		"dial of WaitForOverrides": func(c *sharingCluster, cl *client.Client) *sharedAttempt {
			c.tunnel.hangNext.Store(true)
			go func() { _ = cl.WaitForOverrides(c.T.Context()) }()
			return &c.tunnel
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newSharingCluster(t)
				var log failureLog
				cl := c.Client(c.opts(kgo.SeedBrokers(c.coordinator), kgo.WithLogger(&log)))
				attempt := hang(c, cl)
				synctest.Wait()
				start := time.Now()
				cl.Close()
				attempt.assertTimesOut(t)
				synctest.Wait()
				assert.Zero(t, time.Since(start))
				assert.Nil(t, log.last.Load())
				assert.NoError(t, cl.Status().Err)
			})
		})
	}
}

func TestCloseEndsTheTokenRequestForAddedHeartbeatsWithATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSharingCluster(t)
		member := c.Client(c.memberOpts(kgo.HeartbeatInterval(3 * time.Second)))
		c.assertConsumes(member.Client)
		c.Alter(setAlteration(dynconfig.User(sharedAuth.User), "heartbeat.interval.ms", "2500"))
		// Sync just after one of kgo's heartbeats, so that the sync ends before the first added heartbeat is due.
		heartbeat := make(chan struct{})
		c.ControlKey(kmsg.Heartbeat.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			c.DropControl()
			close(heartbeat)
			return nil, nil, false
		})
		<-heartbeat
		require.NoError(t, member.Refresh(t.Context()))
		time.Sleep(time.Second)
		c.token.hangNext.Store(true)
		time.Sleep(22 * time.Second)
		member.Close()
		c.token.assertTimesOut(t)
		assert.Greater(t, c.token.duration, 20*time.Second, "no sync lasts that long")
		assert.Less(t, c.token.duration, attemptTimeout)
	})
}

func TestTheApplicationsOwnCancellationStillReachesItsDialer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSharingCluster(t)
		cl := c.Client(c.opts(kgo.SeedBrokers(c.coordinator)))
		c.tunnel.hangNext.Store(true)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		require.ErrorIs(t, cl.Ping(ctx), context.Canceled)
		<-c.tunnel.ended
		assert.ErrorIs(t, c.tunnel.err, context.Canceled)
	})
}
