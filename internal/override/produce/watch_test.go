package produce

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// producer adds requests and their responses to one Watch. If it overrides the codec, all batches are compressed.
type producer struct {
	*Watch
	change  Change
	broker  string
	changes int // how often Record has reported a change
}

func newProducer(change Change) *producer {
	return &producer{Watch: NewWatch(0, change), change: change}
}

func (p *producer) send() *Request {
	r := p.Add()
	r.Timeout, r.Broker, r.Compressed = produceTimeout, p.broker, Batches{hasFirst: p.change != RaisedAcks}
	return &r
}

const produceTimeout = 10 * time.Second

// respond records a response with one result for each partition.
func (p *producer) respond(r *Request, errs ...*kerr.Error) {
	partitions := make([]kmsg.ProduceResponseTopicPartition, len(errs))
	for i, err := range errs {
		partitions[i].Partition = int32(i)
		if err != nil {
			partitions[i].ErrorCode = err.Code
		}
	}
	if r.Record([]kmsg.ProduceResponseTopic{{Topic: "orders", Partitions: partitions}}, true) {
		p.changes++
	}
}

// outcome returns the problem, "unanswered", "uncertain" or an empty string.
func (p *producer) outcome() string {
	switch o := p.Outcome(); {
	case o.Problem != "":
		return o.Problem
	case o.Unanswered:
		return "unanswered"
	case o.Uncertain:
		return "uncertain"
	}
	return ""
}

func TestABadRecordCountsOnlyUntilTheBrokerHasReadTheCodec(t *testing.T) {
	for _, err := range []*kerr.Error{kerr.InvalidRecord, kerr.CorruptMessage} {
		for proof, result := range map[string]kmsg.ProduceResponseTopicPartition{
			"an accepted batch": {},
			"a named record":    {ErrorCode: err.Code, ErrorRecords: make([]kmsg.ProduceResponseTopicPartitionErrorRecord, 1)},
		} {
			p := newProducer(ReplacedCodec)
			for _, want := range []string{"uncertain", "uncertain", err.Message} {
				p.respond(p.send(), err)
				require.Equal(t, want, p.outcome())
			}
			p.send().Record([]kmsg.ProduceResponseTopic{{Topic: "orders", Partitions: []kmsg.ProduceResponseTopicPartition{result}}}, true)
			for range 5 {
				assert.Empty(t, p.outcome(), "%s after %s", err.Message, proof)
				p.respond(p.send(), err)
			}
		}
	}
}

func TestRejectionsAreBounded(t *testing.T) {
	p := newProducer(RaisedAcks)
	errs := slices.Repeat([]*kerr.Error{kerr.NotEnoughReplicas}, 2*maxRejections)
	p.respond(p.send(), errs...)
	p.respond(p.send(), errs...)
	assert.Equal(t, "NOT_ENOUGH_REPLICAS", p.outcome())
	assert.Len(t, p.rejections, maxRejections)
}

func TestOnlyTheCompressedBatchesOfAMixedRequestCount(t *testing.T) {
	const lz4 = kgo.CodecLz4
	for _, codecs := range [][]kgo.CompressionCodecType{{lz4, 0, lz4}, {0, lz4, 0}} {
		topic := kmsg.ProduceRequestTopic{Topic: "orders"}
		for i, codec := range codecs {
			batch := kmsg.RecordBatch{Attributes: int16(codec)}
			topic.Partitions = append(topic.Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(i), Records: batch.AppendTo(nil)})
		}
		body := (&kmsg.ProduceRequest{Version: 12, Topics: []kmsg.ProduceRequestTopic{topic}}).AppendTo(nil)
		batches := BatchesWith(lz4, 12, body)
		clear(body) // kgo reuses the buffer
		for i, codec := range codecs {
			assert.Equal(t, codec == lz4, batches.has(partition{Topic{Name: "orders"}, int32(i)}), codecs)
		}
	}
}
