package pushconfig

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// compressionType returns the codec that is in use. ProducerBatchCompression does not tell
// it, since WithCompressor takes precedence.
func compressionType(v *view) any {
	switch usedCodec(v.opts(kgo.WithCompressor)[0]) {
	case kgo.CodecNone:
		return "none"
	case kgo.CodecGzip:
		return "gzip"
	case kgo.CodecSnappy:
		return "snappy"
	case kgo.CodecLz4:
		return "lz4"
	case kgo.CodecZstd:
		return "zstd"
	default:
		return nil
	}
}

// usedCodec has a compressor compress nothing, to see which codec it uses. A compressor of
// the application is not called.
func usedCodec(compressor any) kgo.CompressionCodecType {
	if compressor == nil {
		return kgo.CodecNone
	}
	if !kgox.IsBuiltin(compressor) {
		return kgo.CodecError
	}
	_, codec := compressor.(kgo.Compressor).Compress(new(bytes.Buffer), nil)
	return codec
}

const gzipDefault = -1

// gzipLevel returns the level of the first gzip codec in ProducerBatchCompression, if that
// list is in use. kgo does not tell a level, so it is found by comparison. kgo's levels for
// lz4 and zstd have other scales than Kafka's, so those two keys cannot be told.
func gzipLevel(v *view) any {
	list, gzip := get[[]kgo.CompressionCodec](v, kgo.ProducerBatchCompression), kgo.GzipCompression()
	i := slices.IndexFunc(list, func(c kgo.CompressionCodec) bool { return c.WithLevel(0) == gzip.WithLevel(0) })
	if i < 0 {
		return nil
	}
	if first, err := kgo.DefaultCompressor(list[0]); err != nil || usedCodec(first) != usedCodec(v.opts(kgo.WithCompressor)[0]) {
		return nil
	}
	for level := 1; level <= 9; level++ {
		if list[i] == gzip.WithLevel(level) {
			return level
		}
	}
	if list[i] == gzip.WithLevel(-2) || list[i] == gzip.WithLevel(-3) { // kgo's own, unknown to Kafka
		return nil
	}
	return gzipDefault // kgo takes every other level as the default
}

func defaultGzipLevel(v *view) bool { return gzipLevel(v) == gzipDefault }
