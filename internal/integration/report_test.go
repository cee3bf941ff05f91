package integration_test

import (
	"context"
	"net"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

func TestReporterReportsTheClientsUser(t *testing.T) {
	t.Parallel()
	c := setUp(t, "", admin.Setup{})
	c.grant(admin.ACLPlan{Applications: []string{kafkatest.Alice, kafkatest.Bob}})
	c.awaitACLs(kafkatest.Bob, c.reports) // Bob's ACLs are created last
	bob := plain.Auth{User: kafkatest.Bob, Pass: kafkatest.Password(kafkatest.Bob)}.AsMechanism()
	for id, tt := range map[string]struct {
		user string
		opts []kgo.Opt
	}{
		"none":  {"ANONYMOUS", c.opts()},
		"tls":   {"ANONYMOUS", c.opts(kgo.SeedBrokers(c.SSLAddrs()...), kgo.DialTLSConfig(c.TLSConfig()))},
		"plain": {kafkatest.Bob, c.opts(kgo.SeedBrokers(c.SASLAddrs()...), kgo.SASL(bob))},
		"scram": {kafkatest.Alice, c.optsAs(kafkatest.Alice)},
	} {
		cl := c.newBareClient(append(tt.opts, kgo.ClientID(id), kgo.WithHooks(client.NewReporter())))
		require.NoError(t, cl.Ping(t.Context()))
		await(t, func(t *assert.CollectT) {
			found := c.findReports(t, id)
			require.Len(t, found, 1)
			assert.Equal(t, tt.user, found[0].User)
		})
	}
}

func TestAClientWhoseProcessIsGoneBecomesSilentAndLeavesTheList(t *testing.T) {
	t.Parallel()
	c := setUp(t, "gone.", admin.Setup{Interval: 10 * time.Second}) // the client is listed as silent for two intervals
	var gone atomic.Bool
	cl := c.newClient(c.opts(kgo.ClientID("app"), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		if gone.Load() {
			return nil, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
		}
		return new(net.Dialer).DialContext(ctx, network, host)
	})))
	require.NoError(t, cl.Refresh(t.Context()))
	gone.Store(true) // keeps the client from deregistering
	cl.Close()
	for _, silent := range []bool{false, true} {
		await(t, func(t *assert.CollectT) {
			found := c.findReports(t, "app")
			require.Len(t, found, 1)
			require.Equal(t, silent, found[0].Silent)
		})
	}
	await(t, func(t *assert.CollectT) { require.Empty(t, c.findReports(t, "app")) })
}

// This test does not run in parallel, because the other tests need all brokers.
func TestAKilledBrokerStopsNeitherReportsNorOverridesAndNoRecordIsLost(t *testing.T) {
	c := setUp(t, "killed.", admin.Setup{Interval: time.Second})
	cl := c.newClient(c.opts(kgo.ClientID("app"), kgo.RecordPartitioner(kgo.RoundRobinPartitioner())))
	missing := make(map[string]bool)
	produce := func() {
		for range 3000 {
			value := strconv.Itoa(len(missing))
			missing[value] = true
			cl.Produce(t.Context(), kgo.StringRecord(value), func(_ *kgo.Record, err error) { assert.NoError(t, err) })
		}
	}
	acksOne := map[string]string{dynconfig.Acks: "1"}
	c.alterOverrides(acksOne)
	c.awaitApplied(acksOne, cl)
	produce()
	require.NoError(t, cl.Flush(t.Context()))

	// Killing a leader loses the records that are not replicated yet. Producing with acks=all after the
	// acks=1 records ensures that the followers have both.
	c.alterOverrides(nil, dynconfig.Acks)
	require.NoError(t, cl.Refresh(t.Context()))
	require.Empty(t, cl.Status().Overrides)
	produce()
	require.NoError(t, cl.Flush(t.Context()))
	produce()
	require.NoError(t, c.Kill(2))
	produce()
	require.NoError(t, cl.Flush(t.Context()))
	c.alterOverrides(acksOne)
	c.awaitApplied(acksOne, cl)
	require.NoError(t, c.Restart(t.Context(), 2))

	reader := c.newBareClient(c.opts(kgo.ConsumeTopics(c.orders)))
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	for len(missing) > 0 {
		fetches := reader.PollFetches(ctx)
		require.NoError(t, fetches.Err(), "%d records are missing", len(missing))
		fetches.EachRecord(func(r *kgo.Record) { delete(missing, string(r.Value)) })
	}
}
