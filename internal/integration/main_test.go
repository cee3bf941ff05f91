package integration_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	patience   = 3 * time.Minute // bounds every wait: a test that needs all of it has failed
	partitions = 5               // of the application's topic
)

// kafka is the cluster of all tests, nil if the environment asks for none.
var kafka *kafkatest.Cluster

func TestMain(m *testing.M) { goleak.VerifyTestMain(suite{m}) }

// suite runs the tests between the start and the end of the cluster.
type suite struct{ m *testing.M }

func (s suite) Run() int {
	version, asked := kafkatest.RequestedVersion()
	if !asked {
		return s.m.Run()
	}
	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Minute) // with the download
	defer cancel()
	code := 1
	var err error
	if kafka, err = kafkatest.Start(ctx, kafkatest.Options{Version: version}); err == nil {
		code = s.m.Run()
		err = kafka.Close()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// cluster is Kafka with the topics of one test.
type cluster struct {
	*kafkatest.Cluster
	t     *testing.T
	admin *admin.Client
	kafka *kadm.Client

	prefix                     string // of the topics
	reports, overrides, orders string // their names; orders is the application's
}

// setUp makes the topics of a test. It skips the test if the environment asks for no Kafka.
func setUp(t *testing.T, prefix string, s admin.Setup) *cluster {
	t.Helper()
	if kafka == nil {
		t.Skip("needs Kafka: set REQUIRE_KAFKA=1, or KCFG_KAFKA to a version")
	}
	c := &cluster{
		Cluster: kafka, t: t, prefix: prefix,
		reports: prefix + "_kcfg_clients", overrides: prefix + "_kcfg_dynamic_configs", orders: prefix + "orders",
	}
	cl := c.bare(c.opts())
	c.kafka, c.admin = kadm.NewClient(cl), c.adminOf(cl)
	_, err := c.admin.Setup(t.Context(), s)
	require.NoError(t, err)
	_, err = c.kafka.CreateTopic(t.Context(), partitions, 3, map[string]*string{"min.insync.replicas": new("2")}, c.orders)
	require.NoError(t, err)
	for _, topic := range []string{c.reports, c.overrides, c.orders} {
		require.NoError(t, c.AwaitTopic(t.Context(), topic))
	}
	return c
}

// opts returns the options of an application without authentication.
func (c *cluster) opts(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(c.Addrs()...), kgo.DefaultProduceTopic(c.orders), kgo.DisableIdempotentWrite(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	}, more...)
}

// as returns the options of an application of a user.
func (c *cluster) as(user string, more ...kgo.Opt) []kgo.Opt {
	login := scram.Auth{User: user, Pass: kafkatest.Password(user)}.AsSha256Mechanism()
	return append(c.opts(kgo.SeedBrokers(c.SASLAddrs()...), kgo.SASL(login)), more...)
}

// bare makes an ordinary kgo client.
func (c *cluster) bare(opts []kgo.Opt) *kgo.Client {
	c.t.Helper()
	cl, err := kgo.NewClient(opts...)
	require.NoError(c.t, err)
	c.t.Cleanup(cl.Close)
	return cl
}

func (c *cluster) client(kopts []kgo.Opt, opts ...client.Option) *client.Client {
	c.t.Helper()
	cl, err := client.New(kopts, append(opts, client.TopicsPrefix(c.prefix))...)
	require.NoError(c.t, err)
	c.t.Cleanup(cl.Close)
	return cl
}

func (c *cluster) adminOf(cl *kgo.Client) *admin.Client {
	c.t.Helper()
	a, err := admin.New(cl, admin.TopicsPrefix(c.prefix))
	require.NoError(c.t, err)
	return a
}

// app is the entity of the clients without authentication that have the client id app.
var app = dynconfig.User("ANONYMOUS").Client("app")

// override sets and removes overrides for app.
func (c *cluster) override(set map[string]string, remove ...string) {
	c.t.Helper()
	_, err := c.admin.AlterOverrides(c.t.Context(), admin.Change{}, admin.Alteration{Entity: app, Set: set, Delete: remove})
	require.NoError(c.t, err)
}

// listed returns the reports with a client id or an instance.
func (c *cluster) listed(t require.TestingT, name string) []admin.ClientReport {
	all, err := c.admin.Reports(c.t.Context())
	require.NoError(t, err)
	return slices.DeleteFunc(all.Clients, func(r admin.ClientReport) bool { return r.ClientID != name && r.Instance != name })
}

// await waits until a condition holds.
func await(t *testing.T, condition func(t *assert.CollectT)) {
	t.Helper()
	require.EventuallyWithT(t, condition, patience, 100*time.Millisecond)
}

// awaitApplied produces until clients have applied overrides, and their reports say so.
func (c *cluster) awaitApplied(values map[string]string, clients ...*client.Client) {
	c.t.Helper()
	await(c.t, func(t *assert.CollectT) {
		for _, cl := range clients {
			assert.NoError(t, cl.ProduceSync(c.t.Context(), kgo.StringRecord("")).FirstErr())
			s := cl.Status()
			for key, value := range values {
				o, _ := s.Override(key)
				assert.True(t, o.State == pushconfig.Applied && o.InForce == value, o)
			}
			found := c.listed(t, s.Instance)
			assert.True(t, len(found) == 1 && slices.Equal(s.Overrides, found[0].Overrides))
		}
	})
}

// poll consumes until the client is closed.
func poll(cl *client.Client) {
	for !cl.PollFetches(context.Background()).IsClientClosed() {
	}
}
