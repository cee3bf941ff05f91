// Package memnet is an in-memory network for tests that run in a testing/synctest bubble. kfake listens on
// the network, and kgo dials over it.
package memnet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// Network is an in-memory network that can simulate latency and failures. Its errors look like TCP errors.
// The zero value is ready to use.
type Network struct {
	// Latency is the one-way delay. Set it before the first connection.
	Latency time.Duration

	mu        sync.Mutex
	portCount int                  // how many ports Listen has selected, counting up from 20001
	listeners map[string]*listener // by port
	refused   map[string]bool      // by address
	conns     map[*conn]bool
}

// Listen listens on a localhost address. Port 0 selects a free port. Pass this method to [kfake.ListenFn].
func (n *Network) Listen(_, address string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if port == "0" {
		n.portCount++
		port = strconv.Itoa(20000 + n.portCount)
	}
	if n.listeners[port] != nil {
		return nil, fmt.Errorf("memnet: port %s is in use", port)
	}
	l := &listener{address: addr(net.JoinHostPort(host, port)), accept: make(chan net.Conn), closed: make(chan struct{})}
	l.close = sync.OnceFunc(func() {
		close(l.closed)
		n.mu.Lock()
		delete(n.listeners, port)
		n.mu.Unlock()
	})
	if n.listeners == nil {
		n.listeners = make(map[string]*listener)
	}
	n.listeners[port] = l
	return l, nil
}

type addr string

func (addr) Network() string  { return "tcp" }
func (a addr) String() string { return string(a) }

type listener struct {
	address addr
	accept  chan net.Conn
	closed  chan struct{}
	close   func()
}

func (l *listener) Addr() net.Addr { return l.address }

func (l *listener) Close() error {
	l.close()
	return nil
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.accept:
		return c, nil
	case <-l.closed:
		return nil, errClosed("accept")
	}
}

// DialContext connects to an address. Pass this method to [kgo.Dialer].
func (n *Network) DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(address)
	n.mu.Lock()
	l := n.listeners[port]
	refused := l == nil || n.refused[address]
	n.mu.Unlock()
	if refused {
		return nil, RefusedError()
	}
	clientEnd, serverEnd := n.pipe(string(l.address))
	var err error
	select {
	case l.accept <- serverEnd:
		return clientEnd, nil
	case <-l.closed:
		err = RefusedError()
	case <-ctx.Done():
		err = &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
	}
	_ = clientEnd.Close()
	_ = serverEnd.Close()
	return nil, err
}

// RefusedError returns the error of a dial to a closed port. A test's dialer must not return a plain ECONNREFUSED, which kgo
// takes for a wrong configuration instead of an outage.
func RefusedError() error { return syscallError("connect", syscall.ECONNREFUSED) }

// Pipe returns both ends of a connection that has no address.
func (n *Network) Pipe() (clientEnd, serverEnd net.Conn) { return n.pipe("") }

func (n *Network) pipe(address string) (clientEnd, serverEnd net.Conn) {
	// Each direction has its own pipe, so that data written before Close still arrives.
	upIn, upOut := net.Pipe()
	downIn, downOut := net.Pipe()
	return newConn(n, "", downIn, upOut), newConn(n, address, upIn, downOut)
}

// Refuse sets whether new connections to an address are refused.
func (n *Network) Refuse(address string, refuse bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.refused == nil {
		n.refused = make(map[string]bool)
	}
	n.refused[address] = refuse
}

// Break breaks all connections to an address. Data in flight is lost in both directions.
func (n *Network) Break(address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for c := range n.conns {
		if c.address == address {
			_ = c.Conn.Close()
			_ = c.out.Close()
		}
	}
}

func syscallError(call string, err error) error {
	op := call
	if call == "connect" {
		op = "dial"
	}
	return &net.OpError{Op: op, Net: "tcp", Err: os.NewSyscallError(call, err)}
}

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
	case isClosed(c.closed):
		err = errClosed("read")
	case errors.Is(err, io.ErrClosedPipe):
		err = syscallError("read", syscall.ECONNRESET)
	}
	return n, err
}

func (c *conn) Write(p []byte) (int, error) {
	switch {
	case isClosed(c.closed):
		return 0, errClosed("write")
	case isClosed(c.undeliverable):
		return 0, syscallError("write", syscall.EPIPE)
	}
	select {
	case c.queue <- &chunk{time.Now().Add(c.network.Latency), slices.Clone(p)}:
		return len(p), nil
	case <-c.undeliverable:
		return 0, syscallError("write", syscall.EPIPE)
	}
}

func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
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
