package fakebroker

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
	"github.com/kcfg-go/kcfg/internal/wire"
	"github.com/kcfg-go/kcfg/sensitive"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// waitTimeout limits how long a test waits for an expected event.
const waitTimeout = time.Minute

// testBroker is a cluster on its own in-memory network.
type testBroker struct {
	*Cluster
	net *memnet.Network
}

func startBroker(t testing.TB, opts ...Option) testBroker {
	t.Helper()
	n := new(memnet.Network)
	c, err := New(append([]Option{Listen(n.Listen)}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return testBroker{c, n}
}

// newClient returns a kgo client that can send the kcfg RPCs.
func (b testBroker) newClient(t testing.TB, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	versions := new(kversion.Versions)
	kversion.Stable().EachMaxKeyVersion(versions.SetMaxKeyVersion)
	for _, key := range wire.DefaultProtocol().Keys() {
		versions.SetMaxKeyVersion(key, 0)
	}
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(b.Addrs()...), kgo.Dialer(b.net.DialContext), kgo.MaxVersions(versions)}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func (b testBroker) dialTLS(cfg *tls.Config) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := b.net.DialContext(ctx, network, host)
		if err != nil {
			return nil, err
		}
		return tls.Client(conn, cfg), nil
	}
}

// rawConn sends arbitrary requests, without the checks of a real client.
type rawConn struct {
	t testing.TB
	net.Conn
}

func (b testBroker) dial(t testing.TB, node int) rawConn {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	conn, err := b.net.DialContext(ctx, "tcp", b.Addrs()[node])
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(waitTimeout)))
	return rawConn{t, conn}
}

func (c rawConn) send(req kmsg.Request) {
	c.t.Helper()
	_, err := c.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("raw")).AppendRequest(nil, req, int32(req.Key())))
	require.NoError(c.t, err)
}

// receive reads the response to a request. send uses the API key as the correlation ID.
func receive[R kmsg.Response](c rawConn, req kmsg.Request) R {
	c.t.Helper()
	frame, err := readFrame(c)
	require.NoError(c.t, err)
	b := kbin.Reader{Src: frame[4:]}
	require.EqualValues(c.t, req.Key(), b.Int32())
	resp := req.ResponseKind()
	if hasHeaderTags(resp) {
		kmsg.SkipTags(&b)
	}
	require.NoError(c.t, resp.ReadFrom(b.Src))
	return resp.(R)
}

func roundTrip[R kmsg.Response](c rawConn, req kmsg.Request) R {
	c.t.Helper()
	c.send(req)
	return receive[R](c, req)
}

// requireClosed fails unless the broker closed the connection without a response.
func (c rawConn) requireClosed() {
	c.t.Helper()
	_, err := c.Read(make([]byte, 1))
	require.ErrorIs(c.t, err, io.EOF)
}

func withVersion[R kmsg.Request](req R, version int16) R {
	req.SetVersion(version)
	return req
}

// apiVersions returns an ApiVersions request like the one that kgo sends on a new connection.
func apiVersions() *kmsg.ApiVersionsRequest {
	req := withVersion(kmsg.NewPtrApiVersionsRequest(), 4)
	req.ClientSoftwareName, req.ClientSoftwareVersion = "app", "1.2"
	return req
}

// pushRequest returns a PushConfig request. It encodes the entries itself, so they may be ones that package
// client would never send.
func pushRequest(t testing.TB, entries ...sensitive.Entry) *wire.PushConfigRequest {
	t.Helper()
	body := kbin.AppendCompactArrayLen(nil, len(entries))
	for _, e := range entries {
		body = kbin.AppendCompactString(body, e.Key)
		body = kbin.AppendCompactString(body, e.Value)
		body = append(body, byte(e.Type), 0, 0)
	}
	req := wire.NewPushConfigRequest(wire.DefaultProtocol())
	require.NoError(t, req.ReadFrom(append(body, 0)))
	return req
}

func stringEntry(key, value string) sensitive.Entry {
	return sensitive.Entry{Key: key, Value: value, Type: sensitive.String}
}
