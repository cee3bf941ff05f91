package pushconfig

import (
	"bytes"
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kgo"
)

func producerCases() []readCase {
	notIdempotent := kgo.DisableIdempotentWrite()
	return []readCase{{
		name: "a producer without options",
		kind: Producer,
		want: map[string]string{
			"acks":                                  "all" + isDefault,
			"batch.size":                            "1000012" + isDefault,
			"buffer.memory":                         "9223372036854775807" + isDefault,
			"client.rack":                           absent,
			"delivery.timeout.ms":                   "2147483647" + isDefault,
			"enable.idempotence":                    "true" + isDefault,
			"linger.ms":                             "10" + isDefault,
			"max.in.flight.requests.per.connection": "5" + isDefault,
			"max.request.size":                      "104857600" + isDefault,
			"partitioner.rack.aware":                "false" + isDefault,
			"request.timeout.ms":                    "10000" + isDefault,
			"retries":                               "2147483647" + isDefault,
			"transaction.timeout.ms":                "40000" + isDefault,
			"transactional.id":                      absent,
			"default.api.timeout.ms":                absent,
		},
	}, {
		name: "options of a producer",
		kind: Producer,
		opts: []kgo.Opt{
			kgo.ProducerBatchMaxBytes(65536), kgo.MaxBufferedBytes(1 << 20), kgo.Rack("a"), kgo.RackAwarePartitioning(),
			kgo.RecordDeliveryTimeout(2 * time.Minute), kgo.ProducerLinger(5 * time.Millisecond),
			kgo.BrokerMaxWriteBytes(1 << 20), kgo.ProduceRequestTimeout(15 * time.Second), kgo.RecordRetries(3),
			kgo.TransactionTimeout(time.Minute),
		},
		want: map[string]string{
			"batch.size":             "65536",
			"buffer.memory":          "1048576",
			"client.rack":            "a",
			"delivery.timeout.ms":    "120000",
			"linger.ms":              "5",
			"max.request.size":       "1048576",
			"partitioner.rack.aware": "true",
			"request.timeout.ms":     "15000",
			"retries":                "3",
			"transaction.timeout.ms": "60000",
		},
	}, {
		name: "acks all without idempotence",
		kind: Producer,
		opts: []kgo.Opt{notIdempotent},
		want: map[string]string{
			"acks": "all" + isDefault, "enable.idempotence": "false",
			"max.in.flight.requests.per.connection": "1" + isDefault,
		},
	}, {
		name: "acks of the leader",
		kind: Producer,
		opts: []kgo.Opt{notIdempotent, kgo.RequiredAcks(kgo.LeaderAck()), kgo.MaxProduceRequestsInflightPerBroker(4)},
		want: map[string]string{"acks": "1", "max.in.flight.requests.per.connection": "4"},
	}, {
		name: "no acks",
		kind: Producer,
		opts: []kgo.Opt{notIdempotent, kgo.RequiredAcks(kgo.NoAck())},
		want: map[string]string{"acks": "0"},
	}, {
		name: "acks all set explicitly",
		kind: Producer,
		opts: []kgo.Opt{kgo.RequiredAcks(kgo.AllISRAcks())},
		want: map[string]string{"acks": "all" + isDefault},
	}, {
		name: "no linger",
		kind: Producer,
		opts: []kgo.Opt{kgo.ProducerLinger(0)},
		want: map[string]string{"linger.ms": "0"},
	}, {
		name: "a linger below a millisecond",
		kind: Producer,
		opts: []kgo.Opt{kgo.ProducerLinger(500 * time.Microsecond)},
		want: map[string]string{"linger.ms": "0"},
	}, {
		name: "a linger that reads like the default",
		kind: Producer,
		opts: []kgo.Opt{kgo.ProducerLinger(10*time.Millisecond + 900*time.Microsecond)},
		want: map[string]string{"linger.ms": "10"},
	}, {
		name: "a negative linger counts as 0",
		kind: Producer,
		opts: []kgo.Opt{kgo.ProducerLinger(-time.Second)},
		want: map[string]string{"linger.ms": "0"},
	}, {
		name: "a linger under manual flushing",
		kind: Producer,
		opts: []kgo.Opt{kgo.ProducerLinger(time.Second), kgo.ManualFlushing()},
		want: map[string]string{"linger.ms": "1000"},
	}, {
		name: "unlimited set explicitly is a default",
		kind: Producer,
		opts: []kgo.Opt{kgo.RecordDeliveryTimeout(0), kgo.MaxBufferedBytes(0), kgo.RecordRetries(math.MaxInt64)},
		want: map[string]string{
			"delivery.timeout.ms": "2147483647" + isDefault,
			"buffer.memory":       "9223372036854775807" + isDefault,
			"retries":             "2147483647" + isDefault,
		},
	}, {
		name: "more retries than an INT holds are a change",
		kind: Producer,
		opts: []kgo.Opt{kgo.RecordRetries(math.MaxInt32)},
		want: map[string]string{"retries": "2147483647"},
	}, {
		name: "no record retries",
		kind: Producer,
		opts: []kgo.Opt{kgo.RecordRetries(0)},
		want: map[string]string{"retries": "0"},
	}, {
		name: "a delivery timeout longer than an INT of milliseconds",
		kind: Producer,
		opts: []kgo.Opt{kgo.RecordDeliveryTimeout(1000 * time.Hour)},
		want: map[string]string{"delivery.timeout.ms": "2147483647"},
	}, {
		name: "the overhead is not part of the request timeout",
		kind: Producer,
		opts: []kgo.Opt{kgo.ProduceRequestTimeout(5 * time.Second), kgo.RequestTimeoutOverhead(15 * time.Second)},
		want: map[string]string{"request.timeout.ms": "5000"},
	}, {
		name: "a transactional producer",
		kind: Producer,
		opts: []kgo.Opt{kgo.TransactionalID("tx")},
		want: map[string]string{
			"transactional.id": "tx", "acks": "all" + isDefault, "enable.idempotence": "true" + isDefault,
			"transaction.timeout.ms": "40000" + isDefault,
		},
	}, {
		name: "the shortest transaction timeout",
		kind: Producer,
		opts: []kgo.Opt{kgo.TransactionTimeout(time.Millisecond)},
		want: map[string]string{"transaction.timeout.ms": "1"},
	}, {
		name: "rack awareness without a rack does nothing",
		kind: Producer,
		opts: []kgo.Opt{kgo.RackAwarePartitioning()},
		want: map[string]string{"partitioner.rack.aware": "false" + isDefault},
	}, {
		name: "a rack alone does not make the partitioner aware of it",
		kind: Producer,
		opts: []kgo.Opt{kgo.Rack("a")},
		want: map[string]string{"partitioner.rack.aware": "false" + isDefault, "client.rack": "a"},
	}, {
		name: "batch sizes by topic are a change, even with the default for an empty topic",
		kind: Producer,
		opts: []kgo.Opt{kgo.ProducerBatchMaxBytesFn(func(topic string) int32 { return 1000012 - int32(len(topic)) })},
		want: map[string]string{"batch.size": "1000012"},
	}}
}

