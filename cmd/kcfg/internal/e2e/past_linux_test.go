package e2e

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// BenchmarkPast reports the cost of commands after 8 days of 10,000 clients that deploy daily, and of 100 jobs a minute.
// With -baseline, it also reports their ratios to another build, on a topic without shared keys. Run it with -benchtime 1x.
func BenchmarkPast(b *testing.B) {
	path := commandToMeasure(b)
	current := newFleetWithInterval(b, path, 10_000, control.DefaultInterval)
	earlier := newFleetWithInterval(b, *baselinePath, current.clients, control.DefaultInterval)
	now := time.Now()
	current.publishHistory(compacted(fleetHistory(now, current.clients, true), now))
	if *baselinePath != "" {
		earlier.publishHistory(slices.DeleteFunc(fleetHistory(now, earlier.clients, false), func(e event) bool { return now.Sub(e.at) > uncompacted }))
	}
	reports, err := current.admin.ReportsWithPast(b.Context())
	require.NoError(b, err)
	require.Len(b, reports.Clients, current.clients)
	require.Less(b, reports.Since, now.Add(-7*24*time.Hour))
	for _, command := range []string{"status", "check"} {
		b.Run(command, func(b *testing.B) {
			var cpu, peak, cpuRatio, peakRatio []float64
			for range 9 {
				u := measureRead(b, path, current.broker, command)
				cpu, peak = append(cpu, u.cpu.Seconds()), append(peak, u.peakMiB)
				if *baselinePath != "" {
					baseline := measureRead(b, *baselinePath, earlier.broker, command)
					cpuRatio, peakRatio = append(cpuRatio, float64(u.cpu)/float64(baseline.cpu)), append(peakRatio, u.peakMiB/baseline.peakMiB)
				}
			}
			b.ReportMetric(0, "ns/op")
			for unit, values := range map[string][]float64{"cpu-s": cpu, "MiB": peak, "cpu/baseline": cpuRatio, "MiB/baseline": peakRatio} {
				if slices.Sort(values); len(values) > 0 {
					b.ReportMetric(values[len(values)/2], unit)
				}
			}
		})
	}
}

// uncompacted is the age up to which a healthy cleaner can leave records: the compaction lag, and one segment.
const uncompacted = 35 * time.Minute

const reportPartitions = 12

// event is a record of the reports topic.
type event struct {
	at, since, processStart time.Time
	key, instance, name     string
	isClosed, isDeletion    bool
}

func (e event) partition() int32 {
	return int32(crc32.ChecksumIEEE([]byte(e.instance)) % reportPartitions)
}

// fleetHistory returns what a fleet has written, oldest first. It omits most of the records that compaction would remove.
func fleetHistory(now time.Time, clients int, hasSharedKeys bool) (events []event) {
	const day = 24 * time.Hour
	instances := 0
	run := func(name string, since, until time.Time) {
		instances++
		e := event{since: since, instance: fmt.Sprintf("%036d", instances), name: name}
		if e.key = e.instance; hasSharedKeys {
			e.processStart = since
		}
		for e.at = since; e.at.Before(until) && e.at.Before(now); e.at = e.at.Add(control.DefaultInterval) {
			if now.Sub(e.at) < uncompacted+control.DefaultInterval {
				events = append(events, e)
			}
		}
		if e.at, e.isClosed = until, true; until.After(now) {
			return
		}
		shared, tombstone := e, e
		shared.key, tombstone.isDeletion = "last-run-"+name, true
		if hasSharedKeys {
			events = append(events, shared, e, tombstone)
		} else {
			events = append(events, e)
		}
	}
	for i := range clients {
		for since := now.Add(-control.Memory - day*time.Duration(i+1)/time.Duration(clients+1)); since.Before(now); since = since.Add(day) {
			run(fmt.Sprintf("app-%d-worker", i/clientsPerApplication), since, since.Add(day))
		}
	}
	for i := range 100 * 25 * 60 {
		until := now.Add(-time.Duration(i) * time.Minute / 100)
		run(fmt.Sprintf("job-%d-export", i%100), until.Add(-time.Second), until)
	}
	slices.SortStableFunc(events, func(a, b event) int { return a.at.Compare(b.at) })
	return events
}

// compacted returns the events that Kafka keeps just before its cleaner runs again.
func compacted(events []event, now time.Time) (kept []event) {
	type slot struct {
		partition int32
		key       string
	}
	isReplaced := make(map[slot]bool)
	for _, e := range slices.Backward(events) {
		age, s := now.Sub(e.at), slot{e.partition(), e.key}
		if !isReplaced[s] && age < control.Memory && (!e.isDeletion || age < 24*time.Hour) {
			kept = append(kept, e)
		}
		isReplaced[s] = isReplaced[s] || age > uncompacted
	}
	slices.Reverse(kept)
	return kept
}

// publishHistory writes the events in the batches in which their clients wrote them.
func (f *largeFleet) publishHistory(events []event) {
	stored, err := f.admin.Overrides(f.Context())
	require.NoError(f, err)
	configs, _ := sensitive.Filter(pushconfig.Defaults(pushconfig.Consumer)...)
	var batches [reportPartitions][]kmsg.RecordBatch
	var ends [reportPartitions]int
	var previous event
	offsets := make(map[string][]string)
	for _, e := range events {
		p, record := e.partition(), kmsg.Record{Key: []byte(e.key)}
		if earlier := offsets[e.key]; e.key == e.instance && !e.isDeletion {
			record.Headers = []kmsg.Header{{Key: "replaces", Value: []byte(strings.Join(earlier, ","))}}
			offsets[e.key] = append(earlier[max(0, len(earlier)-control.MissedIntervals):], strconv.Itoa(ends[p]))
		}
		if !e.isDeletion {
			record.Value, err = json.Marshal(&pushconfig.Report{
				Version: pushconfig.ReportVersion, Cluster: stored.Header.Cluster, Instance: e.key, User: "alice", ClientID: e.name, Group: e.name,
				Host: e.name + "-7f9c6d5b4x-" + e.instance[31:], Kind: pushconfig.Consumer, Software: "kgo/v1.22.4", Application: e.name + "@v1.0.0",
				Since: e.since, ProcessStart: e.processStart, IntervalMillis: control.DefaultInterval.Milliseconds(), Configs: configs,
				Accepts: dynconfig.Keys(), Closed: e.isClosed,
			})
			require.NoError(f, err)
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
	f.produceBatches(batches[:])
}

// produceBatches writes the batches of each partition of the reports topic unchanged, which a producer cannot do.
func (f *largeFleet) produceBatches(batches [][]kmsg.RecordBatch) {
	const topic = "_kcfg_clients"
	topics, err := kadm.NewClient(f.producer).ListTopics(f.Context(), topic)
	require.NoError(f, err)
	for i := 0; ; i++ {
		rt := kmsg.ProduceRequestTopic{Topic: topic, TopicID: topics[topic].ID}
		for p := range batches {
			if i < len(batches[p]) {
				raw := batches[p][i].AppendTo(nil)
				binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
				binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
				rt.Partitions = append(rt.Partitions, kmsg.ProduceRequestTopicPartition{Partition: int32(p), Records: raw})
			}
		}
		if len(rt.Partitions) == 0 {
			return
		}
		_, err := (&kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{rt}}).RequestWith(f.Context(), f.producer)
		require.NoError(f, err)
	}
}
