package override

import (
	"bytes"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
)

const noZstd = "zstd needs Produce version 7 (Kafka 2.1); upgrade the brokers or raise kgo.MaxVersions"

// codec is an override of compression.type.
type codec struct {
	id         kgo.CompressionCodecType
	compressor kgo.Compressor // nil for the configured codec, which keeps its level
}

// SetCodec takes compression.type from the values of Set. configured is the name of the client's codec.
func (o *Overrides) SetCodec(values map[string]int32, configured string) {
	v, overridden := values[dynconfig.CompressionType]
	if !overridden {
		o.codec.Store(nil)
		return
	}
	next := &codec{id: kgo.CompressionCodecType(v)}
	if current := o.codec.Load(); current != nil && current.id == next.id {
		return // keep its pooled encoders
	}
	if dynconfig.Text(dynconfig.CompressionType, v) != configured {
		codecs := map[kgo.CompressionCodecType]kgo.CompressionCodec{
			kgo.CodecGzip:   kgo.GzipCompression(),
			kgo.CodecSnappy: kgo.SnappyCompression(),
			kgo.CodecLz4:    kgo.Lz4Compression(),
			kgo.CodecZstd:   kgo.ZstdCompression(),
		}
		next.compressor, _ = kgo.DefaultCompressor(codecs[next.id]) // it fails only for an unknown codec
	}
	o.codec.Store(next)
}

// Compress compresses a batch with the overridden codec, or else with the configured compressor.
func (o *Overrides) Compress(configured kgo.Compressor, dst *bytes.Buffer, src []byte, flags ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	c := o.codec.Load()
	if c == nil {
		return configured.Compress(dst, src, flags...)
	}
	use, why := configured, ""
	switch {
	case c.id == kgo.CodecZstd && slices.Contains(flags, kgo.CompressDisableZstd):
		why = noZstd // kgo's compressor would not compress at all
	case c.compressor != nil:
		use = c.compressor
	}
	out, used := use.Compress(dst, src, flags...)
	o.note(dynconfig.CompressionType, int32(used), why)
	return out, used
}
