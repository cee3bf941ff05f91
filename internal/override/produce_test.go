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

// produceLoad produces to every partition and calls f after every 31 records. It stops once f has been
// called the given number of times and enough returns true, so that a fast machine does not stop too early.
// It returns the number of records sent to each partition.
func produceLoad(t *testing.T, cl *kgo.Client, times int, enough func() bool, f func()) (sent [3]int) {
	t.Helper()
	var finishedRecords, failedRecords, calls atomic.Int64
	for n := 0; calls.Load() < int64(times) || !enough(); n++ {
		p := n % 3
		cl.Produce(t.Context(), &kgo.Record{Topic: topic, Partition: int32(p), Value: encodeNumber(sent[p])}, func(_ *kgo.Record, err error) {
			if err != nil {
				failedRecords.Add(1)
			}
			if finishedRecords.Add(1)%31 == 0 {
				calls.Add(1)
				f()
			}
		})
		sent[p]++
	}
	require.NoError(t, cl.Flush(testContext(t)))
	assert.Zero(t, failedRecords.Load())
	assert.EqualValues(t, sent[0]+sent[1]+sent[2], finishedRecords.Load(), "a promise for each record")
	return sent
}

// consumeAll returns the numbers in the records of each partition, in log order. To know where to stop, it
// first produces an end marker to each partition.
func consumeAll(t *testing.T, c *kfake.Cluster, opts ...kgo.Opt) (out [3][]int) {
	t.Helper()
	const endMarker = 1 << 30
	cl := newClient(t, c, append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ConsumeTopics(topic))...)
	for p := range int32(3) {
		require.NoError(t, cl.ProduceSync(testContext(t), &kgo.Record{Topic: topic, Partition: p, Value: encodeNumber(endMarker)}).FirstErr())
	}
	for endedPartitions := 0; endedPartitions < 3; {
		fs := cl.PollFetches(testContext(t))
		require.NoError(t, fs.Err())
		fs.EachRecord(func(r *kgo.Record) {
			if n := int(binary.BigEndian.Uint64(r.Value)); n == endMarker {
				endedPartitions++
			} else {
				out[r.Partition] = append(out[r.Partition], n)
			}
		})
	}
	return out
}

func producerOpts(inFlight int, opts ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.MaxProduceRequestsInflightPerBroker(inFlight),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MaxBufferedRecords(100),
	}, opts...)
}

func tlsConfigs() (server, client *tls.Config) {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	pool := x509.NewCertPool()
	pool.AddCert(s.Certificate())
	return &tls.Config{Certificates: s.TLS.Certificates}, &tls.Config{RootCAs: pool}
}

func TestChangingAcksUnderLoadDeliversEachRecordOnceAndInOrder(t *testing.T) {
	serverTLS, clientTLS := tlsConfigs()
	auth := kgo.SASL(scram.Auth{User: "user", Pass: "pass"}.AsSha256Mechanism())
	for name, tc := range map[string]struct {
		inFlight     int
		broker       []kfake.Opt
		dial         dialFunc
		opts         []kgo.Opt
		consumerOpts []kgo.Opt
	}{
		"1 in flight": {inFlight: 1},
		"5 in flight": {inFlight: 5},
		"TLS": {
			inFlight: 5, broker: []kfake.Opt{kfake.TLS(serverTLS)},
			dial: (&tls.Dialer{Config: clientTLS}).DialContext, consumerOpts: []kgo.Opt{kgo.DialTLSConfig(clientTLS)},
		},
		"SASL reauthentication": {inFlight: 5, broker: []kfake.Opt{
			kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "user", "pass"),
			// kgo reauthenticates about a second early, so a session of 1010ms lasts about 10ms.
			kfake.BrokerConfigs(map[string]string{"connections.max.reauth.ms": "1010"}),
		}, opts: []kgo.Opt{auth}, consumerOpts: []kgo.Opt{auth}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, tc.broker...)
			arrived := recordRequests(c, kmsg.Produce, acksOf)
			handshakes := recordRequests(c, kmsg.SASLHandshake, func(r *kmsg.SASLHandshakeRequest) string { return r.Mechanism })
			cl, o := newClientWithOverrides(t, c, tc.dial, producerOpts(tc.inFlight, tc.opts...)...)
			choices := []values{{acksKey: 0}, {acksKey: 1}, {acksKey: -1}, nil}
			ctx := testContext(t)
			reauthenticated := func() bool { return tc.opts == nil || len(handshakes.all()) > 20 || ctx.Err() != nil }
			random := rand.New(rand.NewPCG(1, 2))
			sent := produceLoad(t, cl, 500, reauthenticated, func() { o.Set(choices[random.IntN(len(choices))]) })
			for p, got := range consumeAll(t, c, tc.consumerOpts...) {
				require.Len(t, got, sent[p], "none lost and none twice")
				for i, n := range got {
					require.Equal(t, i, n, "in order")
				}
			}
			assert.Equal(t, tc.opts != nil, len(handshakes.all()) > 20, "the client authenticates again")
			for _, a := range []int16{-1, 0, 1} {
				assert.Positive(t, arrived.count(a))
			}
			t.Logf("%d records; requests with acks all %d, 0 %d, 1 %d", sent[0]+sent[1]+sent[2], arrived.count(-1), arrived.count(0), arrived.count(1))
		})
	}
}

