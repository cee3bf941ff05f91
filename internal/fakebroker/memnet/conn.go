package memnet

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"
)

// conn is an end of a connection. It buffers what is written: a pipe would block a Write
// until the other end reads, and kgo all that it sends to that broker.
type conn struct {
	net.Conn // what arrives
	out      net.Conn
	n        *Network
	address  string      // of the listener, at its end only
	queue    chan *chunk // pointers keep the buffer of a short-lived connection small
	close    func()

	closed chan struct{} // by Close
	gone   chan struct{} // nothing arrives at the other end any more
}

// chunk is what one Write wrote.
type chunk struct {
	arrives time.Time
	b       []byte
}

func newConn(n *Network, address string, in, out net.Conn) *conn {
	c := &conn{Conn: in, out: out, n: n, address: address, queue: make(chan *chunk, 1<<10), closed: make(chan struct{}), gone: make(chan struct{})}
	c.close = sync.OnceFunc(func() {
		close(c.closed)
		_ = in.Close()
	})
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.conns == nil {
		n.conns = make(map[*conn]bool)
	}
	n.conns[c] = true
	go c.carry()
	return c
}

// carry takes what is written to the other end.
func (c *conn) carry() {
	defer func() {
		close(c.gone)
		_ = c.out.Close()
		c.n.mu.Lock()
		delete(c.n.conns, c)
		c.n.mu.Unlock()
	}()
	for {
		select {
		case next := <-c.queue:
			if !c.deliver(next) {
				return
			}
		case <-c.closed:
			for len(c.queue) > 0 && c.deliver(<-c.queue) {
			}
			return
		}
	}
}

func (c *conn) deliver(next *chunk) bool {
	if d := time.Until(next.arrives); d > 0 {
		<-time.After(d)
	}
	_, err := c.out.Write(next.b)
	return err == nil
}

// IsPlaintext says that a client is anonymous without SASL, as over TCP.
func (*conn) IsPlaintext() bool { return true }

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	switch {
	case err == nil || errors.Is(err, io.EOF):
	case c.isClosed():
		err = errClosed("read")
	case errors.Is(err, io.ErrClosedPipe):
		err = failed("read", syscall.ECONNRESET)
	}
	return n, err
}

func (c *conn) Write(p []byte) (int, error) {
	if c.isClosed() {
		return 0, errClosed("write")
	}
	select {
	case <-c.gone:
		return 0, failed("write", syscall.EPIPE)
	default:
	}
	select {
	case c.queue <- &chunk{time.Now().Add(c.n.Latency), slices.Clone(p)}:
		return len(p), nil
	case <-c.gone:
		return 0, failed("write", syscall.EPIPE)
	}
}

func (c *conn) isClosed() bool {
	select {
	case <-c.closed:
		return true
	default:
		return false
	}
}

func errClosed(op string) error { return &net.OpError{Op: op, Net: "tcp", Err: net.ErrClosed} }

func (c *conn) Close() error {
	c.close()
	return nil
}

// SetWriteDeadline does nothing: a Write does not wait.
func (*conn) SetWriteDeadline(time.Time) error { return nil }

func (c *conn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }
