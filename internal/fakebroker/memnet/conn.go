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

// conn is one end of a connection. It buffers writes, because a plain pipe would block a Write until the
// other end reads, and that would block everything that kgo sends to the broker.
type conn struct {
	net.Conn // the incoming pipe
	out      net.Conn
	network  *Network
	address  string      // the listener's address; empty at the client's end
	queue    chan *chunk // pointers keep the buffer of a short-lived connection small
	close    func()

	closed        chan struct{} // closed by Close
	undeliverable chan struct{} // closed when writes no longer reach the other end
}

// chunk is the data of one Write.
type chunk struct {
	arrivesAt time.Time
	data      []byte
}

func newConn(n *Network, address string, in, out net.Conn) *conn {
	c := &conn{
		Conn:          in,
		out:           out,
		network:       n,
		address:       address,
		queue:         make(chan *chunk, 1<<10),
		closed:        make(chan struct{}),
		undeliverable: make(chan struct{}),
	}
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
	go c.deliverLoop()
	return c
}

// deliverLoop delivers queued writes to the other end. After Close, it delivers the rest of the queue and
// returns.
func (c *conn) deliverLoop() {
	defer func() {
		close(c.undeliverable)
		_ = c.out.Close()
		c.network.mu.Lock()
		delete(c.network.conns, c)
		c.network.mu.Unlock()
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
	if d := time.Until(next.arrivesAt); d > 0 {
		<-time.After(d)
	}
	_, err := c.out.Write(next.data)
	return err == nil
}

// IsPlaintext tells kcfg that a client without SASL is anonymous on this connection, as it is over TCP.
func (*conn) IsPlaintext() bool { return true }

func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	switch {
	case err == nil || errors.Is(err, io.EOF):
	case c.isClosed():
		err = errClosed("read")
	case errors.Is(err, io.ErrClosedPipe):
		err = syscallError("read", syscall.ECONNRESET)
	}
	return n, err
}

func (c *conn) Write(p []byte) (int, error) {
	if c.isClosed() {
		return 0, errClosed("write")
	}
	select {
	case <-c.undeliverable:
		return 0, syscallError("write", syscall.EPIPE)
	default:
	}
	select {
	case c.queue <- &chunk{time.Now().Add(c.network.Latency), slices.Clone(p)}:
		return len(p), nil
	case <-c.undeliverable:
		return 0, syscallError("write", syscall.EPIPE)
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

// SetWriteDeadline does nothing, because writes are buffered.
func (*conn) SetWriteDeadline(time.Time) error { return nil }

func (c *conn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }
