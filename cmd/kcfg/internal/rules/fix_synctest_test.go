//go:build synctests

package rules

import (
	"context"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

// kgoOptions has the options that fixes name, as they are printed, and then the other options of the test's applications.
var kgoOptions = map[string]kgo.Opt{
	`kgo.ClientID("YOUR-APP-NAME")`:                         kgo.ClientID("YOUR-APP-NAME"),
	"kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())":     kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
	"kgo.ConsumeStartOffset(kgo.NewOffset().AtStart())":     kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()),
	"kgo.DisableIdempotentWrite()":                          kgo.DisableIdempotentWrite(),
	"kgo.HeartbeatInterval(2*time.Second)":                  kgo.HeartbeatInterval(2 * time.Second),
	"kgo.HeartbeatInterval(500*time.Millisecond)":           kgo.HeartbeatInterval(500 * time.Millisecond),
	"kgo.MaxProduceRequestsInflightPerBroker":               kgo.MaxProduceRequestsInflightPerBroker(3),
	"kgo.ProduceRequestTimeout(10*time.Second)":             kgo.ProduceRequestTimeout(10 * time.Second),
	"kgo.ProducerBatchCompression(kgo.SnappyCompression())": kgo.ProducerBatchCompression(kgo.SnappyCompression()),
	"kgo.ProducerLinger(5*time.Millisecond)":                kgo.ProducerLinger(5 * time.Millisecond),
	"kgo.RecordDeliveryTimeout(2*time.Minute)":              kgo.RecordDeliveryTimeout(2 * time.Minute),
	"kgo.RecordRetries(math.MaxInt32)":                      kgo.RecordRetries(math.MaxInt32),
	"kgo.RequestTimeoutOverhead(10*time.Second)":            kgo.RequestTimeoutOverhead(10 * time.Second),
	"kgo.RequiredAcks(kgo.AllISRAcks())":                    kgo.RequiredAcks(kgo.AllISRAcks()),
	"kgo.SessionTimeout(45*time.Second)":                    kgo.SessionTimeout(45 * time.Second),
	"kgo.TransactionTimeout(time.Minute)":                   kgo.TransactionTimeout(time.Minute),

	"acks=0":         kgo.RequiredAcks(kgo.NoAck()),
	"acks=1":         kgo.RequiredAcks(kgo.LeaderAck()),
	"codec=none":     kgo.ProducerBatchCompression(kgo.NoCompression()),
	"compressor=nil": kgo.WithCompressor(nil), // what kgo.DefaultCompressor returns for no compression
	"delivery=5s":    kgo.RecordDeliveryTimeout(5 * time.Second),
	"group":          kgo.ConsumerGroup("billing"),
	"heartbeat=1s":   kgo.HeartbeatInterval(time.Second),
	"heartbeat=40s":  kgo.HeartbeatInterval(40 * time.Second),
	"id=kgo":         kgo.ClientID("kgo"),
	"linger=0":       kgo.ProducerLinger(0),
	"overhead=1s":    kgo.RequestTimeoutOverhead(time.Second),
	"produce=1s":     kgo.ProduceRequestTimeout(time.Second),
	"reset=end":      kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()),
	"reset=none":     kgo.ConsumeResetOffset(kgo.NoResetOffset()),
	"retries=1":      kgo.RecordRetries(1),
	"session=1.5s":   kgo.SessionTimeout(1500 * time.Millisecond),
	"session=10s":    kgo.SessionTimeout(10 * time.Second),
	"start=end":      kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()),
	"transactional":  kgo.TransactionalID("orders"),
}