// failOnceConn fails the first Produce without sending it.
type failOnceConn struct {
	net.Conn
	failed    *atomic.Bool
	onFailure func(acks int16)
}

func (f failOnceConn) Write(b []byte) (int, error) {
	if r, ok := parseRequest(b); ok && r.key == kmsg.Produce && !f.failed.Swap(true) {
		f.onFailure(int16(binary.BigEndian.Uint16(r.values)))
		return 0, net.ErrClosed
	}
	return f.Conn.Write(b)
}

// Overrides are written into kgo's buffer, so kgo must not reuse those bytes when it retries a request.
func TestKgoEncodesARequestAgainToRepeatIt(t *testing.T) {
	c := newCluster(t)
	arrived := recordRequests(c, kmsg.Produce, acksOf)
	var o *Overrides
	var failed atomic.Bool
	cl, o := newClientWithOverrides(t, c, func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, host)
		return failOnceConn{conn, &failed, func(acks int16) {
			assert.EqualValues(t, 1, acks)
			o.Set(nil)
		}}, err
	}, producerOpts(1)...)
	o.Set(values{acksKey: 1})
	require.NoError(t, cl.ProduceSync(testContext(t), kgo.StringRecord("v")).FirstErr())
	assert.True(t, failed.Load())
	assert.Equal(t, []int16{-1}, arrived.all())
}

func TestAcksIsNotOverriddenForIdempotentOrNoAckProducers(t *testing.T) {
	for name, tc := range map[string]struct {
		opts []kgo.Opt
		want int16
	}{
		"idempotent": {nil, -1},
		"acks=0":     {[]kgo.Opt{kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck())}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			arrived := recordRequests(c, kmsg.Produce, acksOf)
			cl, o := newClientWithOverrides(t, c, nil, tc.opts...)
			for _, a := range []int32{0, 1, -1} {
				o.Set(values{acksKey: a})
				for range 20 {
					require.NoError(t, cl.ProduceSync(testContext(t), kgo.StringRecord("v")).FirstErr())
				}
				sent, reason, _ := o.Effective(acksKey)
				assert.EqualValues(t, tc.want, sent)
				assert.Equal(t, a != int32(tc.want), reason != "", "acks=%d", a)
			}
			eventually(t, func() bool { return arrived.count(tc.want) == 60 }, "all requests arrive with the configured acks")
		})
	}
}

func TestAcks0WorksWithOldAndNewProduceVersions(t *testing.T) {
	for name, v := range map[string]*kversion.Versions{
		"0.11": kversion.V0_11_0(), "1.0": kversion.V1_0_0(), "2.0": kversion.V2_0_0(), "2.1": kversion.V2_1_0(),
		"2.4": kversion.V2_4_0(), "2.8": kversion.V2_8_0(), "3.7": kversion.V3_7_0(), "newest": kversion.Stable(),
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			arrived := recordRequests(c, kmsg.Produce, acksOf)
			cl, o := newClientWithOverrides(t, c, nil, producerOpts(1, kgo.MaxVersions(v))...)
			o.Set(values{acksKey: 0})
			for n := range 20 {
				r := cl.ProduceSync(testContext(t), &kgo.Record{Value: encodeNumber(n)})
				require.NoError(t, r.FirstErr())
				assert.EqualValues(t, -1, r[0].Record.Offset, "the offset is unknown")
			}
			eventually(t, func() bool { return arrived.count(0) == 20 }, "all requests arrive with acks=0")
			assert.Len(t, consumeAll(t, c)[0], 20)
		})
	}
}
