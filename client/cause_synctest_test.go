//go:build synctests

package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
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
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

// These tests show that one cause has one error, wherever that error appears.

// failedCalls records the calls of the Failed hook.
type failedCalls struct {
	mu   sync.Mutex
	errs []error
}

func (l *failedCalls) option() client.Option {
	return client.WithHooks(client.Hooks{Failed: func(_ context.Context, err error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.errs = append(l.errs, err)
	}})
}

func (l *failedCalls) all() []error {
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.errs
}

// syncErrors runs a sync that must fail, and returns its error from each place that shows it.
func syncErrors(t *testing.T, cl *client.Client, failures *failedCalls) map[string]error {
	t.Helper()
	errs := map[string]error{"Refresh": cl.Refresh(t.Context())}
	status, calls := cl.Status(), failures.all()
	require.NotEmpty(t, calls)
	errs["Err"], errs["Failed"] = status.Err, calls[len(calls)-1]
	if status.PollErr != nil {
		errs["PollErr"] = status.PollErr
	}
	return errs
}

func waitForOverrides(t *testing.T, cl *client.Client, limit time.Duration) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	return cl.WaitForOverrides(ctx)
}

// missingACL returns the ACL that an error names, or an empty string if the error is not the denial of a topic.
func missingACL(err error) string {
	if denied, ok := errors.AsType[*cfgerrors.AuthorizationError](err); ok && errors.Is(err, kerr.TopicAuthorizationFailed) {
		return denied.Operation + " on " + denied.Resource
	}
	return ""
}

func TestAMissingACLIsAnAuthorizationErrorEverywhere(t *testing.T) {
	const read, write = "Read on topic " + overridesTopic, "Write on topic " + reportsTopic
	for name, tt := range map[string]struct {
		setup        *admin.Setup
		granted      []string
		opts         []client.Option
		wantACL      string
		wantNotSetUp bool
		wantPollErr  bool
	}{
		"no ACL":                     {new(admin.Setup), nil, nil, write, true, true},
		"no ACL, only polls":         {new(admin.Setup), nil, []client.Option{client.DisableConfigsPush()}, read, true, true},
		"only Read":                  {new(admin.Setup), []string{overridesTopic}, nil, write, true, false},
		"only Write":                 {new(admin.Setup), []string{reportsTopic}, nil, read, false, true},
		"only Read, reports only":    {&admin.Setup{ReportsOnly: true}, []string{overridesTopic}, nil, write, true, true},
		"only Write, no setup":       {nil, []string{reportsTopic}, nil, read, true, true},
		"a reporter's ACL, no setup": {nil, []string{reportsTopic}, []client.Option{client.AcceptOverrides()}, "", true, false},
		"both ACLs, no setup":        {nil, []string{reportsTopic, overridesTopic}, nil, "", true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			captureSlog(t)
			c := newSecuredCluster(t)
			if tt.setup != nil {
				c.Setup(*tt.setup)
			}
			for _, topic := range tt.granted {
				c.setACL(topic, true)
			}
			var failures failedCalls
			cl := c.Client(c.appOpts(), append(tt.opts, failures.option())...)
			errs := syncErrors(t, cl, &failures)
			require.Equal(t, tt.wantPollErr, errs["PollErr"] != nil, name)
			if tt.wantPollErr {
				errs["WaitForOverrides"] = waitForOverrides(t, cl, time.Second)
			}
			for place, err := range errs {
				_, isNotSetUp := errors.AsType[*cfgerrors.NotSetUpError](err)
				assert.Equal(t, tt.wantACL, missingACL(err), "%s: %s", name, place)
				assert.Equal(t, tt.wantNotSetUp, isNotSetUp, "%s: %s", name, place)
				assert.False(t, cfgerrors.Retriable(err), "%s: %s", name, place)
				assert.Equal(t, 1, strings.Count(err.Error(), "kcfg: "), err)
			}

			c.Setup(admin.Setup{})
			c.setACL(reportsTopic, true)
			c.setACL(overridesTopic, true)
			require.NoError(t, cl.Refresh(t.Context()), name)
		})
	}
}

func TestARevokedReadIsADenialAndItsReportSaysThatItWasRevoked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		captureSlog(t)
		c := newGrantedCluster(t)
		var failures failedCalls
		cl := c.Client(c.appOpts(), failures.option())
		require.NoError(t, cl.Refresh(t.Context()))
		c.setACL(overridesTopic, false)
		for place, err := range syncErrors(t, cl, &failures) {
			assert.Equal(t, "Read on topic "+overridesTopic, missingACL(err), place)
			assert.ErrorAs(t, err, new(*cfgerrors.NotSetUpError), place)
		}
		assert.Contains(t, c.Reports("app")[0].PollProblem, "is not set up: access was revoked")
	})
}