func TestKgoFixesRemoveTheHarm(t *testing.T) {
	const plain = "kgo.DisableIdempotentWrite() "
	s := builtInSet(t)
	untested := make(map[string]bool)
	for _, r := range s.Rules {
		if strings.Contains(r.Fix["kgo"], "kgo.") {
			untested[r.Name] = true
		}
	}
	for _, tt := range []struct {
		rule, options string
		isHarmed      func(*testcluster.Cluster, *kgo.Client) bool
		hiddenKey     string // a key that an allow-list omits from the report
	}{
		{"durable-writes", plain + "acks=0", skipsReplication, ""},
		{"durable-writes", plain + "acks=1", skipsReplication, ""},
		{"durable-writes", plain + "acks=1 group", skipsReplication, ""},
		{"delivery-outlives-a-failover", "delivery=5s", dropsInAFailover, ""},
		{"delivery-outlives-a-failover", "delivery=5s transactional", abortsInAFailover, ""},
		{"retries-outlive-a-failover", "retries=1", dropsInAFailover, ""},
		{"no-duplicates", plain, duplicates, ""},
		{"no-duplicates", plain + "kgo.MaxProduceRequestsInflightPerBroker", duplicates, ""},
		{"no-duplicates", plain + "kgo.MaxProduceRequestsInflightPerBroker", duplicates, maxInFlight},
		{"heartbeats-in-time", "group heartbeat=40s", expiresAfterDelay(9 * time.Second), ""},
		{"heartbeats-in-time", "group heartbeat=1s session=1.5s", expiresAfterDelay(700 * time.Millisecond), ""},
		{"patient-sessions", "group session=10s", expiresAfterDelay(9 * time.Second), ""},
		{"patient-requests", "group overhead=1s", failsAtASlowBroker, ""},
		{"patient-requests", "overhead=1s produce=1s", resendsToSlowReplicas, ""},
		{"patient-requests", "produce=1s", resendsToSlowReplicas, ""},
		{"clients-have-names", "id=kgo group", isNameless, ""},
		{"compressed", "codec=none", storesUncompressed, ""},
		{"compressed", "codec=none compressor=nil", storesUncompressed, ""},
		{"batches", "linger=0", sendsSmallRequests, ""},
		{"no-skipped-records", "group start=end", skipsExisting, ""},
		{"no-skipped-records", "group reset=end", skipsExisting, ""},
		{"no-skipped-records", "group reset=none", skipsExisting, ""},
		{"no-skipped-records", "group reset=end", skipsAfterRetention, ""},
		{"no-skipped-records", "group kgo.ConsumeStartOffset(kgo.NewOffset().AtStart()) reset=end", skipsAfterRetention, ""},
		{"no-skipped-records", "group start=end reset=end", skipsAfterRetention, ""},
	} {
		delete(untested, tt.rule)
		t.Run(tt.rule+" "+tt.options, func(t *testing.T) {
			rule := &s.Rules[slices.IndexFunc(s.Rules, func(r Rule) bool { return r.Name == tt.rule })]
			options := strings.Fields(tt.options)
			for _, want := range []bool{true, false} { // before and after the fix
				synctest.Test(t, func(t *testing.T) {
					c, cl := startApplication(t, options)
					reported := reportedClient(cl, tt.hiddenKey)
					assert.Equal(t, want, slices.Contains(violations(s, reported), tt.rule), "violation with %s", options)
					assert.Equal(t, want, tt.isHarmed(c, cl), "harm with %s", options)
					options = follow(options, NewFixer(reported).Fix(rule))
				})
			}
		})
	}
	assert.Empty(t, untested)
}

func startApplication(t *testing.T, options []string) (*testcluster.Cluster, *kgo.Client) {
	t.Helper()
	opts := []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner())}
	for _, name := range options {
		require.Contains(t, kgoOptions, name)
		opts = append(opts, kgoOptions[name])
	}
	c := testcluster.New(t, kfake.GroupMinSessionTimeout(time.Second))
	return c, c.PlainClient(opts...)
}

func reportedClient(cl *kgo.Client, hiddenKey string) *Client {
	r := &pushconfig.Report{Kind: pushconfig.KindOf(cl, 0), Software: "kgo/v1.22.4", Partial: hiddenKey != ""}
	entries := slices.DeleteFunc(pushconfig.Collect(cl, r.Kind), func(e sensitive.Entry) bool { return e.Key == hiddenKey })
	r.Configs, _ = sensitive.Filter(entries...)
	return FromReport(r, false)
}

// follow removes the options that a fix says to remove, and appends the others.
func follow(options []string, fix string) []string {
	for step := range strings.SplitSeq(fix, ", and use ") {
		list, isRemoval := strings.CutPrefix(step, "remove ")
		names := strings.Split(list, " and ")
		if isRemoval {
			options = slices.DeleteFunc(options, func(o string) bool { return slices.Contains(names, o) })
		} else {
			options = append(options, names...)
		}
	}
	return options
}

var produceKey = []kmsg.Key{kmsg.Produce}

func produce(c *testcluster.Cluster, cl *kgo.Client) error {
	return cl.ProduceSync(c.T.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 1000)}).FirstErr()
}

func stored(c *testcluster.Cluster) int64 { return c.PartitionInfo("orders", 0).HighWatermark }

// consume returns the records that the client reads in a minute.
func consume(c *testcluster.Cluster, cl *kgo.Client) (records []*kgo.Record) {
	cl.AddConsumeTopics("orders")
	ctx, cancel := context.WithTimeout(c.T.Context(), time.Minute)
	defer cancel()
	for ctx.Err() == nil {
		records = append(records, cl.PollFetches(ctx).Records()...)
	}
	return records
}

