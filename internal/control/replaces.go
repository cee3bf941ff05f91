package control

import (
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// replacesHeader is a header of a report's record: the offsets of the client's last reports in
// the same partition, with commas between them. A reader need not fetch those.
const replacesHeader = "replaces"

// mostReplaced is how many offsets the header has. Visits are a little less than an interval apart.
const mostReplaced = MissedIntervals + 1

// written is where the reports of a client went.
type written struct {
	shift uint32 // how many partitions the reports have moved on after failures

	topic     [16]byte
	partition int32
	offsets   []string
}

// headers returns those of the next record for a partition.
func (w *written) headers(t *topic, partition int32) []kmsg.Header {
	if w.topic != t.id || w.partition != partition || t.idText() == "" { // without an id it may be a new topic
		w.topic, w.partition, w.offsets = t.id, partition, nil
	}
	if w.offsets == nil {
		return nil
	}
	return []kmsg.Header{{Key: replacesHeader, Value: []byte(strings.Join(w.offsets, ","))}}
}

func (w *written) add(offset int64) {
	w.offsets = append(w.offsets[max(0, len(w.offsets)+1-mostReplaced):], strconv.FormatInt(offset, 10))
}

// replacedBy returns the offsets that a record replaces.
func replacedBy(r *kgo.Record) (offsets []int64) {
	if i := slices.IndexFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == replacesHeader }); i >= 0 {
		for _, text := range strings.SplitN(string(r.Headers[i].Value), ",", mostReplaced) {
			if offset, err := strconv.ParseInt(text, 10, 64); err == nil && offset < r.Offset {
				offsets = append(offsets, offset)
			}
		}
	}
	return offsets
}
