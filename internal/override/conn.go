package override

import (
	"encoding/binary"
	"net"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// conn is a connection of kgo to a broker. kgo writes a request with one Write, and
// reads only while it waits for a response.
type conn struct {
	net.Conn
	o atomic.Pointer[Overrides] // nil until Bind

	join  atomic.Pointer[joins]     // nil before the first JoinGroup
	noAck atomic.Pointer[responses] // nil before the first Produce of a client with NoAck
}

// Wrap returns a connection over another one, which passes everything on until Bind.
func Wrap(inner net.Conn) net.Conn { return &conn{Conn: inner} }

// Bind has the requests of a connection that Wrap returned carry the overrides.
func (o *Overrides) Bind(c net.Conn) {
	if ours, ok := c.(*conn); ok {
		ours.o.Store(o)
	}
}

// Inner returns the connection below one that Wrap returned, and any other as it is.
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
	if o == nil || len(b) < 12 {
		return c.Conn.Write(b)
	}
	switch kmsg.Key(binary.BigEndian.Uint16(b[4:])) {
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
			c.noAck.Store(newResponses(c.Conn, o.cl.OnConnLost))
		}
	}
	if s := c.noAck.Load(); s != nil {
		return s.write(b, o)
	}
	return c.Conn.Write(b)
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
	if s := c.noAck.Load(); s != nil {
		return s.Close()
	}
	return c.Conn.Close()
}
