//go:build synctests

package bench

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
)

// loadTest runs a producer whose acks are overridden while it produces to three partitions.
type loadTest struct {
	t             *testing.T
	net           memnet.Network
	cluster       *kfake.Cluster
	admin         *admin.Client
	cl            *client.Client
	sent          [3][]*kgo.Record // by partition
	failedRecords int
	requests      map[int16]int // Produce requests by acks
}

// produceDuring produces while f runs. It returns the values that ended up in each partition's log.
func (l *loadTest) produceDuring(f func()) (logged [3][]string) {
	l.t.Helper()
	l.net.Latency = time.Millisecond
	l.requests = make(map[int16]int)
	l.cluster, l.admin = newCluster(l.t, admin.Setup{}, l.net.DialContext, kfake.ListenFn(l.net.Listen))
	l.cluster.ControlKey(kmsg.Produce.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		l.cluster.KeepControl()
		l.requests[req.(*kmsg.ProduceRequest).Acks]++
		return nil, nil, false
	})
	opts := []kgo.Opt{kgo.SeedBrokers(l.cluster.ListenAddrs()...), kgo.Dialer(l.net.DialContext)}
	var err error
	l.cl, err = client.New(append(opts, kgo.DisableIdempotentWrite(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MaxProduceRequestsInflightPerBroker(5), kgo.MaxBufferedRecords(100), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond })), client.MinAcks(client.NoAck))
	require.NoError(l.t, err)
	defer l.cl.Close()
	ctx, stop := context.WithCancel(context.Background())
	var producing sync.WaitGroup
	producing.Go(func() { l.produce(ctx) })
	f()
	stop()
	producing.Wait()
	require.NoError(l.t, l.cl.Flush(context.Background()))

	reader := newBareClient(l.t, append(opts, kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart())))
	defer reader.Close()
	ends, err := kadm.NewClient(reader.Client).ListEndOffsets(l.t.Context(), topic)
	require.NoError(l.t, err)
	remaining := 0
	ends.Each(func(o kadm.ListedOffset) { remaining += int(o.Offset) })
	for remaining > 0 {
		fs := reader.PollFetches(l.t.Context())
		require.NoError(l.t, fs.Err())
		remaining -= fs.NumRecords()
		fs.EachRecord(func(r *kgo.Record) { logged[r.Partition] = append(logged[r.Partition], string(r.Value)) })
	}
	return logged
}

func (l *loadTest) produce(ctx context.Context) {
	for n := 0; ctx.Err() == nil; n++ {
		r := &kgo.Record{Topic: topic, Partition: int32(n % 3), Value: []byte(strconv.Itoa(n))}
		l.sent[r.Partition] = append(l.sent[r.Partition], r)
		l.cl.Produce(context.Background(), r, func(_ *kgo.Record, err error) {
			// If a new connection closes immediately, kgo assumes that it dialed a TLS port and fails the
			// record.
			if _, ok := errors.AsType[*kgo.ErrFirstReadEOF](err); ok {
				l.failedRecords++
				return
			}
			assert.NoError(l.t, err)
		})
		if n%20 == 0 {
			time.Sleep(time.Millisecond) // with acks=0, nothing else advances the virtual clock
		}
	}
}

// setAcks overrides acks and makes the client poll. An empty value removes the override.
func (l *loadTest) setAcks(acks string) error {
	a := admin.Alteration{Entity: dynconfig.User("ANONYMOUS"), Set: map[string]string{dynconfig.Acks: acks}}
	if acks == "" {
		a.Set = nil
		a.Delete = []string{dynconfig.Acks}
	}
	if _, err := l.admin.AlterOverrides(l.t.Context(), admin.Change{}, a); err != nil {
		return err
	}
	return l.cl.Refresh(l.t.Context())
}

// testAcksFlips changes acks n times under load, and checks that each log holds exactly the records sent.
func testAcksFlips(t *testing.T, n int) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := &loadTest{t: t}
		logged := l.produceDuring(func() {
			values := []string{"all", "1", "0", ""}
			random := rand.New(rand.NewPCG(1, 2))
			for range n {
				require.NoError(t, l.setAcks(values[random.IntN(len(values))]))
			}
		})
		for p, sent := range l.sent {
			require.True(t, slices.EqualFunc(sent, logged[p], func(r *kgo.Record, v string) bool { return string(r.Value) == v }),
				"%d records were sent to partition %d, and %d are there", len(sent), p, len(logged[p]))
		}
		t.Logf("%d flips, %d records; requests by acks: %v", n, 3*len(l.sent[0]), l.requests)
		assert.Len(t, l.requests, 3)
	})
}

func TestAcksChangesUnderLoadDoNotLoseDuplicateOrReorderRecords(t *testing.T) { testAcksFlips(t, 50) }

// testBrokerDeaths changes acks n times while brokers die, and checks that every acknowledged record is in
// the log. A record counts as acknowledged if it has an offset.
func testBrokerDeaths(t *testing.T, n int, values ...string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := &loadTest{t: t}
		unacknowledged := 0
		random := rand.New(rand.NewPCG(1, 2))
		logged := l.produceDuring(func() {
			for i := range n {
				var dying sync.WaitGroup
				dying.Go(func() { l.killBrokers(random) })
				for l.setAcks(values[i%len(values)]) != nil {
					time.Sleep(100 * time.Millisecond)
				}
				dying.Wait()
			}
		})
		for p, sent := range l.sent {
			for _, r := range sent {
				if r.Offset < 0 {
					unacknowledged++
					continue
				}
				require.Less(t, r.Offset, int64(len(logged[p])))
				require.Equal(t, string(r.Value), logged[p][r.Offset])
			}
		}
		t.Logf("%d deaths, %d records: %d failed, and %d were sent with acks=0", n, 3*len(l.sent[0]), l.failedRecords, unacknowledged-l.failedRecords)
		assert.Equal(t, slices.Contains(values, "0"), unacknowledged > l.failedRecords)
	})
}

// killBrokers breaks the connections to one broker or to all, and refuses new connections for up to a second.
func (l *loadTest) killBrokers(random *rand.Rand) {
	time.Sleep(time.Duration(random.Int64N(int64(300 * time.Millisecond))))
	victims := l.cluster.ListenAddrs()
	if i := random.IntN(4); i < len(victims) {
		victims = victims[i : i+1]
	}
	for _, addr := range victims {
		l.net.Refuse(addr, true)
		l.net.Break(addr)
	}
	time.Sleep(time.Duration(random.Int64N(int64(time.Second))))
	for _, addr := range victims {
		l.net.Refuse(addr, false)
	}
}

func TestBrokerFailuresLoseNoAcknowledgedRecords(t *testing.T) {
	t.Run("without acks=0", func(t *testing.T) { testBrokerDeaths(t, 5, "all", "1", "") })
	t.Run("with acks=0", func(t *testing.T) { testBrokerDeaths(t, 5, "all", "1", "0", "") })
}
