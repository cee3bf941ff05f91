package control

import (
	"fmt"
	"hash/maphash"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAFullPartitionIsNoticedWhateverTheSizeOfItsReports(t *testing.T) {
	for _, valueBytes := range []int{300, 600, 3000} {
		r := &kgo.Record{Key: make([]byte, 36), Value: make([]byte, valueBytes), Timestamp: time.Now()}
		r.Headers = []kgo.RecordHeader{{Key: replacesHeader, Value: []byte("1234567,1234568")}}
		encoded := kmsg.Record{Length: int32(valueBytes), Key: r.Key, Value: r.Value, Headers: []kmsg.Header{kmsg.Header(r.Headers[0])}}
		batchBytes := len((&kmsg.RecordBatch{Records: encoded.AppendTo(nil)}).AppendTo(nil))

		// The reader has seen an eighth of a full partition, and skips the reports because they are too old.
		sample := int64(ReportsPartitionBytes / batchBytes / 8)
		past, read := pastReports{seed: maphash.MakeSeed()}, offsetRange{end: 1 + sample, since: r.Timestamp.Add(time.Hour)}
		for range sample {
			past.add([]*kgo.Record{r}, nil, &read)
		}
		for eighths, isFull := range map[int64]bool{8: true, 6: false} {
			got := read.wasCutBySize(&cursor{firstStart: 1, end: 1 + eighths*sample})
			assert.Equal(t, isFull, got, fmt.Sprint(eighths, " eighths of ", valueBytes, " bytes"))
		}
	}
}
