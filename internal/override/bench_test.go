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

// exchange is what kgo does on a connection: a request with one Write, and the response
// with a buffer of 4 KB.
type exchange struct {
	conn              net.Conn
	frame, write, buf []byte
	corr              int32
}

func newExchange(conn net.Conn, req kmsg.Request) *exchange {
	frame := kmsg.NewRequestFormatter(kmsg.FormatterClientID("kgo")).AppendRequest(nil, req, 0)
	return &exchange{conn: conn, frame: frame, write: make([]byte, len(frame)), buf: make([]byte, 4<<10)}
}

func (e *exchange) do(tb testing.TB) {
	tb.Helper()
	e.corr++
	binary.BigEndian.PutUint32(e.frame[8:], uint32(e.corr))
	copy(e.write, e.frame)
	if _, err := e.conn.Write(e.write); err != nil {
		tb.Fatal(err)
	}
	if n, err := e.conn.Read(e.buf); err != nil || n < 8 || binary.BigEndian.Uint32(e.buf[4:]) != uint32(e.corr) {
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

// A request with its response must take at most 1.15 times as long as on the bare
// connection: that is x/bare. The two take turns, as others use the machine too.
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
			var both [2]*exchange
			for i := range both {
				conn, err := net.Dial("tcp", l.Addr().String())
				require.NoError(b, err)
				broker, err := l.Accept()
				require.NoError(b, err)
				go echo(broker)
				if i == 1 {
					conn = over(conn, tc.v)
				}
				defer conn.Close()
				both[i] = newExchange(conn, tc.req)
			}
			for b.Loop() {
				for i, e := range both {
					start := time.Now()
					e.do(b)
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
		e := newExchange(over(conn, nil), req)
		assert.Zero(t, testing.AllocsPerRun(100, func() { e.do(t) }), kmsg.NameForKey(req.Key()))
		e.conn.Close()
	}
}
