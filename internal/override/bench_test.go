package override

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// echo responds to each request at once with 2 KB.
func echo(conn net.Conn) {
	defer conn.Close()
	response := make([]byte, 2<<10)
	binary.BigEndian.PutUint32(response, uint32(len(response)-4))
	for buf := make([]byte, 32<<10); ; {
		if _, err := io.ReadFull(conn, buf[:4]); err != nil {
			return
		}
		size := binary.BigEndian.Uint32(buf)
		if _, err := io.ReadFull(conn, buf[4:4+size]); err != nil {
			return
		}
		copy(response[4:], buf[8:12])
		if _, err := conn.Write(response); err != nil {
			return
		}
	}
}

// exchange imitates how kgo uses a connection: it sends a request with one Write, and reads the response
// into a 4 KB buffer.
type exchange struct {
	conn                net.Conn
	frame, scratch, buf []byte
	correlationID       int32
}

func newExchange(conn net.Conn, req kmsg.Request) *exchange {
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("kgo")).AppendRequest(nil, req, 0)
	return &exchange{conn: conn, frame: frame, scratch: make([]byte, len(frame)), buf: make([]byte, 4<<10)}
}

func (e *exchange) roundTrip(tb testing.TB) {
	tb.Helper()
	e.correlationID++
	binary.BigEndian.PutUint32(e.frame[8:], uint32(e.correlationID))
	copy(e.scratch, e.frame)
	if _, err := e.conn.Write(e.scratch); err != nil {
		tb.Fatal(err)
	}
	if n, err := e.conn.Read(e.buf); err != nil || n < 8 || binary.BigEndian.Uint32(e.buf[4:]) != uint32(e.correlationID) {
		tb.Fatal(n, err)
	}
}

func produce10KB() *kmsg.ProduceRequest {
	req := plainProduce(1)
	req.Version = 13
	p := &req.Topics[0].Partitions[0]
	p.Records = append(p.Records, make([]byte, 10<<10)...)
	return req
}

// The x/bare metric is the median round trip of a wrapped connection divided by that of a bare connection,
// and must be at most 1.15. The two connections alternate, so that other load on the machine affects both
// equally.
func BenchmarkLoopback(b *testing.B) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(b, err)
	defer l.Close()
	for name, tc := range map[string]struct {
		req kmsg.Request
		v   values
	}{
		"produce":          {produce10KB(), nil},
		"produce/override": {produce10KB(), values{acksKey: -1}},
		"fetch":            {&kmsg.FetchRequest{Version: 18, MaxWaitMillis: 1000}, nil},
		"fetch/override":   {&kmsg.FetchRequest{Version: 18, MaxWaitMillis: 1000}, values{fetchWaitKey: 100, fetchMinKey: 2}},
	} {
		b.Run(name, func(b *testing.B) {
			var took [2][]time.Duration
			var exchanges [2]*exchange
			for i := range exchanges {
				conn, err := net.Dial("tcp", l.Addr().String())
				require.NoError(b, err)
				broker, err := l.Accept()
				require.NoError(b, err)
				go echo(broker)
				if i == 1 {
					conn = connWithOverrides(conn, tc.v)
				}
				defer conn.Close()
				exchanges[i] = newExchange(conn, tc.req)
			}
			for b.Loop() {
				for i, e := range exchanges {
					start := time.Now()
					e.roundTrip(b)
					took[i] = append(took[i], time.Since(start))
				}
			}
			slices.Sort(took[0])
			slices.Sort(took[1])
			b.ReportMetric(float64(took[1][len(took[1])/2])/float64(took[0][len(took[0])/2]), "x/bare")
		})
	}
}

func TestNothingIsAllocatedWithoutAnOverride(t *testing.T) {
	for _, req := range []kmsg.Request{produce10KB(), &kmsg.FetchRequest{Version: 18, MaxWaitMillis: 1000}, kmsg.NewPtrMetadataRequest(), kmsg.NewPtrHeartbeatRequest()} {
		conn, broker := net.Pipe()
		go echo(broker)
		e := newExchange(connWithOverrides(conn, nil), req)
		assert.Zero(t, testing.AllocsPerRun(100, func() { e.roundTrip(t) }), kmsg.NameForKey(req.Key()))
		e.conn.Close()
	}
}
