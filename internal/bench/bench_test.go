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

// rows are compared with the first one. The second one is the control: what it differs from
// 1 is the noise of the machine.
var rows = []struct {
	name string
	way  way
	id   string // client id
}{
	{"bare kgo", bare, "app"},
	{"bare kgo again", bare, "app"},
	{"Reporter", reporter, "app"},
	{"client.New", overrides, "app"},
	{"client.New, acks=1", overrides, "overridden"},
}

// BenchmarkClient prints how long each job takes with bare kgo, and for the other rows the
// ratio to it in the same round: the median, and the quartiles in brackets.
func BenchmarkClient(b *testing.B) {
	// It stores nothing, so that the time is the client's.
	hole, err := fakebroker.New(fakebroker.Brokers(3), fakebroker.Topics(6, topic), fakebroker.Policy(nil), fakebroker.DynamicConfigs(),
		fakebroker.KfakeOpts(kfake.BlackholeProduce(), kfake.SyntheticFetch(kfake.SyntheticBatch{})))
	require.NoError(b, err)
	defer hole.Close()
	_, err = newAdmin(b, kgo.SeedBrokers(hole.Addrs()...)).AlterOverrides(b.Context(), admin.Change{}, admin.Alteration{
		Entity: dynconfig.User("ANONYMOUS").Client("overridden"), Set: map[string]string{dynconfig.Acks: "1"},
	})
	require.NoError(b, err)
	kafka, _ := newCluster(b, admin.Setup{}, new(net.Dialer).DialContext)

	for _, job := range []struct {
		name  string
		do    func(*testing.B, way, []kgo.Opt) time.Duration
		seeds []string
		rows  int
	}{
		{"produce", produce, hole.Addrs(), 5},
		{"consume", consume, hole.Addrs(), 4},
		{"first record", first, kafka.ListenAddrs(), 4},
		{"first record and Close", life, kafka.ListenAddrs(), 4},
	} {
		b.Run(job.name, func(b *testing.B) {
			ratios := make([][]float64, job.rows)
			var took []float64 // by bare kgo
			for round := 0; b.Loop(); round++ {
				now := make([]float64, job.rows)
				for i := range now {
					i = (i + round) % job.rows // each of them is the first one in turn
					now[i] = job.do(b, rows[i].way, []kgo.Opt{
						kgo.SeedBrokers(job.seeds...), kgo.ClientID(rows[i].id), kgo.DefaultProduceTopic(topic),
						kgo.DisableIdempotentWrite(), kgo.ProducerLinger(0),
					}).Seconds()
				}
				took = append(took, 1000*now[0])
				for i := range now {
					ratios[i] = append(ratios[i], now[i]/now[0])
				}
			}
			b.ReportMetric(0, "ns/op") // it means nothing
			fmt.Fprintf(b.Output(), "%-20s %s ms\n", rows[0].name, quartiles(took))
			for i := 1; i < job.rows; i++ {
				fmt.Fprintf(b.Output(), "%-20s %s\n", rows[i].name, quartiles(ratios[i]))
			}
		})
	}
	if acks := hole.Acks(fakebroker.AnyNode); len(acks) > 0 {
		assert.Positive(b, acks[1], "the override is in the requests")
	}
}

func quartiles(v []float64) string {
	slices.Sort(v)
	at := func(q int) float64 { return v[(len(v)-1)*q/4] }
	return fmt.Sprintf("%.2f [%.2f %.2f]", at(2), at(1), at(3))
}

// steady returns a client after its first visit.
func steady(b *testing.B, w way, kopts []kgo.Opt) app {
	b.Helper()
	reported := make(chan struct{})
	cl := w(b, kopts, client.WithHooks(client.Hooks{Reported: func(context.Context, *pushconfig.Report) { close(reported) }}))
	require.NoError(b, cl.Ping(b.Context()))
	if cl.status != nil {
		<-reported
	}
	return cl
}

func produce(b *testing.B, w way, kopts []kgo.Opt) time.Duration {
	b.Helper()
	cl := steady(b, w, kopts)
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

func consume(b *testing.B, w way, kopts []kgo.Opt) time.Duration {
	b.Helper()
	cl := steady(b, w, append(kopts, kgo.ConsumeTopics(topic)))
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

// first starts a client and returns when its first record was acknowledged.
func first(b *testing.B, w way, kopts []kgo.Opt) time.Duration {
	b.Helper()
	start := time.Now()
	cl := w(b, kopts)
	defer cl.Close()
	require.NoError(b, cl.ProduceSync(b.Context(), kgo.StringRecord("v")).FirstErr())
	return time.Since(start)
}

func life(b *testing.B, w way, kopts []kgo.Opt) time.Duration {
	b.Helper()
	start := time.Now()
	first(b, w, kopts)
	return time.Since(start)
}
