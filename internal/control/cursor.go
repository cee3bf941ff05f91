package control

import (
	"context"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// cursor is a reader's position in a partition.
type cursor struct {
	// next is the next offset to fetch. It only moves past batches that a broker has returned, so that empty
	// responses cannot make the reader skip records.
	next int64
	// end is where the partition ended at the last complete read. It is after next if compaction has removed
	// the last records.
	end int64
	// last is the last batch that was read, if the topic is fetched by name. Such a Fetch also succeeds on a
	// recreated topic, so each read starts at this batch to verify that the partition is still the same.
	last batch
}

// read passes the committed records up to the partition's current end to add. skipErr is set if a batch could
// not be decoded. After an error, the next call continues where this call stopped, except that
// kerr.OffsetOutOfRange means that the position is no longer valid and the caller must start over.
func (c *cursor) read(ctx context.Context, leader *broker, t *topic, partition int32, add func(records []*kgo.Record, skipErr error)) error {
	verify := c.last != batch{}
	for end := int64(math.MaxInt64); c.next < end; verify = false {
		from := c.next
		if verify {
			from = c.last.start
		}
		f, err := fetch(ctx, leader, t, partition, fetchOptions{from: from, maxBytes: maxFetchBytes, knownEnd: c.end})
		if err != nil {
			return err
		}
		if verify && len(f.batches) > 0 && f.batches[0] != c.last {
			return t.requestError("Fetch", kerr.OffsetOutOfRange)
		}
		if verify && f.end < c.next {
			return c.shorterPartitionError(ctx, leader, t, partition)
		}
		if f.next > c.next {
			add(slices.DeleteFunc(f.records, func(r *kgo.Record) bool { return r.Offset < c.next }), f.skipErr)
			c.advance(f)
		}
		if f.next == from {
			c.end = max(c.next, f.end)
			return nil
		}
		end = min(end, f.end)
	}
	c.end = c.next
	return nil
}

// shorterPartitionError returns the error for a Fetch whose end is before the cursor. Either the topic was
// recreated, or a new leader has yet to catch up. Unlike Fetch, ListOffsets fails in the second case (KIP-207).
func (c *cursor) shorterPartitionError(ctx context.Context, leader *broker, t *topic, partition int32) error {
	end, err := offsetAt(ctx, leader, t, partition, latest)
	switch {
	case err != nil:
		return err
	case end < c.next:
		return t.requestError("Fetch", kerr.OffsetOutOfRange)
	}
	return t.requestError("Fetch", kerr.OffsetNotAvailable)
}

// advance moves the cursor past the batches that f has consumed.
func (c *cursor) advance(f fetched) {
	c.next = f.next
	c.last = batch{}
	for _, b := range f.batches {
		if f.byName && b.end <= f.next {
			c.last = b
		}
	}
}
