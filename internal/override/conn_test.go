package override

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fakeConn records what is written to it, and returns predefined responses followed by errBrokerClosed.
type fakeConn struct {
	net.Conn
	mu        sync.Mutex
	written   []byte
	writes    int
	closed    bool
	responses []byte
	maxRead   int // the most bytes that one Read returns, or 0 for no limit
}

var errBrokerClosed = errors.New("the broker ended the connection")

func (c *fakeConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.written = append(c.written, b...)
	c.writes++
	return len(b), nil
}

func (c *fakeConn) Read(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.responses) == 0 {
		return 0, errBrokerClosed
	}
	if c.maxRead > 0 {
		b = b[:min(len(b), c.maxRead)]
	}
	n := copy(b, c.responses)
	c.responses = c.responses[n:]
	return n, nil
}

func (c *fakeConn) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	return nil
}

// connWithOverrides wraps inner and binds it to new Overrides with the values v.
func connWithOverrides(inner net.Conn, v values) net.Conn {
	o := newOverrides()
	c := wrapConn(inner)
	o.Set(v)
	acks, ok := v[acksKey]
	o.cfg.AllowNoAck = ok && acks == 0
	if session, ok := v[sessionKey]; ok {
		o.Group.SetOverrides([]int32{session}, time.Time{})
	}
	o.Bind(c)
	return c
}

func overridesOf(c net.Conn) *Overrides { return c.(*conn).overrides.Load() }

// readAll reads until there is an error.
func readAll(r io.Reader, chunkSize int) (got []byte, err error) {
	for b := make([]byte, chunkSize); err == nil; {
		var n int
		n, err = r.Read(b)
		got = append(got, b[:n]...)
	}
	return got, err
}

func TestHooksCanReachTheInnerConnection(t *testing.T) {
	inner := new(fakeConn)
	assert.Same(t, inner, wrapConn(inner).NetConn())
}

func TestAConnectionThatFailsMidResponseReturnsItsBytesAndThenItsError(t *testing.T) {
	for what, tc := range map[string]struct {
		request   kmsg.Request
		version   int16
		overrides values
	}{
		"JoinGroup":                   {&kmsg.JoinGroupRequest{Group: "group"}, 5, nil},
		"JoinGroup with an override":  {&kmsg.JoinGroupRequest{Group: "group"}, 9, values{sessionKey: 4}},
		"Produce with an override":    {plainProduce(1), 9, values{acksKey: -1}},
		"Produce that may use acks=0": {plainProduce(0), 9, values{acksKey: 0}},
	} {
		t.Run(what, func(t *testing.T) {
			frame := requestFrame(tc.request, tc.version, 7)
			r, ok := parseRequest(frame)
			require.True(t, ok)
			response := r.encodeResponse(tc.request.ResponseKind())
			for n := range len(response) {
				for _, failure := range []error{io.EOF, errBrokerClosed} {
					inner := &failingConn{fakeConn: fakeConn{responses: response[:n]}, err: failure}
					c := connWithOverrides(inner, tc.overrides)
					_, err := c.Write(bytes.Clone(frame))
					require.NoError(t, err)
					got, err := readAll(c, 4)
					require.Equal(t, string(response[:n]), string(got))
					require.Equal(t, failure, err, "after %d bytes", n)
				}
			}
		})
	}
}

// failingConn is a fakeConn that returns err after its responses.
type failingConn struct {
	fakeConn
	err error
}

func (c *failingConn) Read(b []byte) (int, error) {
	n, err := c.fakeConn.Read(b)
	if err != nil {
		return n, c.err
	}
	return n, nil
}

// Some endpoints respond to a Produce with acks=0, so the connection can fail anywhere in that response.
func TestALostConnectionIsNoticedInTheMiddleOfAnUnexpectedResponse(t *testing.T) {
	response := []byte{0, 0, 0, 40, 0, 0, 0, 7, 0}
	for n := range len(response) + 1 {
		c := connWithOverrides(&fakeConn{responses: response[:n]}, values{acksKey: 0})
		var lost atomic.Bool
		overridesOf(c).cfg.OnConnLost = func() { lost.Store(true) }
		_, err := c.Write(requestFrame(plainProduce(1), 9, 7))
		require.NoError(t, err)
		_, err = c.Read(make([]byte, 100)) // the synthetic response
		require.NoError(t, err)
		eventually(t, lost.Load, fmt.Sprintf("the loss is reported after %d bytes", n))
		require.NoError(t, c.Close())
	}
}

// Closing the connection makes kgo's next Write fail, so that kgo reconnects.
func TestAConnectionClosesWhenTheBrokerDisconnects(t *testing.T) {
	inner := new(fakeConn)
	conn := connWithOverrides(inner, values{acksKey: 0})
	_, err := conn.Write(requestFrame(plainProduce(-1), 9, 0))
	require.NoError(t, err)
	_, err = conn.Read(make([]byte, 100))
	require.NoError(t, err)
	eventually(t, func() bool { inner.mu.Lock(); defer inner.mu.Unlock(); return inner.closed }, "the inner connection is closed")
	_, err = conn.Write(requestFrame(kmsg.NewPtrMetadataRequest(), 9, 1))
	require.NoError(t, err)
	_, err = conn.Read(make([]byte, 100))
	assert.Equal(t, errBrokerClosed, err, "the error of the connection")
}
