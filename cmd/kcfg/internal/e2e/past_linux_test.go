package e2e

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// BenchmarkPast reports the cost of commands after 8 days of 10,000 clients that deploy daily, and of 100 jobs a minute.
// With -baseline, it also reports their ratios to another build, on a topic without shared keys. Run it with -benchtime 1x.
func BenchmarkPast(b *testing.B) {
	path := commandToMeasure(b)
	current, earlier := newLargeFleet(b, path, 10_000), newLargeFleet(b, *baselinePath, 10_000)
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

// event is a record of the reports topic.
type event struct {
	at, since            time.Time
	key, instance, name  string
	isClosed, isDeletion bool
}

func (e event) partition() int32 { return int32(crc32.ChecksumIEEE([]byte(e.instance)) % 12) }

// fleetHistory returns what a fleet has written, oldest first. It omits most of the records that compaction would remove.
func fleetHistory(now time.Time, clients int, hasSharedKeys bool) (events []event) {
	const day = 24 * time.Hour
	instances := 0
	run := func(name string, since, until time.Time) {
		instances++
		e := event{since: since, instance: fmt.Sprintf("%036d", instances), name: name}
		e.key = e.instance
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

func (f *largeFleet) publishHistory(events []event) {
	_, err := f.admin.Setup(f.Context(), admin.Setup{Interval: control.DefaultInterval})
	require.NoError(f, err)
	stored, err := f.admin.Overrides(f.Context())
	require.NoError(f, err)
	cl, err := kgo.NewClient(kgo.SeedBrokers(f.broker), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableIdempotentWrite(),
		kgo.ProducerBatchMaxBytes(8000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	require.NoError(f, err)
	defer cl.Close()
	configs, _ := sensitive.Filter(pushconfig.Defaults(pushconfig.Consumer)...)
	for _, e := range events {
		record := &kgo.Record{Topic: "_kcfg_clients", Partition: e.partition(), Key: []byte(e.key), Timestamp: e.at}
		if !e.isDeletion {
			record.Value, err = json.Marshal(&pushconfig.Report{
				Version: pushconfig.ReportVersion, Cluster: stored.Header.Cluster, Instance: e.key, User: "alice", ClientID: e.name, Group: e.name,
				Host: e.name + "-7f9c6d5b4x-" + e.instance[31:], Kind: pushconfig.Consumer, Software: "kgo/v1.22.4", Application: e.name + "@v1.0.0",
				Since: e.since, ProcessStart: e.since, IntervalMillis: control.DefaultInterval.Milliseconds(), Configs: configs,
				Accepts: dynconfig.Keys(), Closed: e.isClosed,
			})
			require.NoError(f, err)
		}
		cl.Produce(f.Context(), record, nil)
	}
	require.NoError(f, cl.Flush(f.Context()))
}
