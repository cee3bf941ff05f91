package admin_test

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// reportWriter writes records directly to the reports topic. kfake keeps their timestamps.
type reportWriter struct {
	*testcluster.Cluster
	t  *testing.T
	cl *kgo.Client
}

func newReportWriter(t *testing.T) reportWriter {
	t.Helper()
	c := testcluster.New(t).Setup(admin.Setup{})
	return reportWriter{c, t, c.PlainClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))}
}

func (r reportWriter) write(partition int32, key string, value []byte, ago time.Duration) {
	r.t.Helper()
	record := &kgo.Record{Topic: reportsTopic, Partition: partition, Key: []byte(key), Value: value, Timestamp: time.Now().Add(-ago)}
	require.NoError(r.t, r.cl.ProduceSync(r.t.Context(), record).FirstErr())
}

// encodeReport returns a report whose client ID is its instance ID. change, if not nil, edits the report
// first.
func encodeReport(instance string, change func(*pushconfig.Report)) []byte {
	r := pushconfig.Report{Version: 1, Cluster: "kfake", Instance: instance, ClientID: instance, IntervalMillis: (5 * minute).Milliseconds()}
	if change != nil {
		change(&r)
	}
	b, _ := json.Marshal(r)
	return b
}

// listed returns the listed client IDs, with silent clients in parentheses.
func (r reportWriter) listed() (out []string, skipped int) {
	r.t.Helper()
	got, err := r.Admin.Reports(r.t.Context())
	require.NoError(r.t, err)
	for _, c := range got.Clients {
		if c.Silent {
			c.ClientID = "(" + c.ClientID + ")"
		}
		out = append(out, c.ClientID)
	}
	return out, got.Skipped
}

func TestAClientIsSilentAfterTwoIntervalsAndUnlistedAfterFour(t *testing.T) {
	r := newReportWriter(t)
	for name, tt := range map[string]struct{ interval, ago time.Duration }{
		"1 fresh":       {5 * minute, 9 * minute},
		"2 late":        {5 * minute, 11 * minute},
		"3 gone":        {5 * minute, 21 * minute},
		"4 often":       {minute, 3 * minute},
		"5 often, gone": {minute, 5 * minute},
		"6 once":        {0, 9 * minute},
		"7 too long":    {1 << 62, 19 * minute},
	} {
		r.write(0, name, encodeReport(name, func(r *pushconfig.Report) { r.IntervalMillis = tt.interval.Milliseconds() }), tt.ago)
	}
	got, skipped := r.listed()
	assert.Equal(t, []string{"1 fresh", "(2 late)", "(4 often)", "6 once", "7 too long"}, got)
	assert.Zero(t, skipped)
}

func TestReportsUsesTheNewestReportAndOmitsDeregisteredClients(t *testing.T) {
	r := newReportWriter(t)
	named := func(name string) func(*pushconfig.Report) { return func(r *pushconfig.Report) { r.ClientID = name } }
	r.write(1, "a", encodeReport("a", named("older")), 2*minute)
	r.write(7, "a", encodeReport("a", named("newer")), minute)
	r.write(3, "a", encodeReport("a", named("oldest")), 3*minute)
	r.write(1, "b", encodeReport("b", nil), 3*minute)
	r.write(1, "b", nil, 2*minute)
	r.write(1, "b", encodeReport("b", nil), minute)
	r.write(2, "b", encodeReport("b", nil), 0)
	got, _ := r.listed()
	assert.Equal(t, []string{"newer"}, got)
}

func TestReportsReturnsTheReadablePartitions(t *testing.T) {
	r := newReportWriter(t)
	r.write(1, "a", encodeReport("a", nil), 0)
	r.write(2, "b", encodeReport("b", nil), 0)
	r.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: reportsTopic, Partitions: []int32{2}, Err: kerr.KafkaStorageError, Count: -1})
	got, err := r.Admin.Reports(t.Context())
	require.ErrorIs(t, err, kerr.KafkaStorageError)
	require.Len(t, got.Clients, 1)
	assert.Equal(t, "a", got.Clients[0].ClientID)
}

func TestReportsSkipsInvalidRecords(t *testing.T) {
	r := newReportWriter(t)
	r.write(0, "first", encodeReport("first", nil), 0)
	r.write(0, "gone", encodeReport("gone", nil), 0)
	r.write(0, "gone", nil, 0)
	long := strings.Repeat("x", 65)
	garbage := map[string][]byte{
		long:             encodeReport(long, nil),
		"no JSON":        []byte("{"),
		"version":        encodeReport("version", func(r *pushconfig.Report) { r.Version = 2 }),
		"other cluster":  encodeReport("other cluster", func(r *pushconfig.Report) { r.Cluster = "other" }),
		"other instance": encodeReport("first", nil),
		"too large":      encodeReport("too large", func(r *pushconfig.Report) { r.Host = strings.Repeat("x", pushconfig.MaxReport) }),
	}
	for key, value := range garbage {
		r.write(0, key, value, 0)
	}
	zipped := r.PlainClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.GzipCompression()))
	require.NoError(t, zipped.ProduceSync(t.Context(), &kgo.Record{Topic: reportsTopic, Value: make([]byte, 1<<16)}).FirstErr())
	const flood = 150 // enough to exceed the limit on undecoded reports
	for i := range flood {
		r.write(0, fmt.Sprint("flood", i), make([]byte, pushconfig.MaxReport), 0)
	}
	r.write(0, "gone", encodeReport("gone", nil), 0)
	r.write(0, "last", encodeReport("last", nil), 0)
	got, skipped := r.listed()
	assert.Equal(t, []string{"first", "last"}, got)
	assert.Equal(t, len(garbage)+1+flood, skipped) // the 1 is the compressed record
}