// customCompressor is an application's compressor, which the package must never call.
type customCompressor struct{}

func (customCompressor) Compress(*bytes.Buffer, []byte, ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	panic("called")
}

func compressionCases() []readCase {
	const typ, level = "compression.type", "compression.gzip.level"

	preferring := func(codecs ...kgo.CompressionCodec) []kgo.Opt {
		return []kgo.Opt{kgo.ProducerBatchCompression(codecs...)}
	}
	gzip := kgo.GzipCompression()
	none := kgo.NoCompression()

	cases := []readCase{
		{name: "default compression", want: map[string]string{typ: "snappy" + isDefault, level: absent}},
		{name: "snappy", opts: preferring(kgo.SnappyCompression()), want: map[string]string{typ: "snappy" + isDefault}},
		{name: "none", opts: preferring(none), want: map[string]string{typ: "none", level: absent}},
		{name: "no codec at all", opts: preferring(), want: map[string]string{typ: "none", level: absent}},
		{name: "lz4", opts: preferring(kgo.Lz4Compression()), want: map[string]string{typ: "lz4", level: absent}},
		{name: "lz4 with a level", opts: preferring(kgo.Lz4Compression().WithLevel(512)), want: map[string]string{typ: "lz4", level: absent}},
		{name: "zstd", opts: preferring(kgo.ZstdCompression()), want: map[string]string{typ: "zstd", level: absent}},
		{name: "zstd with a level", opts: preferring(kgo.ZstdCompression().WithLevel(4)), want: map[string]string{typ: "zstd", level: absent}},
		{name: "gzip", opts: preferring(gzip), want: map[string]string{typ: "gzip", level: "-1" + isDefault}},
		{name: "the first codec counts", opts: preferring(kgo.Lz4Compression(), none), want: map[string]string{typ: "lz4", level: absent}},
		{name: "gzip as the second choice", opts: preferring(kgo.ZstdCompression(), gzip.WithLevel(7)), want: map[string]string{typ: "zstd", level: "7"}},
		{name: "gzip after no compression", opts: preferring(none, gzip.WithLevel(7)), want: map[string]string{typ: "none", level: "7"}},
		{name: "the first gzip counts", opts: preferring(gzip.WithLevel(9), gzip, none), want: map[string]string{typ: "gzip", level: "9"}},
		{name: "a level that gzip does not know is its default", opts: preferring(gzip.WithLevel(77)), want: map[string]string{level: "-1" + isDefault}},
		{
			name: "a custom compressor is not called",
			opts: []kgo.Opt{kgo.WithCompressor(customCompressor{})},
			want: map[string]string{typ: absent, level: absent},
		},
		{
			name: "a custom compressor wins over the list",
			opts: append(preferring(gzip), kgo.WithCompressor(customCompressor{})),
			want: map[string]string{typ: absent, level: absent},
		},
		{
			name: "a nil compressor falls back to the list",
			opts: append(preferring(gzip), kgo.WithCompressor(nil)),
			want: map[string]string{typ: "gzip", level: "-1" + isDefault},
		},
	}
	for l := -3; l <= 9; l++ {
		c := readCase{
			name: "gzip level " + strconv.Itoa(l), opts: preferring(gzip.WithLevel(l)),
			want: map[string]string{typ: "gzip", level: strconv.Itoa(l)},
		}
		switch l {
		case -3, -2: // special to kgo's gzip library
			c.want[level] = absent
		case -1, 0: // the default, in gzip and in kgo
			c.want[level] = "-1" + isDefault
		}
		cases = append(cases, c)
	}
	// If WithCompressor sets a built-in compressor, the ProducerBatchCompression option still lists snappy.
	// The report must name the compressor's codec.
	for name, codec := range map[string]kgo.CompressionCodec{
		"gzip": gzip.WithLevel(5), "lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	} {
		compressor, err := kgo.DefaultCompressor(codec)
		if err != nil {
			panic(err)
		}
		cases = append(cases, readCase{
			name: "a default compressor for " + name, opts: []kgo.Opt{kgo.WithCompressor(compressor)},
			want: map[string]string{typ: name, level: absent},
		}, readCase{
			name: "a default compressor for " + name + " and a list of gzip second",
			opts: append(preferring(kgo.SnappyCompression(), gzip.WithLevel(2)), kgo.WithCompressor(compressor)),
			want: map[string]string{typ: name, level: absent},
		})
	}
	for i := range cases {
		cases[i].kind = Producer
	}
	return cases
}

func TestCompressionTypeIsTheCodecOfABatch(t *testing.T) {
	batch := bytes.Repeat([]byte("kafka "), 1000)
	for want, codecs := range map[kgo.CompressionCodecType][]kgo.CompressionCodec{
		kgo.CodecGzip:   {kgo.GzipCompression().WithLevel(3), kgo.NoCompression()},
		kgo.CodecSnappy: {kgo.SnappyCompression()},
		kgo.CodecLz4:    {kgo.Lz4Compression(), kgo.GzipCompression()},
		kgo.CodecZstd:   {kgo.ZstdCompression(), kgo.SnappyCompression()},
	} {
		compressor := newClient(t, kgo.ProducerBatchCompression(codecs...)).OptValue(kgo.WithCompressor)
		_, used := compressor.(kgo.Compressor).Compress(new(bytes.Buffer), batch)
		assert.Equal(t, want, used)
		assert.Equal(t, want, probeCodec(compressor))
	}
}
