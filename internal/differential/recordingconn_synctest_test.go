//go:build synctests

package differential_test

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/timex"
)

// recordingConn records the requests that a client writes to a connection.
type recordingConn struct {
	net.Conn
	recorder  *recorder
	isAppConn atomic.Bool // the connection belongs to an application's client, not to kcfg
}

// dialer returns a kgo.Dialer whose connections use the given link.
func (r *run) dialer(l *link) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		if d := l.get().dialTime; d > 0 && !timex.Sleep(ctx, d) {
			return nil, ctx.Err()
		}
		conn, err := r.net.DialContext(ctx, network, host)
		if err != nil {
			return nil, err
		}
		conn = slowConn{conn, l}
		if r.useTLS {
			secure := tls.Client(conn, r.tlsConfig)
			if err := secure.HandshakeContext(ctx); err != nil {
				_ = conn.Close()
				return nil, err
			}
			conn = secure
		}
		return &recordingConn{Conn: &faultyConn{Conn: conn, link: l}, recorder: &r.recorder}, nil
	}
}

// IsPlaintext tells kcfg that a client without SASL is anonymous on this connection.
func (*recordingConn) IsPlaintext() bool { return true }

// Write expects one whole request per call.
func (c *recordingConn) Write(frame []byte) (int, error) {
	n, err := c.Conn.Write(frame)
	if err != nil {
		return n, err
	}
	b := kbin.Reader{Src: slices.Clone(frame[4:])}
	key := b.Int16()
	version := b.Int16()
	_ = b.Int32() // the correlation ID
	clientID := b.String()
	if key == kmsg.Heartbeat.Int16() {
		c.recorder.recordHeartbeat(clientID)
	}
	if !c.isAppConn.Load() && key != kmsg.JoinGroup.Int16() { // kcfg updates a session timeout on its own connection
		return n, nil
	}
	req := kmsg.RequestForKey(key)
	req.SetVersion(version)
	if req.IsFlexible() {
		kmsg.SkipTags(&b)
	}
	c.recorder.recordError(clientID, req.ReadFrom(b.Src))
	c.recorder.recordRequest(clientID, req)
	return n, nil
}

// recordingAddr lets a hook reach the recordingConn through LocalAddr, even if other connections wrap it.
type recordingAddr struct {
	net.Addr
	conn *recordingConn
}

func (c *recordingConn) LocalAddr() net.Addr { return recordingAddr{c.Conn.LocalAddr(), c} }

// appConnMarker is a hook that marks the connections of an application's client. It never sees kcfg's own
// connections, because their clients have no hooks.
type appConnMarker struct{}

func (appConnMarker) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if err == nil {
		conn.LocalAddr().(recordingAddr).conn.isAppConn.Store(true)
	}
}
