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
	_ "github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	waitTimeout = 3 * time.Minute // limits every wait
	partitions  = 5               // in the application's topic
)

// kafka is the cluster that all tests share. It is nil unless the environment requests Kafka.
var kafka *kafkatest.Cluster

func TestMain(m *testing.M) { goleak.VerifyTestMain(suite{m}) }

// suite starts the cluster, runs the tests and closes the cluster.
type suite struct{ m *testing.M }

func (s suite) Run() int {
	version, requested := kafkatest.RequestedVersion()
	if !requested {
		return s.m.Run()
	}
	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Minute) // includes the download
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

// cluster is the shared Kafka cluster with the topics of one test.
type cluster struct {
	*kafkatest.Cluster
	t     *testing.T
	admin *admin.Client
	kafka *kadm.Client

	prefix                     string // the test's topic prefix
	reports, overrides, orders string // topic names; orders is the application's topic
}

// setUp creates the topics for a test. It skips the test unless the environment requests Kafka.
func setUp(t *testing.T, prefix string, s admin.Setup) *cluster {
	t.Helper()
	if kafka == nil {
		t.Skip("needs Kafka: set REQUIRE_KAFKA=1, or KCFG_KAFKA to a version")
	}
	c := &cluster{
		Cluster:   kafka,
		t:         t,
		prefix:    prefix,
		reports:   prefix + "_kcfg_clients",
		overrides: prefix + "_kcfg_dynamic_configs",
		orders:    prefix + "orders",
	}
	cl := c.newBareClient(c.opts())
	c.kafka = kadm.NewClient(cl)
	c.admin = c.newAdmin(cl)
	_, err := c.admin.Setup(t.Context(), s)
	require.NoError(t, err)
	_, err = c.kafka.CreateTopic(t.Context(), partitions, 3, map[string]*string{"min.insync.replicas": new("2")}, c.orders)
	require.NoError(t, err)
	for _, topic := range []string{c.reports, c.overrides, c.orders} {
		require.NoError(t, c.AwaitTopic(t.Context(), topic))
	}
	return c
}

// grant creates the ACLs of a plan. The brokers have Kafka's default, which denies.
func (c *cluster) grant(plan admin.ACLPlan) {
	c.t.Helper()
	plan.IfNoACL = admin.DenyIfNoACL
	_, err := c.admin.GrantACLs(c.t.Context(), false, plan)
	require.NoError(c.t, err)
}

// opts returns the options of an application without authentication.
func (c *cluster) opts(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(c.Addrs()...), kgo.DefaultProduceTopic(c.orders), kgo.DisableIdempotentWrite(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	}, more...)
}

// optsAs returns the options of an application that authenticates as user.
func (c *cluster) optsAs(user string, more ...kgo.Opt) []kgo.Opt {
	mechanism := scram.Auth{User: user, Pass: kafkatest.Password(user)}.AsSha256Mechanism()
	return append(c.opts(kgo.SeedBrokers(c.SASLAddrs()...), kgo.SASL(mechanism)), more...)
}

// newBareClient creates a kgo client without kcfg.
func (c *cluster) newBareClient(opts []kgo.Opt) *kgo.Client {
	c.t.Helper()
	cl, err := kgo.NewClient(opts...)
	require.NoError(c.t, err)
	c.t.Cleanup(cl.Close)
	return cl
}

func (c *cluster) newClient(kopts []kgo.Opt, opts ...client.Option) *client.Client {
	c.t.Helper()
	cl, err := client.New(kopts, append(opts, client.TopicsPrefix(c.prefix), client.MinAcks(client.LeaderAck))...)
	require.NoError(c.t, err)
	c.t.Cleanup(cl.Close)
	return cl
}

func (c *cluster) newAdmin(cl *kgo.Client) *admin.Client {
	c.t.Helper()
	a, err := admin.New(cl, admin.TopicsPrefix(c.prefix))
	require.NoError(c.t, err)
	return a
}

// appEntity matches the unauthenticated clients with the client ID "app".
var appEntity = dynconfig.User("ANONYMOUS").Client("app")

// alterOverrides sets and removes overrides for appEntity.
func (c *cluster) alterOverrides(set map[string]string, remove ...string) {
	c.t.Helper()
	_, err := c.admin.AlterOverrides(c.t.Context(), admin.Change{}, admin.Alteration{Entity: appEntity, Set: set, Delete: remove})
	require.NoError(c.t, err)
}

// findReports returns the reports whose client ID or instance equals name.
func (c *cluster) findReports(t require.TestingT, name string) []admin.ClientReport {
	all, err := c.admin.Reports(c.t.Context())
	require.NoError(t, err)
	return slices.DeleteFunc(all.Clients, func(r admin.ClientReport) bool { return r.ClientID != name && r.Instance != name })
}

// await waits until a condition holds.
func await(t *testing.T, condition func(t *assert.CollectT)) {
	t.Helper()
	require.EventuallyWithT(t, condition, waitTimeout, 100*time.Millisecond)
}

// awaitApplied produces until the clients have applied the given values and their reports say so.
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
			found := c.findReports(t, s.Instance)
			assert.True(t, len(found) == 1 && slices.Equal(s.Overrides, found[0].Overrides))
		}
	})
}

// poll consumes until the client is closed.
func poll(cl *client.Client) {
	for !cl.PollFetches(context.Background()).IsClientClosed() {
	}
}
