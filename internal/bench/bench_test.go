package bench

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// clientVariants are each compared with the first variant. The second is the control: the distance of its
// ratio from 1 shows the machine's noise.
var clientVariants = []struct {
	name      string
	newClient clientFactory
	clientID  string
}{
	{"bare kgo", newBareClient, "app"},
	{"bare kgo again", newBareClient, "app"},
	{"Reporter", newReportingClient, "app"},
	{"client.New", newKcfgClient, "app"},
	{"client.New, acks=all", newKcfgClient, "overridden"},
}

// BenchmarkClient prints how long each job takes with bare kgo. For the other variants, it prints the ratio
// to bare kgo in the same round: the median, followed by the quartiles in brackets.
func BenchmarkClient(b *testing.B) {
	// This cluster stores no records, so that the benchmark measures the client.
	blackhole, err := fakebroker.New(fakebroker.Brokers(3), fakebroker.Topics(6, topic), fakebroker.Policy(nil), fakebroker.DynamicConfigs(),
		fakebroker.KfakeOpts(kfake.BlackholeProduce(), kfake.SyntheticFetch(kfake.SyntheticBatch{})))
	require.NoError(b, err)
	defer blackhole.Close()
	// Raising acks is the override that costs most, because the client also reads the responses.
	_, err = newAdmin(b, kgo.SeedBrokers(blackhole.Addrs()...)).AlterOverrides(b.Context(), admin.Change{}, admin.Alteration{
		Entity: dynconfig.User("ANONYMOUS").Client("overridden"), Set: map[string]string{dynconfig.Acks: "all"},
	})
	require.NoError(b, err)
	kafka, _ := newCluster(b, admin.Setup{}, new(net.Dialer).DialContext)

	for _, job := range []struct {
		name       string
		run        func(*testing.B, clientFactory, []kgo.Opt) time.Duration
		seeds      []string
		variants   int  // how many of clientVariants to run; the last variant matters only for "produce"
		idempotent bool // otherwise, the client has acks=1
	}{
		{"produce", timeProduce, blackhole.Addrs(), 5, false},
		{"consume", timeConsume, blackhole.Addrs(), 4, false},
		{"first record", timeFirstRecord, kafka.ListenAddrs(), 4, true},
		{"first record and Close", timeFirstRecordAndClose, kafka.ListenAddrs(), 4, true},
		{"first record with acks=1", timeFirstRecord, kafka.ListenAddrs(), 4, false},
	} {
		b.Run(job.name, func(b *testing.B) {
			ratios := make([][]float64, job.variants)
			var bareMillis []float64
			for round := 0; b.Loop(); round++ {
				seconds := make([]float64, job.variants)
				for i := range seconds {
					i = (i + round) % job.variants // each variant is first in turn
					kopts := []kgo.Opt{kgo.SeedBrokers(job.seeds...), kgo.ClientID(clientVariants[i].clientID), kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0)}
					if !job.idempotent {
						kopts = append(kopts, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
					}
					seconds[i] = job.run(b, clientVariants[i].newClient, kopts).Seconds()
				}
				bareMillis = append(bareMillis, 1000*seconds[0])
				for i := range seconds {
					ratios[i] = append(ratios[i], seconds[i]/seconds[0])
				}
			}
			b.ReportMetric(0, "ns/op") // hide the default metric, which is meaningless here
			fmt.Fprintf(b.Output(), "%-20s %s ms\n", clientVariants[0].name, quartiles(bareMillis))
			for i := 1; i < job.variants; i++ {
				fmt.Fprintf(b.Output(), "%-20s %s\n", clientVariants[i].name, quartiles(ratios[i]))
			}
		})
	}
	if acks := blackhole.Acks(fakebroker.AnyNode); len(acks) > 0 {
		assert.Positive(b, acks[-1], "the override is in the requests")
	}
}

func quartiles(v []float64) string {
	v = slices.Sorted(slices.Values(v))
	at := func(q int) float64 { return v[(len(v)-1)*q/4] }
	return fmt.Sprintf("%.2f [%.2f %.2f]", at(2), at(1), at(3))
}

// newSyncedClient creates a client and waits for its first sync, unless the client is bare kgo.
func newSyncedClient(b *testing.B, newClient clientFactory, kopts []kgo.Opt) app {
	b.Helper()
	reported := make(chan struct{})
	cl := newClient(b, kopts, client.WithHooks(client.Hooks{Reported: func(context.Context, *pushconfig.Report) { close(reported) }}))
	require.NoError(b, cl.Ping(b.Context()))
	if cl.status != nil {
		<-reported
	}
	return cl
}

func timeProduce(b *testing.B, newClient clientFactory, kopts []kgo.Opt) time.Duration {
	b.Helper()
	cl := newSyncedClient(b, newClient, kopts)
	defer cl.Close()
	payload := make([]byte, 100)
	require.NoError(b, cl.ProduceSync(b.Context(), &kgo.Record{Value: payload}).FirstErr())
	start := time.Now()
	for range 500_000 {
		cl.Produce(b.Context(), &kgo.Record{Value: payload}, func(_ *kgo.Record, err error) {
			if err != nil {
				b.Error(err)
			}
		})
	}
	require.NoError(b, cl.Flush(b.Context()))
	return time.Since(start)
}

func timeConsume(b *testing.B, newClient clientFactory, kopts []kgo.Opt) time.Duration {
	b.Helper()
	cl := newSyncedClient(b, newClient, append(kopts, kgo.ConsumeTopics(topic)))
	defer cl.Close()
	require.NoError(b, cl.PollFetches(b.Context()).Err())
	start := time.Now()
	for n := 0; n < 1_000_000; {
		fs := cl.PollFetches(b.Context())
		require.NoError(b, fs.Err())
		n += fs.NumRecords()
	}
	return time.Since(start)
}

// timeFirstRecord returns the time from creating a client until its first record is acknowledged.
func timeFirstRecord(b *testing.B, newClient clientFactory, kopts []kgo.Opt) time.Duration {
	b.Helper()
	start := time.Now()
	cl := newClient(b, kopts)
	defer cl.Close()
	require.NoError(b, cl.ProduceSync(b.Context(), kgo.StringRecord("v")).FirstErr())
	return time.Since(start)
}

// timeFirstRecordAndClose is like timeFirstRecord, but includes the time that Close takes.
func timeFirstRecordAndClose(b *testing.B, newClient clientFactory, kopts []kgo.Opt) time.Duration {
	b.Helper()
	start := time.Now()
	timeFirstRecord(b, newClient, kopts)
	return time.Since(start)
}
