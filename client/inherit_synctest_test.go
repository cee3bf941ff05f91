//go:build synctests

package client_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// firstClients are the ways to create a client whose Opts another client can inherit from.
var firstClients = map[string]func(*testing.T, []kgo.Opt, ...client.Option) *kgo.Client{
	"New": func(t *testing.T, kopts []kgo.Opt, opts ...client.Option) *kgo.Client {
		t.Helper()
		return newFrom(t, kopts, opts...).Client
	},
	"Plugin": func(t *testing.T, kopts []kgo.Opt, opts ...client.Option) *kgo.Client {
		t.Helper()
		p, err := client.NewPlugin(nil, append(opts, client.WithLogger(new(infoLog)))...)
		require.NoError(t, err)
		return newKgoClient(t, kopts, []kgo.Opt{kgo.WithHooks(p)})
	},
}

func newFrom(t *testing.T, kopts []kgo.Opt, opts ...client.Option) *client.Client {
	t.Helper()
	cl, err := client.New(kopts, opts...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func TestAClientInheritsRestrictionsUnlessItSetsItsOwn(t *testing.T) {
	for name, newFirst := range firstClients {
		synctest.Test(t, func(t *testing.T) {
			c := testcluster.New(t)
			var err error
			c.Admin, err = admin.New(c.PlainClient(), admin.TopicsPrefix("team."))
			require.NoError(t, err)
			c.Setup(admin.Setup{})
			reportOf := func(cl *client.Client) *admin.ClientReport {
				require.NoError(t, cl.Refresh(t.Context()), name)
				reports := c.Reports("kgo")
				if i := slices.IndexFunc(reports, func(r admin.ClientReport) bool { return r.Instance == cl.Status().Instance }); i >= 0 {
					return &reports[i]
				}
				return nil
			}
			var hookCalls atomic.Int32
			first := newFirst(t, c.Opts(), client.TopicsPrefix("team."), client.Principal("alice"), client.MinAcks(client.NoAck),
				client.AcceptOverrides("acks", "session.timeout.ms"), client.SessionTimeoutBounds(time.Second, minute),
				client.WithHooks(client.Hooks{Reported: func(context.Context, *pushconfig.Report) { hookCalls.Add(1) }}))
			first.Close()

			second := newFrom(t, first.Opts())
			for _, cl := range []*client.Client{second, newFrom(t, second.Opts())} {
				r := reportOf(cl)
				assert.Equal(t, []any{"alice", "0", int64(60_000), []string{"acks", "session.timeout.ms"}},
					[]any{r.User, r.Limits.MinAcks, r.Limits.MaxSessionTimeoutMillis, r.Accepts}, name)
			}
			own := newFrom(t, first.Opts(), client.Principal("bob"), client.MinAcks(client.AllISRAcks), client.AcceptOverrides("acks"),
				client.SessionTimeoutBounds(time.Second, time.Hour))
			for _, cl := range []*client.Client{own, newFrom(t, own.Opts())} {
				r := reportOf(cl)
				assert.Equal(t, []any{"bob", "all", int64(3_600_000), []string{"acks"}},
					[]any{r.User, r.Limits.MinAcks, r.Limits.MaxSessionTimeoutMillis, r.Accepts}, name)
			}
			require.ErrorAs(t, newFrom(t, first.Opts(), client.TopicsPrefix("")).Refresh(t.Context()), new(*cfgerrors.NotSetUpError))
			assert.Zero(t, hookCalls.Load())

			quiet := newFirst(t, c.Opts(), client.TopicsPrefix("team."), client.DisableConfigsPush())
			assert.Nil(t, reportOf(newFrom(t, quiet.Opts())), name)
		})
	}
}

func TestAClientInheritsPrincipalOnlyWithTheSameSASLAndTLS(t *testing.T) {
	for name, newFirst := range firstClients {
		for _, login := range []kgo.Opt{withOAuth, withCertificate} {
			opts := slices.Clip(newFirst(t, []kgo.Opt{login}, client.Principal("alice")).Opts()) // no client connects
			newFrom(t, append(opts, kgo.ClientID("other")))
			for _, change := range []kgo.Opt{withOAuth, kgo.DialTLSConfig(certificateConfig())} {
				_, err := client.New(append(opts, change))
				require.ErrorIs(t, err, cfgerrors.ErrNoUser, name)
			}
		}
	}
}

func TestAClientWithAnotherDialerAndNoSASLDoesNotInheritPrincipal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		second := newFrom(t, append(c.Client(nil, client.Principal("alice")).Opts(), kgo.Dialer(c.Net.DialContext)))
		require.NoError(t, second.Refresh(t.Context()))
		assert.Equal(t, "ANONYMOUS", second.Status().User)
	})
}

func TestEveryCopyOfAClientInheritsWithoutAWarning(t *testing.T) {
	logged := captureSlog(t)
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t).Setup(admin.Setup{})
		p, err := client.NewPlugin(nil, client.Principal("alice"), client.DisableConfigsPush())
		require.NoError(t, err)
		first := newKgoClient(t, c.Opts(), []kgo.Opt{kgo.WithHooks(p)})
		second, err := client.NewPlugin(first.Opts())
		require.NoError(t, err)
		for _, opts := range [][]kgo.Opt{second.Opts(), newFrom(t, first.Opts()).Opts()} {
			cl := client.From(newKgoClient(t, opts))
			require.NoError(t, cl.Refresh(t.Context()))
			assert.Equal(t, "alice", cl.Status().User)
		}
		assert.Empty(t, c.Reports("kgo"))
	})
	assert.Empty(t, logged.String())
}

func TestAnInheritedMinAcksAllowsWeakerConfiguredAcks(t *testing.T) {
	first := newFrom(t, nil, client.MinAcks(client.AllISRAcks))
	newFrom(t, slices.Concat(first.Opts(), leaderAckProducer()))
}

func TestAClientInheritsItsTransport(t *testing.T) {
	first := newFrom(t, []kgo.Opt{withOAuth}, client.Transport(client.TransportRPC))
	newFrom(t, first.Opts()) // over the topics, it would need a Principal
}
