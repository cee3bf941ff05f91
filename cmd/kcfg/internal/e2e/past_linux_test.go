package e2e

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/control"
)

// publishWithPast stores the overrides, and what remains of the days in which the clients deploy daily, and jobs run. In an aged
// fleet, every fourth client is killed instead of closed, and the topic is as old as Kafka lets it become.
func (f *largeFleet) publishWithPast(isAged bool) {
	now, retention := time.Now(), control.Memory
	if isAged {
		retention = 10 * day // retention deletes only whole segments
	}
	f.hasPast = true
	f.produceBatches(f.encodeHistory(compacted(fleetHistory(now, f.clients, retention, isAged), now, retention)), now)
}

// uncompacted is the age up to which a healthy cleaner can leave records: the compaction lag, and one segment.
const uncompacted = 35 * time.Minute

const reportPartitions = 12

// event is a record of the reports topic.
type event struct {
	at, since            time.Time
	key, instance        string
	app, order           int
	isClosed, isDeletion bool
}

func (e event) partition() int32 {
	return int32(crc32.ChecksumIEEE([]byte(e.instance)) % reportPartitions)
}

// fleetHistory returns what a fleet has written, oldest first. It omits most of the records that compaction would remove.
func fleetHistory(now time.Time, clients int, retention time.Duration, hasKilledClients bool) (events []event) {
	instances := 0
	run := func(app int, since, until time.Time) {
		instances++
		e := event{since: since, instance: fmt.Sprintf("%036d", instances), app: app}
		e.key = e.instance
		isKilled := hasKilledClients && instances%4 == 0
		for e.at = since; e.at.Before(until) && e.at.Before(now); e.at = e.at.Add(control.DefaultInterval) {
			if now.Sub(e.at) < uncompacted+control.DefaultInterval || isKilled && until.Sub(e.at) <= control.DefaultInterval {
				events = append(events, e)
			}
		}
		if e.at, e.isClosed = until, true; until.After(now) || isKilled {
			return
		}
		shared, tombstone := e, e
		shared.key, tombstone.isDeletion = "last-run-"+strconv.Itoa(app), true
		events = append(events, shared, e, tombstone)
	}
	run(-1, now.Add(-10*time.Hour), now.Add(-10*time.Hour+time.Second)) // the nightly job
	for i := range clients {
		for since := now.Add(-retention - day*time.Duration(i+1)/time.Duration(clients+1)); since.Before(now); since = since.Add(day) {
			run(i/clientsPerApplication, since, since.Add(day))
		}
	}
	jobs := min(100, clients/100) // each runs once a minute
	for i := range jobs * 25 * 60 {
		until := now.Add(-time.Duration(i) * time.Minute / time.Duration(jobs))
		run(clients/clientsPerApplication+i%jobs, until.Add(-time.Second), until)
	}
	for i := range events {
		events[i].order = i
	}
	slices.SortFunc(events, func(a, b event) int { return cmp.Or(a.at.Compare(b.at), a.order-b.order) }) // a stable sort is slow
	return events
}

// compacted returns the events that Kafka keeps just before its cleaner runs again.
func compacted(events []event, now time.Time, retention time.Duration) (kept []event) {
	type slot struct {
		partition int32
		key       string
	}
	isReplaced := make(map[slot]bool)
	for _, e := range slices.Backward(events) {
		age, s := now.Sub(e.at), slot{e.partition(), e.key}
		if !isReplaced[s] && age < retention && (!e.isDeletion || age < day) {
			kept = append(kept, e)
		}
		isReplaced[s] = isReplaced[s] || age > uncompacted
	}
	slices.Reverse(kept)
	return kept
}

// encodeHistory stores the overrides, and returns the events of each partition, in the batches in which their clients wrote them.
func (f *largeFleet) encodeHistory(events []event) [][]kmsg.RecordBatch {
	report := f.storeOverrides()
	var batches [reportPartitions][]kmsg.RecordBatch
	var ends [reportPartitions]int
	var previous event
	offsets, running := make(map[string][]string), make(map[string][]byte) // by instance
	for _, e := range events {
		p, record := e.partition(), kmsg.Record{Key: []byte(e.key)}
		if earlier := offsets[e.key]; e.key == e.instance && !e.isDeletion {
			record.Headers = []kmsg.Header{{Key: "replaces", Value: []byte(strings.Join(earlier, ","))}}
			offsets[e.key] = append(earlier[max(0, len(earlier)-control.MissedIntervals):], strconv.Itoa(ends[p]))
		}
		if !e.isClosed {
			record.Value = running[e.instance]
		}
		if !e.isDeletion && record.Value == nil {
			r := report(max(e.app, 0), e.instance)
			if e.app < 0 {
				makeNightlyJob(r)
			}
			r.Instance, r.Since, r.ProcessStart, r.Closed = e.key, e.since, e.since, e.isClosed
			var err error
			record.Value, err = json.Marshal(r)
			require.NoError(f, err)
			running[e.instance] = record.Value
		}
		if e.instance != previous.instance || !e.at.Equal(previous.at) {
			at := e.at.UnixMilli()
			batches[p] = append(batches[p], kmsg.RecordBatch{
				Magic: 2, PartitionLeaderEpoch: -1, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1, FirstTimestamp: at, MaxTimestamp: at,
			})
		}
		b := &batches[p][len(batches[p])-1]
		record.OffsetDelta, b.LastOffsetDelta = b.NumRecords, b.NumRecords
		record.Length = int32(len(record.AppendTo(nil)) - 1)
		b.Records = record.AppendTo(b.Records)
		b.NumRecords++
		ends[p]++
		previous = e
	}
	return batches[:]
}

// produceBatches writes the batches of each partition of the reports topic as they are, which a producer cannot do. It moves
// their timestamps from asOf to the present, because the clients of a large fleet would fall silent while it is encoded.
func (f *largeFleet) produceBatches(batches [][]kmsg.RecordBatch, asOf time.Time) {
	delay := time.Since(asOf).Milliseconds()
	const topic = "_kcfg_clients"
	topics, err := kadm.NewClient(f.producer).ListTopics(f.Context(), topic)
	require.NoError(f, err)
	for i := 0; ; i++ {
		rt := kmsg.ProduceRequestTopic{Topic: topic, TopicID: topics[topic].ID}
		for p := range batches {
			if i >= len(batches[p]) {
				continue
			}
			b := &batches[p][i]
			b.FirstTimestamp, b.MaxTimestamp = b.FirstTimestamp+delay, b.MaxTimestamp+delay
			raw := b.AppendTo(nil)
			b.Records = nil // saves gigabytes
			binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
			binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
			rt.Partitions = append(rt.Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(p), Records: raw})
		}
		if len(rt.Partitions) == 0 {
			return
		}
		_, err := (&kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{rt}}).RequestWith(f.Context(), f.producer)
		require.NoError(f, err)
	}
}