func TestSupportedGroupsAcceptedKeysBySoftware(t *testing.T) {
	r := newReportWriter(t)
	for instance, fields := range map[string]pushconfig.Report{
		"1": {User: "alice", Software: "kgo/1", Accepts: []string{dynconfig.Acks}},
		"2": {User: "alice", Software: "kgo/1", Accepts: []string{dynconfig.FetchMinBytes, dynconfig.Acks}},
		"3": {User: "alice", Software: "kgo/2", Accepts: []string{dynconfig.Acks}},
		"4": {User: "alice", Software: "kgo/3"},
		"5": {Software: "kgo/4", Accepts: []string{dynconfig.Acks}},
	} {
		r.write(0, instance, encodeReport(instance, func(r *pushconfig.Report) {
			r.ClientID = "orders"
			r.User = fields.User
			r.Software = fields.Software
			r.Accepts = fields.Accepts
		}), 0)
	}
	got, err := r.Admin.Supported(t.Context())
	require.NoError(t, err)
	assert.Equal(t, map[dynconfig.Entity]map[string][]string{
		dynconfig.User("alice").Client("orders"): {"kgo/1": {dynconfig.Acks, dynconfig.FetchMinBytes}, "kgo/2": {dynconfig.Acks}},
	}, got)
}

func TestMissingTopicsReturnNotSetUpError(t *testing.T) {
	c := testcluster.New(t)
	a := adminOf(t, c.PlainClient())
	_, err := a.Reports(t.Context())
	var notSetUp *cfgerrors.NotSetUpError
	require.ErrorAs(t, err, &notSetUp)
	assert.True(t, notSetUp.Missing)

	c.Setup(admin.Setup{ReportsOnly: true})
	_, err = a.Reports(t.Context())
	require.NoError(t, err)
	_, err = a.AlterOverrides(t.Context(), admin.Change{}, admin.Alteration{Entity: dynconfig.User("a"), Delete: []string{dynconfig.Acks}})
	require.ErrorAs(t, err, &notSetUp)
	assert.Equal(t, overridesTopic, notSetUp.Topic)
	require.ErrorContains(t, err, `run "kcfg setup"`)
}

func TestReportsThatBrokersCompressAreRead(t *testing.T) {
	r := newReportWriter(t)
	r.cl = r.PlainClient(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	const n = 100 // too many for one Fetch to decompress
	for i := range n {
		r.write(0, strconv.Itoa(i), encodeReport(strconv.Itoa(i), func(r *pushconfig.Report) { r.Host = strings.Repeat("x", 60_000) }), 0)
	}
	got, skipped := r.listed()
	assert.Len(t, got, n)
	assert.Zero(t, skipped)
}

func instancesOf(reports []admin.ClientReport) (out []string) {
	for i := range reports {
		out = append(out, reports[i].Instance)
	}
	return out
}

func closedJob(r *pushconfig.Report) {
	r.ClientID, r.Kind, r.Closed, r.IntervalMillis = "job", pushconfig.Producer, true, minute.Milliseconds()
}

func failingJob(r *pushconfig.Report) {
	closedJob(r)
	r.Overrides = []pushconfig.Override{{Key: "acks", Value: "all", State: pushconfig.Applied, Problem: "NOT_ENOUGH_REPLICAS"}}
}

func TestReportsListsClosedClientsSeparatelyUnlessTheyAreFailing(t *testing.T) {
	r := newReportWriter(t)
	r.write(1, "expired", encodeReport("expired", func(r *pushconfig.Report) { closedJob(r); r.ClientID = "other" }), 21*minute)
	r.write(1, "consumer", encodeReport("consumer", func(r *pushconfig.Report) { closedJob(r); r.Kind = pushconfig.Consumer }), 19*minute)
	r.write(1, "failed", encodeReport("failed", failingJob), 5*minute)
	r.write(1, "failing", encodeReport("failing", failingJob), 3*minute)
	r.write(1, "older", encodeReport("older", nil), 3*minute)
	r.write(2, "older", encodeReport("older", closedJob), 2*minute)
	r.write(1, "newer", encodeReport("newer", closedJob), minute)
	r.write(1, "newer", encodeReport("newer", nil), minute) // it was in flight
	r.write(1, "running", encodeReport("running", nil), 0)
	got, err := r.Admin.Reports(t.Context())
	require.NoError(t, err)
	assert.Equal(t, []string{"failing", "running"}, instancesOf(got.Clients))
	assert.Equal(t, []string{"consumer", "failed", "newer"}, instancesOf(got.Closed))
	assert.WithinDuration(t, time.Now().Add(-20*minute), got.ClosedSince, minute)
}

func TestClosedReportsDoNotCrowdOutRunningOrFailingClients(t *testing.T) {
	r := newReportWriter(t)
	padding := strings.Repeat("x", 60_000)
	r.write(0, "failing", encodeReport("failing", failingJob), minute)
	const closed = 600
	for i := range closed {
		id := fmt.Sprintf("%03d", i)
		r.write(0, id, encodeReport(id, func(r *pushconfig.Report) { r.Closed, r.Software = true, padding }), 0)
	}
	r.write(0, "running", encodeReport("running", func(r *pushconfig.Report) { r.Software = padding }), 0)
	got, err := r.Admin.Reports(t.Context())
	require.NoError(t, err)
	assert.Equal(t, []string{"failing", "running"}, instancesOf(got.Clients))
	require.Positive(t, got.Skipped)
	require.Len(t, got.Closed, closed-got.Skipped)
	assert.Equal(t, fmt.Sprintf("%03d", got.Skipped), got.Closed[0].Instance, "the oldest reports are dropped")
}
