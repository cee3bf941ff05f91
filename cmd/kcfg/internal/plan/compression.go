package plan

import (
	"slices"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// codecStrength ranks codecs by their typical compression ratio. Which of two codecs with the same rank
// compresses better depends on the data.
var codecStrength = map[string]int{"none": 0, "snappy": 1, "lz4": 1, "gzip": 2, "zstd": 2}

// getsWeakerCodec reports whether the client's batches may grow. A return to the configured codec
// does not count, because a rollback must always be possible.
func (c *Client) getsWeakerCodec() bool {
	return c.Key == dynconfig.CompressionType && c.InForce != c.Own && codecStrength[c.InForce] < codecStrength[c.Now]
}

// replacesStrongerCodec reports whether a change sets a weaker codec than the override that it replaces. The
// guard uses it for a cluster without reports, where the configured codecs are unknown.
func replacesStrongerCodec(o dynconfig.Override) bool {
	next := newValue(o.Setting)
	return o.Key == dynconfig.CompressionType && next != "" && codecStrength[next] < codecStrength[newValue(o.Before)]
}

func weakerCodecObjection(from, to string) Objection {
	return Objection{weakerCodec, to + " compresses less than " + from + ", so batches may exceed the topic's max.message.bytes and fail with MESSAGE_TOO_LARGE"}
}

// compressionNotes returns what an operator should know before a change of compression.type.
func compressionNotes(changed []dynconfig.Override) []string {
	setsZstd := func(o dynconfig.Override) bool {
		return o.Key == dynconfig.CompressionType && newValue(o.Setting) == "zstd"
	}
	if slices.ContainsFunc(changed, setsZstd) {
		return []string{"Consumers older than Kafka 2.1 cannot read zstd. A rollback does not recompress the records already written."}
	}
	return nil
}
