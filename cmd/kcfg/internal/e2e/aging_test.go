package e2e

import (
	"encoding/json"
	"flag"
	"fmt"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

var aging = flag.Bool("aging", false, "run the tests that fill a reports topic on Kafka, which take minutes and 1 GB of disk")

const day = 24 * time.Hour

// nightlyJob is the client ID of a producer with acks=1, which ran ten hours ago.
const nightlyJob = "nightly-job"

// agingTopic is a reports topic as "kcfg setup" creates it, except that its records keep the times of their producer.
type agingTopic struct {
	*testing.T
	kcfg, broker, cluster string
	producer              *kgo.Client
	configs               []sensitive.Clean
}

func newAgingTopic(t *testing.T) *agingTopic {
	t.Helper()
	if !*aging {
		t.Skip("needs the flag -aging")
	}
	cluster, err := kafkatest.Start(t.Context(), kafkatest.Options{Nodes: 1, Config: map[string]string{
		"log.cleaner.backoff.ms": "100", "log.retention.check.interval.ms": "100", "log.initial.task.delay.ms": "0", "log.segment.delete.delay.ms": "0",
	}})
	require.NoError(t, err)
	t.Cleanup(func() { cluster.Close() })
	a := &agingTopic{T: t, kcfg: *kcfgPath, broker: cluster.Addrs()[0]}
	if a.kcfg == "" {
		a.kcfg = buildCommand(t.TempDir())
	}
	a.producer, err = kgo.NewClient(kgo.SeedBrokers(a.broker), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchMaxBytes(pushconfig.MaxReport), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.DisableIdempotentWrite())
	require.NoError(t, err)
	t.Cleanup(a.producer.Close)
	out, code := a.run("setup")
	require.Zero(t, code, out)
	metadata, err := kadm.NewClient(a.producer).BrokerMetadata(t.Context())
	require.NoError(t, err)
	a.cluster = metadata.Cluster
	a.configs, _ = sensitive.Filter(pushconfig.Defaults(pushconfig.Consumer)...)
	a.configure(map[string]string{"message.timestamp.type": "CreateTime"})
	return a
}

func (a *agingTopic) run(command string) (out string, code int) {
	cmd, began := exec.CommandContext(a.Context(), a.kcfg, command, "--bootstrap-server", a.broker), time.Now()
	text, _ := cmd.CombinedOutput()
	a.Logf("$ kcfg %s (%v)\n%.1500s", command, time.Since(began).Round(time.Second/10), text)
	return string(text), cmd.ProcessState.ExitCode()
}

func (a *agingTopic) configure(settings map[string]string) {
	var changes []kadm.AlterConfig
	for key, value := range settings {
		changes = append(changes, kadm.AlterConfig{Name: key, Value: &value})
	}
	altered, err := kadm.NewClient(a.producer).AlterTopicConfigs(a.Context(), changes, "_kcfg_clients")
	require.NoError(a, err)
	require.NoError(a, altered[0].Err)
}

// report writes the report of a consumer, which started an hour earlier, or of the nightly job.
func (a *agingTopic) report(partition int32, at time.Time, clientID, instance string) {
	r := pushconfig.Report{
		Version: pushconfig.ReportVersion, Cluster: a.cluster, Instance: instance, User: "alice", ClientID: clientID, Application: clientID + "@v1.0.0",
		Kind: pushconfig.Consumer, Software: "kgo/v1.22.4", Since: at.Add(-time.Hour), IntervalMillis: control.DefaultInterval.Milliseconds(), Configs: a.configs,
	}
	if clientID == nightlyJob {
		makeNightlyJob(&r)
		r.Closed = true
	}
	value, err := json.Marshal(&r)
	require.NoError(a, err)
	record := &kgo.Record{Topic: "_kcfg_clients", Partition: partition, Key: []byte(instance), Value: value, Timestamp: at}
	a.producer.Produce(a.Context(), record, func(_ *kgo.Record, err error) { assert.NoError(a, err) })
}

func makeNightlyJob(r *pushconfig.Report) {
	r.ClientID, r.Application, r.Kind, r.Overrides = nightlyJob, nightlyJob, pushconfig.Producer, nil
	r.Configs, _ = sensitive.Filter(sensitive.Entry{Key: dynconfig.Acks, Value: "1", Type: pushconfig.TypeOf(dynconfig.Acks)})
}

func (a *agingTopic) assertFindsNightlyJob() {
	require.NoError(a, a.producer.Flush(a.Context()))
	const exitViolation = 5
	out, code := a.run("check")
	assert.Equal(a, exitViolation, code)
	assert.Contains(a, out, nightlyJob)
}

// Each day takes a real second, in which Kafka's cleaner and retention run. The limits on age are moved back to that day. The
// test fills one partition, as the daily deployment of 8,400 pods does.
func TestAgingReportsOfKilledPodsExpireAndHideNoJob(t *testing.T) {
	a, now := newAgingTopic(t), time.Now()
	for ago := 90 * day; ago > 0; ago -= day {
		a.configure(map[string]string{
			"retention.ms":          strconv.FormatInt((ago + control.Memory).Milliseconds(), 10),
			"min.compaction.lag.ms": strconv.FormatInt((ago + control.ClosedReportAge(control.DefaultInterval)).Milliseconds(), 10),
		})
		for pod := range 700 {
			a.report(0, now.Add(-ago), fmt.Sprint("app-", pod/10), fmt.Sprint(int(ago/day), "-", pod))
		}
		require.NoError(t, a.producer.Flush(t.Context()))
		time.Sleep(time.Second) //nolint:forbidigo // nothing shows that the cleaner has found no work
	}
	a.report(0, now.Add(-10*time.Hour), nightlyJob, "job")
	a.report(0, time.Now(), "app-0", "running")
	a.assertFindsNightlyJob()

	consumer, err := kgo.NewClient(kgo.SeedBrokers(a.broker), kgo.ConsumeTopics("_kcfg_clients"))
	require.NoError(t, err)
	defer consumer.Close()
	fetches := consumer.PollRecords(t.Context(), 1)
	require.NoError(t, fetches.Err())
	age := now.Sub(fetches.Records()[0].Timestamp)
	t.Logf("the oldest report is %.1f days old", float64(age)/float64(day))
	assert.Less(t, age, 14*day)
}

func TestAgingReportsOfALargeFleetHideNoJob(t *testing.T) {
	a, now := newAgingTopic(t), time.Now()
	a.configure(map[string]string{"min.compaction.lag.ms": strconv.FormatInt(time.Hour.Milliseconds(), 10)}) // the cleaner is behind
	a.report(0, now.Add(-10*time.Hour), nightlyJob, "job")
	for ago := 40 * time.Minute; ago >= 0; ago -= control.DefaultInterval {
		for pod := range int32(24_000) {
			a.report(pod%12, now.Add(-ago), fmt.Sprint("app-", pod/10), fmt.Sprint(pod))
		}
	}
	a.assertFindsNightlyJob()
}