func TestTheDenialOfABrokerThatIsStartingNamesNoACL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		warnings := countWarnings(t, cannotPoll)
		c := testcluster.New(t, kfake.NumBrokers(1)).Setup(admin.Setup{})
		var failures failedCalls
		cl := c.Client(nil, failures.option())
		require.NoError(t, cl.Refresh(t.Context()))
		var isStarting atomic.Bool
		c.ControlKey(kmsg.Metadata.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			resp := r.ResponseKind().(*kmsg.MetadataResponse) // lists no brokers
			resp.ClusterID = new("kfake")
			for _, asked := range r.(*kmsg.MetadataRequest).Topics {
				resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: asked.Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code})
			}
			return resp, nil, isStarting.Load()
		})

		isStarting.Store(true)
		for place, err := range syncErrors(t, cl, &failures) {
			assert.Empty(t, missingACL(err), place)
		}
		assert.Zero(t, warnings())
		isStarting.Store(false)
		require.NoError(t, cl.Refresh(t.Context()))
	})
}

func TestAnOperatorWhoCannotSeeTheTopicsGetsNoAuthorizationError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newSecuredCluster(t)
		_, err := adminOf(t, c.PlainClient(c.appOpts()...)).Reports(t.Context())
		require.ErrorAs(t, err, new(*cfgerrors.NotSetUpError))
		assert.NotErrorAs(t, err, new(*cfgerrors.AuthorizationError))
	})
}

// newGrantedCluster starts a cluster that is set up, and on which "app" has both ACLs.
func newGrantedCluster(t *testing.T) *securedCluster {
	t.Helper()
	c := newSecuredCluster(t)
	c.Setup(admin.Setup{})
	c.setACL(reportsTopic, true)
	c.setACL(overridesTopic, true)
	return c
}

func TestARefusedLoginIsAnAuthorizationErrorEverywhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGrantedCluster(t)
		c.wrongPassword.Store(true)
		c.downBrokers.Store(c.ListenAddrs()[2], true) // Ping tries this seed last
		var failures failedCalls
		cl := c.Client(c.appOpts(), failures.option())
		require.Error(t, cl.Ping(t.Context()))
		time.Sleep(time.Second)
		require.Len(t, failures.all(), 1)
		beforeSync := map[string]error{"early Failed": failures.all()[0], "early Err": cl.Status().Err, "early PollErr": cl.Status().PollErr}

		c.downBrokers.Clear()
		afterSync := syncErrors(t, cl, &failures)
		afterSync["WaitForOverrides"] = waitForOverrides(t, cl, time.Second)
		for _, errs := range []map[string]error{beforeSync, afterSync} {
			for place, err := range errs {
				denied, ok := errors.AsType[*cfgerrors.AuthorizationError](err)
				require.True(t, ok, "%s: %v", place, err)
				assert.Empty(t, denied.Operation, place)
				assert.ErrorIs(t, err, kerr.SaslAuthenticationFailed, place)
				assert.False(t, cfgerrors.Retriable(err), place)
				assert.Equal(t, 1, strings.Count(err.Error(), "kcfg: "), err)
			}
		}

		c.wrongPassword.Store(false)
		require.NoError(t, cl.Refresh(t.Context()))
	})
}

func TestARefusedLoginWarnsOnlyAfterAnInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		warnings := countWarnings(t, cannotPoll)
		c := newGrantedCluster(t)
		cl := c.Client(c.appOpts())
		require.NoError(t, cl.Refresh(t.Context()))
		c.wrongPassword.Store(true)
		require.Error(t, cl.Refresh(t.Context()))
		time.Sleep(4 * minute)
		assert.Zero(t, warnings())
		time.Sleep(8 * minute)
		assert.Equal(t, 1, warnings())
	})
}

func TestFailedIsCalledOncePerIntervalWhileKgoCannotConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		c.Unreachable.Store(true)
		var failures failedCalls
		cl := c.Client([]kgo.Opt{kgo.MetadataMaxAge(time.Hour), kgo.DisableClientMetrics()}, failures.option())
		require.Error(t, cl.Ping(t.Context()))
		require.Error(t, cl.Status().Err)
		assert.Empty(t, failures.all(), "a consumer can fail like this before New has returned")
		dials := c.Conns.Load()
		time.Sleep(time.Second)
		require.Len(t, failures.all(), 1)
		assert.EqualError(t, failures.all()[0], cl.Status().Err.Error())
		assert.ErrorIs(t, failures.all()[0], syscall.ECONNREFUSED)
		assert.True(t, cfgerrors.Retriable(failures.all()[0]))

		time.Sleep(20 * minute)
		assert.Len(t, failures.all(), 1, "kgo has not tried again")
		assert.Equal(t, dials, c.Conns.Load())

		for range 11 {
			require.Error(t, cl.Ping(t.Context()))
			time.Sleep(time.Minute + time.Second)
		}
		assert.Len(t, failures.all(), 4, "at minutes 0, 5 and 10")

		c.Unreachable.Store(false)
		require.NoError(t, cl.Ping(t.Context()))
		time.Sleep(20 * minute)
		assert.NoError(t, cl.Status().Err)
		assert.Len(t, failures.all(), 4)
	})
}

