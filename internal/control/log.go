package control

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// maxFetch is what one Fetch asks for, and so the memory that reading a topic takes.
const maxFetch = 1 << 20

// maxUnpacked is the same for topics that the brokers compress.
const maxUnpacked = 4 << 20

var errBadAnswer = errors.New("the broker's response is invalid")

// record is one that is to be written; a nil value is a null.
type record struct{ key, value []byte }

// batch encodes a record as a batch.
func batch(now time.Time, r kmsg.Record) []byte {
	b := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		FirstTimestamp: now.UnixMilli(), MaxTimestamp: now.UnixMilli(),
		NumRecords: 1,
	}
	r.Length = int32(len(r.AppendTo(nil)) - 1) // without the length itself, here a 0 of one byte
	b.Records = r.AppendTo(nil)
	const sizeEnd, crcAt, crcEnd = 12, 17, 21
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[sizeEnd-4:], uint32(len(raw)-sizeEnd))
	binary.BigEndian.PutUint32(raw[crcAt:], crc32.Checksum(raw[crcEnd:], crc32.MakeTable(crc32.Castagnoli)))
	return raw
}

// produce appends a record to a partition, through a client of its leader, and waits for
// every replica in sync. It returns the offset.
func produce(ctx context.Context, leader *broker, t *topic, partition int32, r kmsg.Record) (int64, error) {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 10_000
	rt := kmsg.NewProduceRequestTopic()
	rt.Topic, rt.TopicID = t.name, t.id
	rp := kmsg.NewProduceRequestTopicPartition()
	rp.Partition, rp.Records = partition, batch(time.Now(), r)
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return 0, t.failed("Produce", err)
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, t.failed("Produce", errBadAnswer)
	}
	got := resp.Topics[0].Partitions[0]
	if got.LogAppendTime > 0 {
		leader.clock.set(time.UnixMilli(got.LogAppendTime))
	}
	return got.BaseOffset, t.refused("Produce", "Write", got.ErrorCode)
}

// The isolation levels of fetch.
const (
	uncommitted = 0
	committed   = 1
)

// fetch reads a partition from an offset on, through a client of its leader, and returns
// the offset to go on at and the end of what can be read. Batches that it cannot read
// are skipped, with an error for the log.
func fetch(ctx context.Context, leader *broker, t *topic, partition int32, from int64, maxBytes int32, isolation int8) (records []*kgo.Record, next, end int64, skipped, err error) {
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxBytes, req.IsolationLevel, req.SessionEpoch = 0, maxBytes, isolation, -1
	rt := kmsg.NewFetchRequestTopic()
	rt.Topic, rt.TopicID = t.name, t.id
	rp := kmsg.NewFetchRequestTopicPartition()
	rp.Partition, rp.FetchOffset, rp.PartitionMaxBytes = partition, from, maxBytes
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	resp, err := req.RequestWith(ctx, leader)
	// The answer to a Fetch beyond a quota has no topics.
	for err == nil && resp.ErrorCode == 0 && resp.ThrottleMillis > 0 && len(resp.Topics) == 0 {
		until := time.Now().Add(time.Duration(resp.ThrottleMillis) * time.Millisecond)
		if deadline, ok := ctx.Deadline(); ok && deadline.Before(until) {
			return nil, from, 0, nil, t.failed("Fetch", &ThrottledError{until})
		}
		resp, err = req.RequestWith(ctx, leader) // kgo waits for the end of the throttle
	}
	if err != nil {
		return nil, from, 0, nil, t.failed("Fetch", err)
	}
	if err := t.refused("Fetch", "Read", resp.ErrorCode); err != nil {
		return nil, from, 0, nil, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return nil, from, 0, nil, t.failed("Fetch", errBadAnswer)
	}
	got := &resp.Topics[0].Partitions[0]
	if err := t.refused("Fetch", "Read", got.ErrorCode); err != nil {
		return nil, from, 0, nil, err
	}
	unpack := &bounded{Decompressor: leader.decompressor}
	fp, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{
		Offset: from, IsolationLevel: kgo.ReadCommitted(), Topic: t.name, Partition: partition,
	}, got, unpack, nil)
	if n := len(fp.Records); n > 0 {
		leader.clock.passed(fp.Records[n-1])
	}
	if fp.Err != nil && !unpack.stopped {
		next, skipped = batchEnd(got.RecordBatches, next), fp.Err
	}
	if len(got.RecordBatches) == 0 || next <= from {
		next = max(from, got.LastStableOffset) // what was here is compacted away
	}
	return fp.Records, next, got.LastStableOffset, skipped, nil
}

// bounded leaves the rest of an answer for the next Fetch once it has unpacked enough: many small
// batches could fill the memory.
type bounded struct {
	kgo.Decompressor
	unpacked int
	stopped  bool
}

// Decompress unpacks a batch.
func (b *bounded) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if b.stopped = b.unpacked >= maxUnpacked; b.stopped {
		return nil, io.ErrShortBuffer
	}
	out, err := b.Decompressor.Decompress(src, codec)
	b.unpacked += len(out)
	return out, err
}

// batchEnd returns the offset behind the batch that has the given offset.
func batchEnd(batches []byte, offset int64) int64 {
	const lastDelta = 23
	for len(batches) >= lastDelta+4 {
		end := int64(binary.BigEndian.Uint64(batches)) + int64(binary.BigEndian.Uint32(batches[lastDelta:])) + 1
		if end > offset {
			return end
		}
		size := 12 + int64(binary.BigEndian.Uint32(batches[8:]))
		if size > int64(len(batches)) {
			break
		}
		batches = batches[size:]
	}
	return offset
}

// The special times of offsetAt, and what it returns where no record is so late.
const (
	earliest = -2
	latest   = -1
)

// offsetAt returns the offset of the first record that is not older than a time in
// milliseconds, or the end if there is none.
func offsetAt(ctx context.Context, leader *broker, t *topic, partition int32, millis int64) (int64, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.IsolationLevel = 1
	rt := kmsg.NewListOffsetsRequestTopic()
	rt.Topic = t.name
	rp := kmsg.NewListOffsetsRequestTopicPartition()
	rp.Partition, rp.Timestamp = partition, millis
	rt.Partitions = append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return 0, t.failed("ListOffsets", err)
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, t.failed("ListOffsets", errBadAnswer)
	}
	got := resp.Topics[0].Partitions[0]
	if err := t.refused("ListOffsets", "Describe", got.ErrorCode); err != nil {
		return 0, err
	}
	if got.Offset < 0 && millis != latest {
		return offsetAt(ctx, leader, t, partition, latest)
	}
	return got.Offset, nil
}

// failed says which request about the topic failed.
func (t *topic) failed(request string, err error) error {
	return fmt.Errorf("%s of topic %s: %w", request, t.name, err)
}

// refused returns the error of a code that a broker answered.
func (t *topic) refused(request, operation string, code int16) error {
	if code == 0 {
		return nil
	}
	err := cfgerrors.FromCode(code, "")
	if e, ok := errors.AsType[*cfgerrors.AuthorizationError](err); ok {
		e.Operation, e.Resource = operation, "topic "+t.name
	}
	return t.failed(request, err)
}
