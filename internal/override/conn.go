package override

import (
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// conn is a connection of kgo to a broker. kgo writes a request with one Write, and
// reads only while it waits for a response.
type conn struct {
	net.Conn
	o atomic.Pointer[Overrides] // nil until Bind

	join  atomic.Pointer[joins]     // nil before the first JoinGroup
	noAck atomic.Pointer[responses] // nil before the first Produce of a client with NoAck

	// unframed is set once a Write was not exactly one request. Later writes may start anywhere, even
	// in a record that looks like a request, so they pass unchanged.
	unframed atomic.Bool
}

// WrapDialer returns a dialer whose connections can carry overrides.
func WrapDialer(dial kgox.DialFunc) kgox.DialFunc {
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		inner, err := dial(ctx, network, host)
		if err != nil {
			return nil, err
		}
		return wrapConn(inner), nil
	}
}

// wrapConn returns a connection over another one, which passes everything on until Bind.
func wrapConn(inner net.Conn) net.Conn {
	return &conn{Conn: Inner(inner)} // a borrowed dialer has wrapped it already
}

// Bind has the requests of a connection from WrapDialer carry the overrides.
func (o *Overrides) Bind(c net.Conn) {
	if ours, ok := c.(*conn); ok {
		ours.o.Store(o)
	}
}

// Inner returns the connection below one from WrapDialer, and any other as it is.
func Inner(c net.Conn) net.Conn {
	if ours, ok := c.(*conn); ok {
		return ours.Conn
	}
	return c
}

// NetConn returns the inner connection, as that of tls.Conn does.
func (c *conn) NetConn() net.Conn { return c.Conn }

// Write writes a request with the overrides in it, or answers it here. It changes b:
// two writes would be two TLS records, and kgo encodes a request again to repeat it.
func (c *conn) Write(b []byte) (int, error) {
	o := c.o.Load()
	if o == nil || len(b) == 0 || c.unframed.Load() {
		return c.Conn.Write(b)
	}
	key := keyOf(b)
	if len(b) < 12 || int(binary.BigEndian.Uint32(b)) != len(b)-4 {
		c.stopParsing(o, key)
		return c.Conn.Write(b)
	}
	if hasUnknownLayout(key, b) {
		o.markUnreadable(c, key)
	}
	switch key {
	case kmsg.JoinGroup:
		c.join.CompareAndSwap(nil, &joins{conn: c.Conn, o: o})
		return c.join.Load().write(b)
	case kmsg.SyncGroup, kmsg.Heartbeat:
		if o.Group.beat() {
			o.cl.OnChange()
		}
	case kmsg.LeaveGroup, kmsg.ConsumerGroupHeartbeat:
		if o.Group.leave() {
			o.cl.OnChange()
		}
	case kmsg.Fetch:
		o.patchFetch(b)
	case kmsg.Produce:
		if !o.cl.NoAck {
			o.patchAcks(b)
		} else if c.noAck.Load() == nil {
			c.noAck.Store(newResponses(c.Conn, o.cl.OnConnLost, o.cl.OnPanic))
		}
	}
	if s := c.noAck.Load(); s != nil {
		return s.write(b, o)
	}
	return c.Conn.Write(b)
}

// stopParsing makes the connection pass all further requests and their responses unchanged.
func (c *conn) stopParsing(o *Overrides, key kmsg.Key) {
	c.unframed.Store(true)
	o.markUnreadable(c, key)
	if s := c.noAck.Load(); s != nil {
		s.expect(response{unframed: true})
	}
}

// Read reads a response or a part of one.
func (c *conn) Read(p []byte) (int, error) {
	if s := c.noAck.Load(); s != nil {
		return s.Read(p)
	}
	if j := c.join.Load(); j != nil {
		return j.Read(p)
	}
	return c.Conn.Read(p)
}

// Close closes the connection and waits for what reads it.
func (c *conn) Close() error {
	if o := c.o.Load(); o != nil {
		o.forget(c)
	}
	if s := c.noAck.Load(); s != nil {
		return s.Close()
	}
	return c.Conn.Close()
}
