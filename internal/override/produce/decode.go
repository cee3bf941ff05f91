package produce

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Batches is a set of the batches in one request. Most requests have all of their batches in the set or none, and
// then it needs no map.
type Batches struct {
	hasFirst bool
	differs  map[partition]bool // from the first batch
}

func (s Batches) has(p partition) bool { return s.hasFirst != s.differs[p] }

func (s Batches) isEmpty() bool { return !s.hasFirst && len(s.differs) == 0 }

// BatchesWith returns the batches in the body of a Produce request that use the codec. kgo sends a batch uncompressed
// if the codec does not shrink it.
func BatchesWith(codec kgo.CompressionCodecType, version int16, body []byte) (batches Batches) {
	const codecOffset, codecMask = 22, 7 // in a record batch, the low bits of the attributes
	req := kmsg.ProduceRequest{Version: version}
	if req.UnsafeReadFrom(body) != nil {
		return batches
	}
	for i, t := range req.Topics {
		for j, p := range t.Partitions {
			usesCodec := len(p.Records) > codecOffset && kgo.CompressionCodecType(p.Records[codecOffset]&codecMask) == codec
			switch {
			case i == 0 && j == 0:
				batches.hasFirst = usesCodec
			case usesCodec != batches.hasFirst:
				if batches.differs == nil {
					batches.differs = make(map[partition]bool)
				}
				batches.differs[partition{Topic{strings.Clone(t.Topic), t.TopicID}, p.Partition}] = true // kgo reuses its buffer
			}
		}
	}
	return batches
}

// DecodeResponse decodes the bytes after the correlation ID. It returns nil if they are invalid.
func DecodeResponse(version int16, body []byte) []kmsg.ProduceResponseTopic {
	resp := kmsg.ProduceResponse{Version: version}
	in := kbin.Reader{Src: body}
	if resp.IsFlexible() {
		kmsg.SkipTags(&in)
	}
	if resp.ReadFrom(in.Src) != nil {
		return nil
	}
	return resp.Topics
}
