package override

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"math/rand/v2"
	"net"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// load produces to every partition, calls f after every few records, and returns how
// many records each partition was given.
// It continues until enough is true as well, so that a fast machine does not stop too early.
func load(t *testing.T, cl *kgo.Client, times int, enough func() bool, f func()) (sent [3]int) {
	t.Helper()
	var promised, failed, called atomic.Int64
	for n := 0; called.Load() < int64(times) || !enough(); n++ {
		p := n % 3
		cl.Produce(t.Context(), &kgo.Record{Topic: topic, Partition: int32(p), Value: number(sent[p])}, func(_ *kgo.Record, err error) {
			if err != nil {
				failed.Add(1)
			}
			if promised.Add(1)%31 == 0 {
				called.Add(1)
				f()
			}
		})
		sent[p]++
	}
	require.NoError(t, cl.Flush(limit(t)))
	assert.Zero(t, failed.Load())
	assert.EqualValues(t, sent[0]+sent[1]+sent[2], promised.Load(), "a promise for each record")
	return sent
}

// logged returns what is in the log, by partition and in order.
func logged(t *testing.T, c *kfake.Cluster, opts ...kgo.Opt) (out [3][]int) {
	t.Helper()
	const last = 1 << 62
	cl := client(t, c, append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ConsumeTopics(topic))...)
	for p := range int32(3) {
		require.NoError(t, cl.ProduceSync(limit(t), &kgo.Record{Topic: topic, Partition: p, Value: number(last)}).FirstErr())
	}
	for ended := 0; ended < 3; {
		fs := cl.PollFetches(limit(t))
		require.NoError(t, fs.Err())
		fs.EachRecord(func(r *kgo.Record) {
			if n := int(binary.BigEndian.Uint64(r.Value)); n == last {
				ended++
			} else {
				out[r.Partition] = append(out[r.Partition], n)
			}
		})
	}
	return out
}

func producer(inFlight int, opts ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.MaxProduceRequestsInflightPerBroker(inFlight),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MaxBufferedRecords(100),
	}, opts...)
}

func certificate() (server, client *tls.Config) {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	pool := x509.NewCertPool()
	pool.AddCert(s.Certificate())
	return &tls.Config{Certificates: s.TLS.Certificates}, &tls.Config{RootCAs: pool}
}

func TestFlipsOfAcksUnderLoadLoseRepeatAndReorderNothing(t *testing.T) {
	serverTLS, clientTLS := certificate()
	auth := kgo.SASL(scram.Auth{User: "user", Pass: "pass"}.AsSha256Mechanism())
	for name, tc := range map[string]struct {
		inFlight int
		broker   []kfake.Opt
		dial     dialFunc
		opts     []kgo.Opt
		end      []kgo.Opt
	}{
		"1 in flight": {inFlight: 1},
		"5 in flight": {inFlight: 5},
		"TLS": {
			inFlight: 5, broker: []kfake.Opt{kfake.TLS(serverTLS)},
			dial: (&tls.Dialer{Config: clientTLS}).DialContext, end: []kgo.Opt{kgo.DialTLSConfig(clientTLS)},
		},
		"SASL again and again": {inFlight: 5, broker: []kfake.Opt{
			kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "user", "pass"),
			kfake.BrokerConfigs(map[string]string{"connections.max.reauth.ms": "1010"}),
		}, opts: []kgo.Opt{auth}, end: []kgo.Opt{auth}},
	} {
		t.Run(name, func(t *testing.T) {
			c := cluster(t, tc.broker...)
			arrived := watch(c, kmsg.Produce, acksOf)
			handshakes := watch(c, kmsg.SASLHandshake, func(r *kmsg.SASLHandshakeRequest) string { return r.Mechanism })
			cl, o := start(t, c, tc.dial, producer(tc.inFlight, tc.opts...)...)
			all := []values{{acksKey: 0}, {acksKey: 1}, {acksKey: -1}, nil}
			ctx := limit(t)
			reauthenticated := func() bool { return tc.opts == nil || len(handshakes.get()) > 20 || ctx.Err() != nil }
			sent := load(t, cl, 500, reauthenticated, func() { o.Set(all[rand.IntN(len(all))]) })
			for p, got := range logged(t, c, tc.end...) {
				require.Len(t, got, sent[p], "none lost and none twice")
				for i, n := range got {
					require.Equal(t, i, n, "in order")
				}
			}
			assert.Equal(t, tc.opts != nil, len(handshakes.get()) > 20, "the client authenticates again")
			for _, a := range []int16{-1, 0, 1} {
				assert.Positive(t, arrived.count(a))
			}
			t.Logf("%d records; requests with acks all %d, 0 %d, 1 %d", sent[0]+sent[1]+sent[2], arrived.count(-1), arrived.count(0), arrived.count(1))
		})
	}
}

