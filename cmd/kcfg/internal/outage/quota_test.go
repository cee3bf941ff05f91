package outage

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

// abortLargeChange leaves an aborted transaction that a small quota splits over two responses. Its records are copies of o.
func (c *cluster) abortLargeChange(o dynconfig.Override) {
	const topic = "_kcfg_dynamic_configs"
	ctx := c.t.Context()
	metadata, err := kadm.NewClient(c.kafka).BrokerMetadata(ctx)
	require.NoError(c.t, err)
	writer := c.newBareClient(kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))
	require.NoError(c.t, writer.BeginTransaction())
	o.Reason = strings.Repeat("x", 7<<10)
	for range 3 {
		require.NoError(c.t, writer.ProduceSync(ctx, kgo.KeySliceRecord(o.Encode(metadata.Cluster))).FirstErr())
	}
	require.NoError(c.t, writer.EndTransaction(ctx, kgo.TryAbort))
}

// In one batch, the change would take over 20 seconds of the quota, so Kafka would never return it. The client
// needs several polls, and about 100 seconds.
func TestAClientWithASmallQuotaReadsPastAChangeForManyUsers(t *testing.T) {
	c := startClusterWith(t, kafkatest.Options{Nodes: 1})
	c.mustRun("alter --user ANONYMOUS --client-id shop --set consumer_byte_rate=2048 --yes")
	shop := dynconfig.User("ANONYMOUS").Client("shop")
	c.abortLargeChange(dynconfig.Override{Entity: shop, Key: dynconfig.CompressionType, Setting: dynconfig.Setting{Standing: new("gzip")}})

	alterations := make([]admin.Alteration, 250)
	for i := range alterations {
		alterations[i] = admin.Alteration{Entity: dynconfig.User(fmt.Sprint("service-", i)), Set: map[string]string{dynconfig.Acks: "all"}}
	}
	alterations[len(alterations)-1].Entity = shop
	a, err := admin.New(c.kafka)
	require.NoError(t, err)
	_, err = a.AlterOverrides(t.Context(), admin.Change{Reason: "prepare for the maintenance of the brokers"}, alterations...)
	require.NoError(t, err)

	start := time.Now()
	cl, err := client.New(append(producerOpts("shop", "orders"), kgo.SeedBrokers(c.Addrs()...)),
		client.AcceptOverrides(dynconfig.Acks, dynconfig.CompressionType))
	require.NoError(t, err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*waitTimeout)
	defer cancel()
	require.NoError(t, cl.WaitForOverrides(ctx))
	assert.Greater(t, time.Since(start), 10*time.Second, "the quota has throttled the client")
	_, hasCommitted := cl.Status().Override(dynconfig.Acks)
	_, hasAborted := cl.Status().Override(dynconfig.CompressionType)
	assert.True(t, hasCommitted)
	assert.False(t, hasAborted)

	c.mustRun("suspend --yes")
	c.await("the client follows the suspension", func() bool { return len(cl.Status().Overrides) == 0 })
}
