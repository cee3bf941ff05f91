package pushconfig

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// groupID returns the name of the share group or consumer group. kgo does not allow a client to have both.
func groupID(v *optionView) any {
	return nonEmpty(cmp.Or(optValue[string](v, kgo.ShareGroup), optValue[string](v, kgo.ConsumerGroup)))
}

// autoCommit reports whether the client commits offsets automatically. A client without a group does not.
// Neither does a transactional client, which commits offsets in its transactions. kgo sets
// DisableAutoCommit for a transactional client only after OnNewClient, so the transactional ID is checked
// too.
func autoCommit(v *optionView) any {
	return optValue[string](v, kgo.ConsumerGroup) != "" && optValue[string](v, kgo.TransactionalID) == "" && !optValue[bool](v, kgo.DisableAutoCommit)
}

func isolationLevel(v *optionView) any {
	names := map[int8]any{0: "read_uncommitted", 1: "read_committed"}
	return names[optValue[int8](v, kgo.FetchIsolationLevel)]
}

// isDefaultPartitionBytes reports whether FetchMaxPartitionBytes has its default, or kgo lowered the
// default to FetchMaxBytes. An application that sets both options to the same lower value looks identical,
// but that case is less likely.
func isDefaultPartitionBytes(v *optionView) bool {
	configured := optValue[int32](v, kgo.FetchMaxPartitionBytes)
	defaultValue := optValue[int32](v.reference, kgo.FetchMaxPartitionBytes)
	return configured == defaultValue || configured < defaultValue && configured == optValue[int32](v, kgo.FetchMaxBytes)
}

// maxPollInterval returns how long a rebalance waits for a member. Share groups have no such timeout.
func maxPollInterval(v *optionView) any {
	if !v.kind.Has(Consumer) {
		return nil
	}
	return fromOption(kgo.RebalanceTimeout)(v)
}

// maxPollRecords returns how many records a share consumer requests per fetch. kgo requests 500 if
// ShareMaxRecords is not set.
func maxPollRecords(v *optionView) any {
	if !v.kind.Has(Share) {
		return nil
	}
	if n := optValue[int32](v, kgo.ShareMaxRecords); n > 0 {
		return n
	}
	return int32(500)
}

func acquireMode(v *optionView) any {
	if optValue[bool](v, kgo.ShareMaxRecordsStrict) {
		return "record_limit"
	}
	return "batch_optimized"
}

// offsetReset returns where the client starts in a partition without a valid offset. Kafka has one key for what kgo
// divides among the start offset, the reset offset and the offsets of assigned partitions. The start offset decides,
// unless one of the others skips records.
func offsetReset(v *optionView) any {
	value := formatOffset(optValue[kgo.Offset](v, kgo.ConsumeStartOffset))
	for _, o := range otherOffsets(v) {
		switch {
		case formatOffset(o) == "latest":
			return "latest"
		case value == "earliest" && countsFromEnd(o):
			value = nil
		}
	}
	return value
}

// otherOffsets returns the offsets of the assigned partitions, and the reset offset if the client ever resets.
func otherOffsets(v *optionView) (offsets []kgo.Offset) {
	for _, partitions := range optValue[map[string]map[int32]kgo.Offset](v, kgo.ConsumePartitions) {
		offsets = slices.AppendSeq(offsets, maps.Values(partitions))
	}
	// NoResetOffset is at the end too, but fails the partition instead of moving there.
	withoutPosition := func(o kgo.Offset) kgo.Offset { return o.AtEnd().Relative(0).WithEpoch(-1) }
	if reset := optValue[kgo.Offset](v, kgo.ConsumeResetOffset); withoutPosition(reset) != withoutPosition(kgo.NoResetOffset()) {
		offsets = append(offsets, reset)
	}
	return offsets
}

// countsFromEnd reports whether o is at the end, relative to the end, or a lookback.
func countsFromEnd(o kgo.Offset) bool {
	at := o.EpochOffset().Offset
	return at == kgo.NewOffset().AtEnd().EpochOffset().Offset || at == kgo.LookbackOffset(0).EpochOffset().Offset
}

func isDefaultOffsetReset(v *optionView) bool {
	return unchanged(kgo.ConsumeStartOffset, kgo.ConsumeResetOffset)(v) && offsetReset(v) == offsetReset(v.reference)
}

// formatOffset returns o as a value of auto.offset.reset. It returns nil for an exact offset, a relative
// offset or a timestamp, which that key cannot express.
func formatOffset(o kgo.Offset) any {
	at := o.EpochOffset().Offset
	if at == kgo.LookbackOffset(0).EpochOffset().Offset {
		return formatLookback(o)
	}
	// EpochOffset does not show whether the number is a timestamp or has a relative part. Relative(0)
	// clears both, so it changes only offsets of those two forms.
	if o != o.Relative(0) {
		return nil
	}
	names := map[int64]any{
		kgo.NewOffset().AtStart().EpochOffset().Offset:     "earliest",
		kgo.NewOffset().AtEnd().EpochOffset().Offset:       "latest",
		kgo.NewOffset().AtCommitted().EpochOffset().Offset: "none",
	}
	return names[at]
}

// formatLookback formats a lookback offset, which starts a given duration before the newest record. kgo
// exposes the duration only in the offset's JSON, and truncates it to whole milliseconds.
func formatLookback(o kgo.Offset) any {
	var decoded struct{ Lookback string }
	b, err := json.Marshal(o)
	if err != nil || json.Unmarshal(b, &decoded) != nil {
		return nil
	}
	d, err := time.ParseDuration(decoded.Lookback)
	if err != nil {
		return nil
	}
	return "by_duration:PT" + strconv.FormatFloat(d.Truncate(time.Millisecond).Seconds(), 'f', -1, 64) + "S"
}
