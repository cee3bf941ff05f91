package override

import (
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// script is a connection whose responses are given.
type script struct {
	net.Conn
	mu        sync.Mutex
	wrote     []byte
	writes    int
	closed    bool
	responses []byte
	piece     int // size of what a Read gives, 0 for all
}

var errEnd = errors.New("the broker ended the connection")

func (s *script) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wrote = append(s.wrote, b...)
	s.writes++
	return len(b), nil
}

func (s *script) Read(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.responses) == 0 {
		return 0, errEnd
	}
	if s.piece > 0 {
		b = b[:min(len(b), s.piece)]
	}
	n := copy(b, s.responses)
	s.responses = s.responses[n:]
	return n, nil
}

func (s *script) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	return nil
}

// over returns a connection with overrides over another one.
func over(inner net.Conn, v values) net.Conn {
	o, c := newOverrides(), wrapConn(inner)
	o.Set(v)
	acks, ok := v[acksKey]
	o.cl.NoAck = ok && acks == 0
	if session, ok := v[sessionKey]; ok {
		o.Group.SetOverrides([]int32{session}, time.Time{})
	}
	o.Bind(c)
	return c
}

func overridesOf(c net.Conn) *Overrides { return c.(*conn).o.Load() }

// readAll reads until there is an error.
func readAll(r io.Reader, piece int) (got []byte, err error) {
	for b := make([]byte, piece); err == nil; {
		var n int
		n, err = r.Read(b)
		got = append(got, b[:n]...)
	}
	return got, err
}

func TestHooksCanReachTheInnerConnection(t *testing.T) {
	inner := new(script)
	assert.Same(t, inner, wrapConn(inner).(interface{ NetConn() net.Conn }).NetConn())
}

// kgo's next Write fails then, and it opens another connection.
func TestAConnectionThatTheBrokerEndedIsClosed(t *testing.T) {
	inner := new(script)
	conn := over(inner, values{acksKey: 0})
	_, err := conn.Write(frame(plainProduce(-1), 9, 0))
	require.NoError(t, err)
	_, err = conn.Read(make([]byte, 100))
	require.NoError(t, err)
	eventually(t, func() bool { inner.mu.Lock(); defer inner.mu.Unlock(); return inner.closed }, "it is closed")
	_, err = conn.Write(frame(kmsg.NewPtrMetadataRequest(), 9, 1))
	require.NoError(t, err)
	_, err = conn.Read(make([]byte, 100))
	assert.Equal(t, errEnd, err, "the error of the connection")
}
