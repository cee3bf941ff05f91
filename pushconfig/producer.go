package pushconfig

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

func acks(v *optionView) any {
	names := map[kgo.Acks]any{kgo.AllISRAcks(): "all", kgo.LeaderAck(): "1", kgo.NoAck(): "0"}
	return names[optValue[kgo.Acks](v, kgo.RequiredAcks)]
}

// hasWeakAcks reports whether the options weaken acks. A consumer with such options may produce only rarely, as for dead
// letters, and operators must see the risk before its first record.
func hasWeakAcks(v *optionView) (isWeak bool) {
	runRecovered(func() { isWeak = optValue[kgo.Acks](v, kgo.RequiredAcks) != kgo.AllISRAcks() })
	return isWeak
}

// maxInFlight returns the limit of in-flight produce requests per broker. An idempotent producer must
// leave the option at 1, but kgo raises the limit to 5 if the broker allows it, so the result is 5.
func maxInFlight(v *optionView) any {
	if !optValue[bool](v, kgo.DisableIdempotentWrite) {
		return 5
	}
	return optValue[int](v, kgo.MaxProduceRequestsInflightPerBroker)
}

// rackAwarePartitioner reports whether partitioning is rack aware. The option has no effect without a
// rack.
func rackAwarePartitioner(v *optionView) any {
	return optValue[bool](v, kgo.RackAwarePartitioning) && optValue[string](v, kgo.Rack) != ""
}

// compressionType returns the codec that the client uses. It checks the compressor instead of
// ProducerBatchCompression, because WithCompressor takes precedence over that option.
func compressionType(v *optionView) any {
	names := map[kgo.CompressionCodecType]any{
		kgo.CodecNone: "none", kgo.CodecGzip: "gzip", kgo.CodecSnappy: "snappy", kgo.CodecLz4: "lz4", kgo.CodecZstd: "zstd",
	}
	return names[probeCodec(v.optValues(kgo.WithCompressor)[0])]
}

// probeCodec finds out which codec a compressor uses by compressing an empty input. It never calls a
// custom compressor, and returns kgo.CodecError instead.
func probeCodec(compressor any) kgo.CompressionCodecType {
	if compressor == nil {
		return kgo.CodecNone
	}
	if !kgox.IsBuiltin(compressor) {
		return kgo.CodecError
	}
	_, codec := compressor.(kgo.Compressor).Compress(new(bytes.Buffer), nil)
	return codec
}

const gzipDefaultLevel = -1

// gzipLevel returns the level of the first gzip codec in ProducerBatchCompression, unless WithCompressor
// selects a different codec than that list does. kgo does not expose the level, so gzipLevel compares the
// codec with gzip at each level.
//
// The levels of lz4 and zstd are not reported, because kgo uses different scales for them than Kafka.
func gzipLevel(v *optionView) any {
	codecs := optValue[[]kgo.CompressionCodec](v, kgo.ProducerBatchCompression)
	gzip := kgo.GzipCompression()
	i := slices.IndexFunc(codecs, func(c kgo.CompressionCodec) bool { return c.WithLevel(0) == gzip.WithLevel(0) })
	if i < 0 {
		return nil
	}
	if listCompressor, err := kgo.DefaultCompressor(codecs[0]); err != nil || probeCodec(listCompressor) != probeCodec(v.optValues(kgo.WithCompressor)[0]) {
		return nil
	}
	for level := 1; level <= 9; level++ {
		if codecs[i] == gzip.WithLevel(level) {
			return level
		}
	}
	if codecs[i] == gzip.WithLevel(-2) || codecs[i] == gzip.WithLevel(-3) { // valid in kgo, but not in Kafka
		return nil
	}
	return gzipDefaultLevel // kgo treats every other level as the default
}

func isDefaultGzipLevel(v *optionView) bool { return gzipLevel(v) == gzipDefaultLevel }
