//go:build synctests

package cli

import (
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/timex"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// produceReports writes reports to the reports topic, as clients do.
func (fx *fixture) produceReports(all ...pushconfig.Report) {
	fx.Helper()
	cl, err := kgo.NewClient(append(fx.clientOpts, kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	require.NoError(fx, err)
	defer cl.Close()
	for _, r := range all {
		b, err := json.Marshal(r)
		require.NoError(fx, err)
		require.NoError(fx, cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "_kcfg_clients", Key: []byte(r.Instance), Value: b, Timestamp: time.Now().Add(fx.clockOffset)}).FirstErr())
	}
}

// newReport returns the report of a consumer of the user alice. If modify is not nil, it edits the report.
func newReport(instance string, modify func(*pushconfig.Report)) pushconfig.Report {
	r := pushconfig.Report{
		Version:        1,
		Cluster:        "kfake",
		Instance:       instance,
		User:           "alice",
		ClientID:       "orders",
		Group:          "billing",
		Host:           "host-1",
		Kind:           pushconfig.Consumer,
		Software:       "kgo/v1.22.4",
		Application:    "github.com/example/orders/v2@v2.1.0",
		Since:          time.Now(),
		IntervalMillis: 60_000,
		Accepts:        []string{"heartbeat.interval.ms", "session.timeout.ms"},
		Limits:         pushconfig.Limits{MinSessionTimeoutMillis: 6000, MaxSessionTimeoutMillis: 1800000},
		Configs:        configs("client.id=orders", "fetch.min.bytes", "heartbeat.interval.ms", "session.timeout.ms"),
	}
	if modify != nil {
		modify(&r)
	}
	return r
}

// configs builds the configs of a report. Each argument is key=value, or only a key for its default value.
func configs(args ...string) []sensitive.Clean {
	defaults := map[string]string{"fetch.min.bytes": "1", "heartbeat.interval.ms": "3000", "session.timeout.ms": "45000", "acks": "all"}
	var entries []sensitive.Entry
	for _, arg := range args {
		key, value, hasValue := strings.Cut(arg, "=")
		if !hasValue {
			value = defaults[key]
		}
		entries = append(entries, sensitive.Entry{Key: key, Value: value, Type: pushconfig.TypeOf(key), IsDefault: !hasValue})
	}
	clean, _ := sensitive.Filter(entries...)
	return clean
}

// reportWith writes the report of a client of alice that has the given configs and accepts every key.
func (fx *fixture) reportWith(text string, overrides ...pushconfig.Override) {
	fx.produceReports(newReport("one", func(r *pushconfig.Report) {
		r.Kind = pushconfig.Producer | pushconfig.Consumer
		r.Accepts = dynconfig.AllKeys()
		r.Limits.MinAcks = "1"
		r.Configs = configs(strings.Fields(text)...)
		r.Overrides = overrides
	}))
}

// reportAcks writes the report of a producer whose client ID has an override of acks in the given state. Without a
// state, the producer knows no override.
func (fx *fixture) reportAcks(instance, clientID string, state pushconfig.State) {
	fx.produceReports(producerReport(instance, func(r *pushconfig.Report) {
		r.ClientID = clientID
		o := pushconfig.Override{Key: "acks", Entity: "client-id", Value: "all", State: state, InForce: "1", Own: "1"}
		if state == pushconfig.Applied {
			o.InForce = "all"
		}
		if state != "" {
			r.Overrides = []pushconfig.Override{o}
		}
	}))
}

// repeatReport writes a report now and after each pause, until the test ends. Partition 0 is read first, so its
// reports are the oldest at the end of a read.
func (fx *fixture) repeatReport(r pushconfig.Report, partition int32, pause time.Duration) {
	value, err := json.Marshal(r)
	require.NoError(fx, err)
	cl, err := kgo.NewClient(fx.withOpts(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression())).clientOpts...)
	require.NoError(fx, err)
	var wg sync.WaitGroup
	fx.Cleanup(wg.Wait)
	wg.Go(func() {
		defer cl.Close()
		for ok := true; ok; ok = timex.Sleep(fx.Context(), pause) {
			cl.ProduceSync(fx.Context(), &kgo.Record{
				Topic: "_kcfg_clients", Partition: partition, Key: []byte(r.Instance), Value: value, Timestamp: time.Now().Add(fx.clockOffset),
			})
		}
	})
}

// produceToFirstPartition writes n reports, each padded to over 10 KB.
func (fx *fixture) produceToFirstPartition(n int, report func(i int) pushconfig.Report) {
	cl, err := kgo.NewClient(append(slices.Clone(fx.clientOpts), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000))...)
	require.NoError(fx, err)
	defer cl.Close()
	records := make([]*kgo.Record, n)
	for i := range records {
		r := report(i)
		value, err := json.Marshal(r)
		require.NoError(fx, err)
		records[i] = &kgo.Record{Topic: "_kcfg_clients", Key: []byte(r.Instance), Value: append(value, strings.Repeat(" ", 10_000)...)}
	}
	require.NoError(fx, cl.ProduceSync(fx.Context(), records...).FirstErr())
}