// delay makes the brokers wait before they handle each request with the key.
func delay(c *testcluster.Cluster, key kmsg.Key, d time.Duration) {
	c.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		c.SleepControl(func() {
			select {
			case <-time.After(d):
			case <-c.T.Context().Done():
			}
		})
		return nil, nil, false
	})
}

// skipsReplication checks the request, because kfake has no replicas that could lose a record.
func skipsReplication(c *testcluster.Cluster, cl *kgo.Client) bool {
	replicated := c.Fault(kfake.Fault{Keys: produceKey, Observe: true, When: func(r kmsg.Request) bool {
		return r.(*kmsg.ProduceRequest).Acks == -1
	}})
	require.NoError(c.T, produce(c, cl))
	return replicated.Hits() == 0
}

func dropsInAFailover(c *testcluster.Cluster, cl *kgo.Client) bool {
	require.NoError(c.T, produce(c, cl))
	elected := time.Now().Add(45 * time.Second)
	c.Fault(kfake.Fault{Keys: produceKey, Err: kerr.LeaderNotAvailable, Count: -1, When: func(kmsg.Request) bool {
		return time.Now().Before(elected)
	}})
	return produce(c, cl) != nil || stored(c) != 2
}

func abortsInAFailover(c *testcluster.Cluster, cl *kgo.Client) bool {
	require.NoError(c.T, cl.BeginTransaction())
	return dropsInAFailover(c, cl) || cl.EndTransaction(c.T.Context(), kgo.TryCommit) != nil
}

func duplicates(c *testcluster.Cluster, cl *kgo.Client) bool {
	c.Fault(kfake.Fault{Keys: produceKey, Err: kerr.RequestTimedOut}) // the broker still appends the batch
	require.NoError(c.T, produce(c, cl))
	return stored(c) != 1
}

// expiresAfterDelay reports whether the group rebalances if heartbeats arrive late.
func expiresAfterDelay(d time.Duration) func(*testcluster.Cluster, *kgo.Client) bool {
	return func(c *testcluster.Cluster, cl *kgo.Client) bool {
		consume(c, cl)
		before := c.GroupInfo("billing")
		require.Len(c.T, before.Members, 1)
		delay(c, kmsg.Heartbeat, d)
		time.Sleep(2 * time.Minute)
		after := c.GroupInfo("billing")
		return after == nil || after.Epoch != before.Epoch
	}
}

func failsAtASlowBroker(c *testcluster.Cluster, cl *kgo.Client) bool {
	delay(c, kmsg.Metadata, 5*time.Second)
	_, err := kmsg.NewPtrMetadataRequest().RequestWith(c.T.Context(), cl)
	return err != nil
}

// resendsToSlowReplicas answers like a leader whose replicas need 5 seconds.
func resendsToSlowReplicas(c *testcluster.Cluster, cl *kgo.Client) bool {
	timeouts := c.Fault(kfake.Fault{Keys: produceKey, Err: kerr.RequestTimedOut, When: func(r kmsg.Request) bool {
		return r.(*kmsg.ProduceRequest).TimeoutMillis < 5000
	}})
	require.NoError(c.T, produce(c, cl))
	return timeouts.Hits() > 0
}

func isNameless(c *testcluster.Cluster, cl *kgo.Client) bool {
	consume(c, cl)
	return c.GroupInfo("billing").Members[0].ClientID == "kgo"
}

func storesUncompressed(c *testcluster.Cluster, cl *kgo.Client) bool {
	require.NoError(c.T, produce(c, cl))
	return consume(c, cl)[0].Attrs.CompressionType() == 0
}

func sendsSmallRequests(c *testcluster.Cluster, cl *kgo.Client) bool {
	requests := c.Fault(kfake.Fault{Keys: produceKey, Observe: true, Count: -1})
	for range 100 {
		cl.Produce(c.T.Context(), &kgo.Record{Topic: "orders"}, nil)
		time.Sleep(time.Millisecond)
	}
	require.NoError(c.T, cl.Flush(c.T.Context()))
	return requests.Hits() > 30
}

func skipsExisting(c *testcluster.Cluster, cl *kgo.Client) bool {
	require.NoError(c.T, produce(c, cl))
	return len(consume(c, cl)) != 1
}

func skipsAfterRetention(c *testcluster.Cluster, cl *kgo.Client) bool {
	for range 10 {
		require.NoError(c.T, produce(c, cl))
	}
	var commit kadm.Offsets
	commit.AddOffset("orders", 0, 1, -1)
	require.NoError(c.T, kadm.NewClient(cl).CommitAllOffsets(c.T.Context(), "billing", commit))
	require.NoError(c.T, c.DeleteRecords("orders", 0, 2))
	return len(consume(c, cl)) != 8
}