func TestACallOfFailedBeforeTheFirstSyncFollowsASlowHook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t)
		c.Unreachable.Store(true)
		var calls atomic.Int64
		release := make(chan struct{})
		cl := c.Client([]kgo.Opt{kgo.MetadataMaxAge(time.Hour)}, client.WithHooks(client.Hooks{Failed: func(context.Context, error) {
			calls.Add(1)
			<-release
		}}))
		for range 2 {
			require.Error(t, cl.Ping(t.Context()))
			time.Sleep(6 * minute)
		}
		assert.EqualValues(t, 1, calls.Load())
		close(release)
		synctest.Wait()
		assert.EqualValues(t, 2, calls.Load())
	})
}

func TestOneDeadSeedIsNoFailureHoweverOftenItIsTried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		var deadDials atomic.Int64
		release := make(chan struct{})
		dialer := kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if host == "dead:1" {
				deadDials.Add(1)
			} else {
				<-release
			}
			return c.Dial(ctx, network, host)
		})
		var failures failedCalls
		cl := c.Client([]kgo.Opt{kgo.SeedBrokers("dead:1", c.ListenAddrs()[0], c.ListenAddrs()[1]), dialer}, failures.option())
		var pings sync.WaitGroup
		for range 4 {
			pings.Go(func() { assert.NoError(t, cl.Ping(t.Context())) })
		}
		time.Sleep(time.Second)
		assert.GreaterOrEqual(t, deadDials.Load(), int64(3))
		assert.NoError(t, errors.Join(cl.Status().PollErr, cl.Status().Err))
		close(release)
		pings.Wait()
		assert.Empty(t, failures.all())
	})
}

// silentBroker returns a dialer that connects after a delay, to a broker that never answers.
func silentBroker(delay time.Duration) kgo.Opt {
	return kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		conn, broker := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, broker) }()
		return conn, nil
	})
}

func TestASilentBrokerIsRetriableUnlessTheCallerHasGivenUp(t *testing.T) {
	for _, dialDelay := range []time.Duration{0, 3 * time.Second} { // decides whether kgo's deadline or the sync's ends first
		synctest.Test(t, func(t *testing.T) {
			captureSlog(t)
			var failures failedCalls
			c := testcluster.New(t, kfake.NumBrokers(1))
			cl := c.Client([]kgo.Opt{silentBroker(dialDelay)}, client.Principal("ANONYMOUS"), failures.option())
			require.Error(t, cl.Ping(t.Context()))
			earlyErr := cl.Status().Err
			errs := syncErrors(t, cl, &failures)
			errs["early Err"] = earlyErr
			for place, err := range errs {
				assert.ErrorIs(t, err, context.DeadlineExceeded, place)
				assert.True(t, cfgerrors.Retriable(err), "%s: %v", place, err)
			}

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			for _, err := range []error{cl.Refresh(ctx), waitForOverrides(t, cl, time.Minute)} {
				assert.ErrorIs(t, err, context.DeadlineExceeded)
				assert.False(t, cfgerrors.Retriable(err), err)
			}
		})
	}
}

func TestWaitForOverridesNamesTheFailedConnectionBeforeASyncHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := testcluster.New(t).Client([]kgo.Opt{silentBroker(0)}, client.Principal("ANONYMOUS"))
		require.Error(t, cl.Ping(t.Context()))
		assert.ErrorContains(t, waitForOverrides(t, cl, time.Second), "has not reached the cluster")
	})
}

func TestAnUnknownUserWarnsAtOnceAndThenHourly(t *testing.T) {
	for principal, want := range map[string]int{"": 1, "ANONYMOUS": 0} {
		synctest.Test(t, func(t *testing.T) {
			warnings := countWarnings(t, cannotPoll)
			c := testcluster.New(t).Setup(admin.Setup{})
			var opts []client.Option
			if principal != "" {
				opts = append(opts, client.Principal(principal))
			}
			wrapsConn := mutedDialer(c.Dial, new(atomic.Bool))
			produceOrder(t, c.Client(append(leaderAckProducer(), wrapsConn), opts...))
			assert.Equal(t, want, warnings())
			time.Sleep(59 * minute)
			assert.Zero(t, warnings())
			time.Sleep(10 * minute)
			assert.Equal(t, want, warnings())
		})
	}
}

func TestAPluginThatHasLoggedItsUnknownUserWarnsAgainOnlyAfterAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logged := captureSlog(t)
		c := testcluster.New(t).Setup(admin.Setup{})
		acceptEveryLogin(c)
		p, err := client.NewPlugin(c.Opts(kgo.SASL(oauth.Auth{Token: "t"}.AsMechanism())))
		require.NoError(t, err)
		require.ErrorIs(t, client.From(newKgoClient(t, p.Opts())).Refresh(t.Context()), cfgerrors.ErrNoUser)
		for _, want := range []int{1, 2} {
			time.Sleep(40 * minute)
			synctest.Wait()
			assert.Equal(t, want, strings.Count(logged.String(), "client.Principal"), logged)
		}
	})
}

// acceptEveryLogin lets clients authenticate with a mechanism that kfake lacks.
func acceptEveryLogin(c *testcluster.Cluster) {
	for _, key := range []kmsg.Key{kmsg.SASLHandshake, kmsg.SASLAuthenticate} {
		c.ControlKey(key.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			return r.ResponseKind(), nil, true
		})
	}
}
