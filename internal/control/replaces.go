package control

import (
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// replacesHeader is a record header of reports. It lists the comma-separated offsets of the client's previous
// reports in the same partition, which a reader then does not need to fetch. pushconfig.Report has the format.
const replacesHeader = "replaces"

// clusterHeader is a record header of tombstones. It holds the cluster ID, which a report has in its value.
// It is optional in format 1.
const clusterHeader = "cluster"

// maxReplacedOffsets is how many offsets the header lists. Syncs are slightly less than an interval apart, so
// one more offset is needed to cover MissedIntervals.
const maxReplacedOffsets = MissedIntervals + 1

// reportWrites tracks the partition and offsets of a client's recent reports.
type reportWrites struct {
	partitionShift uint32 // added to the key's hash, to move to another partition after a failure

	topicID   [16]byte
	partition int32
	offsets   []string
}

// headers returns the record headers for the next report. It forgets the previous offsets if the topic or
// partition has changed.
func (w *reportWrites) headers(t *topic, partition int32) []kmsg.Header {
	// Without an ID, a recreated topic cannot be detected.
	if w.topicID != t.id || w.partition != partition || !t.hasID() {
		w.topicID = t.id
		w.partition = partition
		w.offsets = nil
	}
	if w.offsets == nil {
		return nil
	}
	return []kmsg.Header{{Key: replacesHeader, Value: []byte(strings.Join(w.offsets, ","))}}
}

func (w *reportWrites) add(offset int64) {
	w.offsets = append(w.offsets[max(0, len(w.offsets)+1-maxReplacedOffsets):], strconv.FormatInt(offset, 10))
}

// replacedBy returns the offsets of the earlier reports that r replaces.
//
// Writers list the oldest offset first. If the offsets go back, the partition was truncated at that point,
// and the offsets before it may now hold the reports of other clients.
func replacedBy(r *kgo.Record) (offsets []int64) {
	later := r.Offset
	for _, text := range slices.Backward(strings.SplitN(recordHeader(r, replacesHeader), ",", maxReplacedOffsets)) {
		offset, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			continue
		}
		if offset >= later {
			break
		}
		offsets = append(offsets, offset)
		later = offset
	}
	return offsets
}

// recordHeader returns the value of a record header, or an empty string if r has no such header.
func recordHeader(r *kgo.Record, key string) string {
	for _, h := range r.Headers {
		if h.Key == key {
			return string(h.Value)
		}
	}
	return ""
}