// failing fails the first Produce that leaves, and writes nothing.
type failing struct {
	net.Conn
	failed *atomic.Bool
	first  func(acks int16)
}

func (f failing) Write(b []byte) (int, error) {
	if r, ok := parse(b); ok && r.key == kmsg.Produce && !f.failed.Swap(true) {
		f.first(int16(binary.BigEndian.Uint16(r.values)))
		return 0, net.ErrClosed
	}
	return f.Conn.Write(b)
}

// The overrides are written into kgo's buffer: a repeated request must not come from it.
func TestKgoEncodesARequestAgainToRepeatIt(t *testing.T) {
	c := cluster(t)
	arrived := watch(c, kmsg.Produce, acksOf)
	var o *Overrides
	var failed atomic.Bool
	cl, o := start(t, c, func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, host)
		return failing{conn, &failed, func(acks int16) {
			assert.EqualValues(t, 1, acks)
			o.Set(nil)
		}}, err
	}, producer(1)...)
	o.Set(values{acksKey: 1})
	require.NoError(t, cl.ProduceSync(limit(t), kgo.StringRecord("v")).FirstErr())
	assert.True(t, failed.Load())
	assert.Equal(t, []int16{-1}, arrived.get())
}

func TestAcksThatKgoNeedsStay(t *testing.T) {
	for name, tc := range map[string]struct {
		opts []kgo.Opt
		want int16
	}{
		"idempotent": {nil, -1},
		"acks=0":     {[]kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck())}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := cluster(t)
			arrived := watch(c, kmsg.Produce, acksOf)
			cl, o := start(t, c, nil, tc.opts...)
			for _, a := range []int32{0, 1, -1} {
				o.Set(values{acksKey: a})
				for range 20 {
					require.NoError(t, cl.ProduceSync(limit(t), kgo.StringRecord("v")).FirstErr())
				}
				sent, why, _ := o.Effective(acksKey)
				assert.EqualValues(t, tc.want, sent)
				assert.Equal(t, a != int32(tc.want), why != "", "acks=%d", a)
			}
			eventually(t, func() bool { return arrived.count(tc.want) == 60 }, "all as kgo wrote them")
		})
	}
}

func TestEveryVersionOfProduceTakesAcks0(t *testing.T) {
	for name, v := range map[string]*kversion.Versions{
		"0.11": kversion.V0_11_0(), "1.0": kversion.V1_0_0(), "2.0": kversion.V2_0_0(), "2.1": kversion.V2_1_0(),
		"2.4": kversion.V2_4_0(), "2.8": kversion.V2_8_0(), "3.7": kversion.V3_7_0(), "newest": kversion.Stable(),
	} {
		t.Run(name, func(t *testing.T) {
			c := cluster(t)
			arrived := watch(c, kmsg.Produce, acksOf)
			cl, o := start(t, c, nil, producer(1, kgo.MaxVersions(v))...)
			o.Set(values{acksKey: 0})
			for n := range 20 {
				r := cl.ProduceSync(limit(t), &kgo.Record{Value: number(n)})
				require.NoError(t, r.FirstErr())
				assert.EqualValues(t, -1, r[0].Record.Offset, "it is not known")
			}
			eventually(t, func() bool { return arrived.count(0) == 20 }, "they came")
			assert.Len(t, logged(t, c)[0], 20)
		})
	}
}
