package integration_test

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// This test takes real time, because the trial ends by the broker's clock.
func TestZstdTrialAppliesAndExpiresOnAnIdempotentProducerUnderLoad(t *testing.T) {
	t.Parallel()
	c := setUp(t, "zstd.", admin.Setup{Interval: time.Second})
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	producer := c.newClient([]kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.ClientID("app"), kgo.RecordPartitioner(kgo.ManualPartitioner())},
		client.AcceptOverrides(dynconfig.CompressionType))
	loadCtx, stop := context.WithCancel(ctx)
	var producing sync.WaitGroup
	defer producing.Wait()
	defer stop()
	sent := 0
	producing.Go(func() {
		for tick := time.Tick(20 * time.Millisecond); loadCtx.Err() == nil; <-tick {
			for range 40 {
				record := &kgo.Record{Topic: c.orders, Key: []byte(strconv.Itoa(sent)), Value: make([]byte, 500)}
				producer.Produce(ctx, record, func(_ *kgo.Record, err error) { assert.NoError(t, err) })
				sent++
			}
		}
		assert.NoError(t, producer.Flush(ctx))
	})

	consumer := c.newBareClient(c.opts(kgo.ConsumeTopics(c.orders)))
	var codecs []string
	received := 0
	consumeUntil := func(done func() bool) {
		for !done() {
			fetches := consumer.PollFetches(ctx)
			require.NoError(t, fetches.Err())
			fetches.EachRecord(func(r *kgo.Record) {
				require.Equal(t, strconv.Itoa(received), string(r.Key), "lost, duplicated or reordered")
				require.GreaterOrEqual(t, r.ProducerID, int64(0), "idempotent")
				received++
				codecs = slices.Compact(append(codecs, dynconfig.Text(dynconfig.CompressionType, int32(r.Attrs.CompressionType()))))
			})
		}
	}
	consumeUntil(func() bool { return received > 0 })
	trial := admin.Alteration{Entity: appEntity, Set: map[string]string{dynconfig.CompressionType: "zstd"}, Until: time.Now().Add(30 * time.Second)}
	_, err := c.admin.AlterOverrides(ctx, admin.Change{}, trial)
	require.NoError(t, err)
	consumeUntil(func() bool { return len(codecs) >= 3 })
	stop()
	producing.Wait()
	consumeUntil(func() bool { return received >= sent })
	assert.Equal(t, []string{"snappy", "zstd", "snappy"}, codecs)
	t.Log(sent, "records")
}

func TestAConsumersFetchesShrinkAndRecover(t *testing.T) {
	t.Parallel()
	c := setUp(t, "sizes.", admin.Setup{Interval: time.Second})
	const recordBytes, backlog = 1000, 20
	producer := c.newBareClient(c.opts(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.ManualPartitioner())))
	keys := []string{dynconfig.FetchMaxBytes, dynconfig.MaxPartitionFetchBytes}
	consumer := c.newClient(c.opts(kgo.ClientID("app"), kgo.ConsumeTopics(c.orders)), client.AcceptOverrides(keys...))
	awaitLargestFetch := func(atLeast, atMost int) {
		await(t, func(t *assert.CollectT) {
			for range backlog { // one batch each
				require.NoError(t, producer.ProduceSync(c.t.Context(), kgo.SliceRecord(make([]byte, recordBytes))).FirstErr())
			}
			largest := 0
			for received := 0; received < backlog; {
				n := consumer.PollFetches(c.t.Context()).NumRecords()
				received += n
				largest = max(largest, n)
			}
			assert.True(t, atLeast <= largest && largest <= atMost, "the largest fetch has %d records", largest)
		})
	}
	awaitLargestFetch(backlog/2, backlog)
	for _, key := range keys {
		c.alterOverrides(map[string]string{key: strconv.Itoa(3 * recordBytes)})
		awaitLargestFetch(1, 3)
		c.alterOverrides(nil, key)
		awaitLargestFetch(backlog/2, backlog)
	}
}
