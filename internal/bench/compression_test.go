package bench

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
)

// orderEvents returns seeded JSON records with random IDs, a few enumerations and one to four items.
func orderEvents(n int) (records [][]byte) {
	r := rand.New(rand.NewPCG(1, 2))
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	for i := range n {
		var items [][]byte
		for range 1 + r.IntN(4) {
			items = append(items, fmt.Appendf(nil, `{"sku":"SKU-%05d","quantity":%d,"price":%d.99}`, r.IntN(5000), 1+r.IntN(3), r.IntN(200)))
		}
		records = append(records, fmt.Appendf(nil, `{"eventId":"%016x%016x","type":%q,"time":%q,"customerId":%d,"country":%q,"channel":%q,"items":[%s]}`,
			r.Uint64(), r.Uint64(), pick("order.created", "order.paid", "order.shipped"), time.UnixMilli(1.7e12+int64(7*i)).UTC().Format(time.RFC3339Nano),
			r.IntN(1e6), pick("DE", "FR", "US", "JP", "BR"), pick("web", "ios", "android"), bytes.Join(items, []byte(","))))
	}
	return records
}

// BenchmarkCodec compresses batches of 100 records on one goroutine, so its time is CPU time.
func BenchmarkCodec(b *testing.B) {
	records := orderEvents(10_000)
	var batches [][]byte
	for chunk := range slices.Chunk(records, 100) {
		batches = append(batches, bytes.Join(chunk, nil))
	}
	for id, codec := range []kgo.CompressionCodec{kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		b.Run(dynconfig.Text(dynconfig.CompressionType, int32(id+1)), func(b *testing.B) { // Kafka's codec IDs start with gzip at 1
			compressor, err := kgo.DefaultCompressor(codec)
			require.NoError(b, err)
			var dst bytes.Buffer
			rawBytes, writtenBytes := 0, 0
			for b.Loop() {
				for _, batch := range batches {
					dst.Reset()
					out, _ := compressor.Compress(&dst, batch)
					rawBytes += len(batch)
					writtenBytes += len(out)
				}
			}
			totalRecords := float64(b.N * len(records))
			b.ReportMetric(float64(rawBytes)/totalRecords, "raw-B/record")
			b.ReportMetric(float64(writtenBytes)/totalRecords, "written-B/record")
			b.ReportMetric(float64(b.Elapsed())/totalRecords, "ns/record")
		})
	}
}

// BenchmarkCompressionOverride prints produce times as ratios to bare kgo with the same codec.
func BenchmarkCompressionOverride(b *testing.B) {
	blackhole, err := fakebroker.New(fakebroker.Topics(6, topic), fakebroker.Policy(nil), fakebroker.DynamicConfigs(), fakebroker.KfakeOpts(kfake.BlackholeProduce()))
	require.NoError(b, err)
	defer blackhole.Close()
	seeds := kgo.SeedBrokers(blackhole.Addrs()...)
	_, err = newAdmin(b, seeds).AlterOverrides(b.Context(), admin.Change{}, admin.Alteration{
		Entity: dynconfig.User("ANONYMOUS").Client("overridden"), Set: map[string]string{dynconfig.CompressionType: "zstd"},
	})
	require.NoError(b, err)
	optedIn := func(tb testing.TB, kopts []kgo.Opt, opts ...client.Option) app {
		tb.Helper()
		return newKcfgClient(tb, kopts, append(opts, client.AcceptOverrides(dynconfig.AllKeys()...))...)
	}
	variants := []struct {
		name      string
		newClient clientFactory
		opt       kgo.Opt
		codec     kgo.CompressionCodecType
		baseline  int // the index of the variant to compare with
	}{
		{"bare kgo, snappy", newBareClient, kgo.ClientID("app"), kgo.CodecSnappy, 0},
		{"bare kgo, zstd", newBareClient, kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.CodecZstd, 1},
		{"bare kgo again", newBareClient, kgo.ClientID("app"), kgo.CodecSnappy, 0},
		{"opted in, snappy", optedIn, kgo.ClientID("app"), kgo.CodecSnappy, 0},
		{"overridden, zstd", optedIn, kgo.ClientID("overridden"), kgo.CodecZstd, 1},
	}
	records := orderEvents(100_000)
	ratios := make([][]float64, len(variants))
	for round := 0; b.Loop(); round++ {
		seconds := make([]float64, len(variants))
		for i := range variants {
			i = (i + round) % len(variants) // each variant is first in turn
			var lastCodec codecHook
			cl := newSyncedClient(b, variants[i].newClient, []kgo.Opt{seeds, variants[i].opt, kgo.WithHooks(&lastCodec)})
			seconds[i] = timeProduceValues(b, cl, records).Seconds()
			cl.Close()
			require.EqualValues(b, variants[i].codec, lastCodec.Load())
		}
		for i, v := range variants {
			ratios[i] = append(ratios[i], seconds[i]/seconds[v.baseline])
		}
	}
	b.ReportMetric(0, "ns/op")
	for i, v := range variants {
		if v.baseline != i {
			fmt.Fprintf(b.Output(), "%-20s %s\n", v.name, quartiles(ratios[i]))
		}
	}
}

// timeProduceValues returns how long it takes to produce the values, after a first record has opened a connection.
func timeProduceValues(b *testing.B, cl app, values [][]byte) time.Duration {
	b.Helper()
	require.NoError(b, cl.ProduceSync(b.Context(), &kgo.Record{Topic: topic}).FirstErr())
	start := time.Now()
	results := kgo.AbortingFirstErrPromise(cl.Client)
	for _, value := range values {
		cl.Produce(b.Context(), &kgo.Record{Topic: topic, Value: value}, results.Promise())
	}
	require.NoError(b, cl.Flush(b.Context()))
	require.NoError(b, results.Err())
	return time.Since(start)
}

// codecHook holds the codec of the last compressed batch.
type codecHook struct{ atomic.Int32 }

func (h *codecHook) OnProduceBatchWritten(_ kgo.BrokerMetadata, _ string, _ int32, m kgo.ProduceBatchMetrics) {
	if m.CompressionType != 0 {
		h.Store(int32(m.CompressionType))
	}
}
