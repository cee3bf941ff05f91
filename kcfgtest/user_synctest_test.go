//go:build synctests

package kcfgtest_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/kcfgtest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const password = "find,me=4711"

func mechanisms(user, pass string) []sasl.Mechanism {
	return []sasl.Mechanism{
		plain.Auth{User: user, Pass: pass}.AsMechanism(),
		scram.Auth{User: user, Pass: pass}.AsSha256Mechanism(),
		scram.Auth{User: user, Pass: pass}.AsSha512Mechanism(),
	}
}

// testKit is what a Cluster and a Broker have in common.
type testKit interface {
	AddUser(name, password string)
	Opts(more ...kgo.Opt) []kgo.Opt
	Override(cl *kgo.Client, key, value string) pushconfig.Override
}

// withEachKit runs a subtest on a Cluster and on a Broker, which panic instead of failing the test.
func withEachKit(t *testing.T, name string, test func(*testing.T, testKit)) {
	t.Helper()
	runInBubble(t, name+" on a Cluster", func(t *testing.T) { test(t, newPanickingCluster(t)) })
	runInBubble(t, name+" on a Broker", func(t *testing.T) {
		fake := new(exampleT)
		t.Cleanup(fake.finish)
		test(t, kcfgtest.NewBroker(fake))
	})
}

// productionOpts returns options for another cluster, with a client certificate, followed by those of the kit.
func productionOpts(kit testKit, m ...sasl.Mechanism) []kgo.Opt {
	secured := []kgo.Opt{kgo.SeedBrokers("kafka.test:9093"), kgo.DialTLSConfig(&tls.Config{Certificates: make([]tls.Certificate, 1)}), kgo.SASL(m...)}
	return append(secured, kit.Opts()...)
}

func TestOverrideReachesAClientWithProductionOptions(t *testing.T) {
	byName := map[string][]sasl.Mechanism{
		"no SASL":                        nil,
		"PLAIN with an authorization ID": {plain.Auth{Zid: "orders,eu", User: "orders,eu", Pass: password}.AsMechanism()},
	}
	for _, m := range mechanisms("orders,eu", password) {
		byName[m.Name()] = []sasl.Mechanism{m}
	}
	for name, m := range byName {
		for principal, opt := range map[string]client.Option{"no principal": client.PushKeys(), "another principal": client.Principal("User:billing")} {
			withEachKit(t, name+" and "+principal, func(t *testing.T, kit testKit) {
				kit.AddUser("orders,eu", password)
				cl := newClient(t, productionOpts(kit, m...), newPlugin(t, opt))
				assert.Equal(t, pushconfig.Pending, kit.Override(cl, "acks", "1").State)
				require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
				assert.Equal(t, "1", client.From(cl).Status().Effective["acks"])
				assert.Zero(t, kit.Override(cl, "acks", ""))
			})
		}
	}
}

func TestAClientWithOAuthOrIAMFallsBackToPlain(t *testing.T) {
	for _, m := range []sasl.Mechanism{
		oauth.Auth{Token: "token"}.AsMechanism(),
		aws.Auth{AccessKey: "access", SecretKey: "secret"}.AsManagedStreamingIAMMechanism(),
	} {
		for principal, opt := range map[string]client.Option{
			"no principal": client.PushKeys(),
			"a principal":  client.Principal("User:billing"),
		} {
			withEachKit(t, m.Name()+" and "+principal, func(t *testing.T, kit testKit) {
				kit.AddUser("orders", password)
				fallback := kgo.SASL(plain.Auth{User: "orders", Pass: password}.AsMechanism())
				cl := newClient(t, append([]kgo.Opt{kgo.SASL(m)}, kit.Opts(fallback)...), newPlugin(t, opt))
				kit.Override(cl, "acks", "1")
				require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
				assert.Equal(t, "1", client.From(cl).Status().Effective["acks"])
			})
		}
	}
}

