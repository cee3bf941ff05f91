// Package memnet is an in-memory network for tests that run in a testing/synctest bubble. kfake listens on
// the network, and kgo dials over it.
package memnet

import (
	"context"
	"fmt"
	"net"
	"os"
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
		return nil, syscallError("connect", syscall.ECONNREFUSED)
	}
	clientEnd, serverEnd := n.pipe(string(l.address))
	var err error
	select {
	case l.accept <- serverEnd:
		return clientEnd, nil
	case <-l.closed:
		err = syscallError("connect", syscall.ECONNREFUSED)
	case <-ctx.Done():
		err = &net.OpError{Op: "dial", Net: "tcp", Err: ctx.Err()}
	}
	_ = clientEnd.Close()
	_ = serverEnd.Close()
	return nil, err
}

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
