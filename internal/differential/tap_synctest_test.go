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
)

// tap records the requests of a connection as they leave for the broker.
type tap struct {
	net.Conn
	seen *recorder
	own  atomic.Bool // of an application's client, not of a control session
}

// dialer returns a kgo.Dialer whose connections use the given link.
func (r *run) dialer(l *link) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, host string) (net.Conn, error) {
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
		return &tap{Conn: &faultyConn{Conn: conn, link: l}, seen: &r.seen}, nil
	}
}

// IsPlaintext says that a client without SASL is anonymous.
func (*tap) IsPlaintext() bool { return true }

// Write takes one whole request.
func (t *tap) Write(frame []byte) (int, error) {
	n, err := t.Conn.Write(frame)
	if err != nil {
		return n, err
	}
	b := kbin.Reader{Src: slices.Clone(frame[4:])}
	key, version, _, clientID := b.Int16(), b.Int16(), b.Int32(), b.String()
	if key == kmsg.Heartbeat.Int16() {
		t.seen.heartbeat(clientID)
	}
	if !t.own.Load() {
		return n, nil
	}
	req := kmsg.RequestForKey(key)
	req.SetVersion(version)
	if req.IsFlexible() {
		kmsg.SkipTags(&b)
	}
	t.seen.fail(clientID, req.ReadFrom(b.Src))
	t.seen.send(clientID, req)
	return n, nil
}

// tapAddr leads to a tap through the connections that wrap it.
type tapAddr struct {
	net.Addr
	tap *tap
}

func (t *tap) LocalAddr() net.Addr { return tapAddr{t.Conn.LocalAddr(), t} }

// marker is the hook that marks a client's own connections. Control sessions have no hooks.
type marker struct{}

func (marker) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	if err == nil {
		conn.LocalAddr().(tapAddr).tap.own.Store(true)
	}
}