func TestOverrideFindsTheUserAfterAFailedFirstSync(t *testing.T) {
	withEachKit(t, "one failed dial", func(t *testing.T, kit testKit) {
		dial := newClient(t, kit.Opts()).OptValue(kgo.Dialer).(func(context.Context, string, string) (net.Conn, error))
		var hasFailed atomic.Bool
		cl := newClient(t, kit.Opts(kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			if !hasFailed.Swap(true) {
				return nil, errNoRoute
			}
			return dial(ctx, network, host)
		})), newPlugin(t, client.Principal("User:billing")))
		assert.Equal(t, "1", kit.Override(cl, "acks", "1").Value)
	})
}

func TestReportsAndPushesNameTheAuthenticatedUser(t *testing.T) {
	for _, m := range mechanisms("orders", password) {
		runInBubble(t, m.Name(), func(t *testing.T) {
			c, b := kcfgtest.New(t), kcfgtest.NewBroker(t)
			c.AddUser("orders", password)
			assert.Equal(t, "orders", c.Report(newClient(t, productionOpts(c, m), newPlugin(t))).User)
			assert.Equal(t, "ANONYMOUS", c.Report(newClient(t, c.Opts(), newPlugin(t))).User)

			b.AddUser("orders", password)
			cl := newClient(t, productionOpts(b, m), newPlugin(t, client.Principal("User:billing")))
			require.NoError(t, client.From(cl).Refresh(t.Context()))
			require.Len(t, b.Pushes(), 1)
			assert.Equal(t, "orders", b.Pushes()[0].Context.Principal)
		})
	}
}

func TestOptsReplacesADialerThatSetsUpTLS(t *testing.T) {
	withEachKit(t, "tls.Dialer", func(t *testing.T, kit testKit) {
		cl := newClient(t, append([]kgo.Opt{kgo.Dialer(new(tls.Dialer).DialContext)}, kit.Opts()...), newPlugin(t))
		assert.Equal(t, "1", kit.Override(cl, "acks", "1").Value)
	})
}

func TestAddUserReplacesOnlyThatUsersPassword(t *testing.T) {
	withEachKit(t, "there and back", func(t *testing.T, kit testKit) {
		assertAuthenticates := func(user, pass string, want bool) {
			for _, m := range mechanisms(user, pass) {
				err := newClient(t, productionOpts(kit, m)).Ping(t.Context())
				assert.Equal(t, want, err == nil, "%s as %s with the password %s: %v", m.Name(), user, pass, err)
			}
		}
		kit.AddUser("billing", "other")
		for _, current := range []string{"old", "new", "old"} {
			kit.AddUser("orders", current)
			for _, pass := range []string{"old", "new", "other"} {
				assertAuthenticates("orders", pass, pass == current)
			}
			assertAuthenticates("billing", "other", true)
		}
	})
}

func TestAFailedAuthenticationNamesAddUserAndNoPassword(t *testing.T) {
	failing := append(mechanisms("orders", "wrong-4711"), mechanisms("unknown", password)...)
	failing = append(failing, oauth.Auth{Token: "token-4711"}.AsMechanism(), plain.Auth{Zid: "billing", User: "orders", Pass: password}.AsMechanism())
	for i, m := range failing {
		withEachKit(t, fmt.Sprint(i, " ", m.Name()), func(t *testing.T, kit testKit) {
			kit.AddUser("orders", password)
			cl := newClient(t, productionOpts(kit, m), newPlugin(t))
			failure := failureOf(func() { kit.Override(cl, "acks", "1") })
			assert.Regexp(t, "AddUser.*PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512", failure)
			assert.NotContains(t, failure, "4711")
		})
	}
}

func TestAddUserFailsTheTestForAnEmptyNameOrPassword(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newPanickingCluster(t)
		assert.Contains(t, failureOf(func() { c.AddUser("", password) }), "AddUser")
		assert.Contains(t, failureOf(func() { c.AddUser("orders", "") }), "AddUser")
	})
}

func TestReportSyncsAlthoughFailedRefreshesHaveReachedTheirLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kcfgtest.New(t)
		cl := newClient(t, productionOpts(c, plain.Auth{User: "orders", Pass: password}.AsMechanism()), newPlugin(t))
		for range 10 {
			require.Error(t, client.From(cl).Refresh(t.Context()))
		}
		c.AddUser("orders", password)
		assert.Equal(t, "orders", c.Report(cl).User)
	})
}
