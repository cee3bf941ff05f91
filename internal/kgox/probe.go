package kgox

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

const (
	probeName = "kcfg-probe" // the cluster ID and the only topic
	probeHost = "127.0.0.1"  // an IP address, so that no DNS lookup happens if kgo bypasses the wrapped dialer
)

// probe is the self-test's broker, hook and compressor. It answers each request during Write, so it
// needs no goroutine and never blocks.
type probe struct {
	retryTimeoutCalled, compressorCalled atomic.Bool

	mu  sync.Mutex // also guards the connections
	err error      // the first violated assumption
}

// newClient creates a client whose hook installs the probe, just as package client installs itself.
func (p *probe) newClient(ctx context.Context, newClient newClientFunc, more ...kgo.Opt) (*kgo.Client, error) {
	var installed atomic.Bool
	hook := new(newClientHook)
	hook.call = func(cl *kgo.Client) {
		if !isInitialized(cl) && ReplaceHook(cl, hook, p) {
			p.wrapFields(cl)
			installed.Store(true)
		}
	}
	hooks := []kgo.Hook{hook}
	cl, err := newClient(append(more,
		kgo.WithHooks(hooks...), kgo.WithContext(ctx), kgo.SeedBrokers(probeHost), kgo.MaxVersions(probeVersions()),
		kgo.RequestRetries(0), kgo.RecordRetries(0), kgo.ProducerLinger(0), kgo.DisableIdempotentWrite(), kgo.DisableClientMetrics(),
	)...)
	switch {
	case err != nil:
		return nil, err
	case !installed.Load():
		err = errors.New("a hook cannot be replaced before the client starts")
	case hooks[0] != hook:
		err = errors.New("clients share their hooks")
	default:
		return cl, nil
	}
	cl.Close()
	return nil, err
}

// isInitialized reports whether a client has seed brokers, without which it cannot connect.
func isInitialized(cl *kgo.Client) bool {
	defer func() { _ = recover() }() // SeedBrokers may panic on a client that is not initialized
	return len(cl.SeedBrokers()) > 0
}

// probeVersions returns the request versions that the probe speaks. All are flexible versions, so that the probe
// can check the header tags. ApiVersions is left out, so that kgo skips that request.
func probeVersions() *kversion.Versions {
	versions := new(kversion.Versions)
	for key, version := range map[kmsg.Key]int16{kmsg.Produce: 9, kmsg.Fetch: 12, kmsg.JoinGroup: 6, kmsg.Metadata: 9} {
		versions.SetMaxKeyVersion(key.Int16(), version)
	}
	return versions
}

func (p *probe) wrapFields(cl *kgo.Client) {
	DialerField.Wrap(cl, func(DialFunc) DialFunc { return p.dial })
	RetryTimeoutField.Wrap(cl, func(RetryTimeoutFunc) RetryTimeoutFunc { return p.retryTimeout })
	CompressorField.Wrap(cl, func(kgo.Compressor) kgo.Compressor { return p })
}

func (p *probe) dial(context.Context, string, string) (net.Conn, error) {
	return &probeConn{probe: p}, nil
}

func (p *probe) retryTimeout(key int16) time.Duration {
	if key == kmsg.JoinGroup.Int16() {
		p.retryTimeoutCalled.Store(true)
	}
	return selfTestTimeout
}

// Compress implements kgo.Compressor.
func (p *probe) Compress(_ *bytes.Buffer, src []byte, _ ...kgo.CompressFlag) ([]byte, kgo.CompressionCodecType) {
	p.compressorCalled.Store(true)
	return src, kgo.CodecNone
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (p *probe) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c, ok := conn.(*probeConn); ok {
		c.announced = true
	}
}

func (p *probe) violation() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// explain returns the violation that made a request fail, or else the request's error.
func (p *probe) explain(err error) error {
	if errors.Is(err, errNeverDials) {
		return errors.New("kgo does not call a wrapped dialer")
	}
	return cmp.Or(p.violation(), err)
}

// fail records a violation. The caller holds p.mu.
func (p *probe) fail(violation string) error {
	p.err = cmp.Or(p.err, errors.New(violation))
	return p.err
}

// probeConn is a connection to a probe.
type probeConn struct {
	*probe
	announced   bool // OnBrokerConnect has received this connection
	lastRequest kmsg.Request
	responses   bytes.Buffer
}

// Write checks a request and queues its response.
func (c *probeConn) Write(b []byte) (int, error) {
	runtime.Gosched() // if kgo reads in the background, let that read come first
	c.mu.Lock()
	defer c.mu.Unlock()
	in := kbin.Reader{Src: b}
	size := int(in.Int32())
	req := kmsg.RequestForKey(in.Int16())
	version := in.Int16()
	correlationID := in.Int32()
	in.NullableString() // client ID
	tags := in.Uvarint()
	switch {
	case !c.announced:
		return 0, c.fail("a replaced hook does not receive the dialer's connection before the first request")
	case !in.Ok() || size != len(b)-4 || req == nil:
		return 0, c.fail("a write is not exactly one request")
	case tags != 0:
		return 0, c.fail("request headers have tags")
	case c.lastRequest != nil && c.lastRequest.Key() != req.Key():
		return 0, c.fail("different kinds of requests share a connection")
	}
	req.SetVersion(version)
	c.lastRequest = req
	c.responses.Write(probeResponse(req, correlationID))
	return len(b), nil
}

func probeResponse(req kmsg.Request, correlationID int32) []byte {
	resp := req.ResponseKind()
	switch resp := resp.(type) {
	case *kmsg.MetadataResponse:
		resp.ClusterID = new(probeName)
		resp.Brokers = []kmsg.MetadataResponseBroker{{Host: probeHost, Port: 1}}
		resp.Topics = []kmsg.MetadataResponseTopic{{Topic: new(probeName), Partitions: make([]kmsg.MetadataResponseTopicPartition, 1)}}
	case *kmsg.ProduceResponse:
		resp.Topics = []kmsg.ProduceResponseTopic{{Topic: probeName, Partitions: make([]kmsg.ProduceResponseTopicPartition, 1)}}
	}
	frame := kbin.AppendInt32(make([]byte, 4), correlationID)
	frame = append(frame, 0) // no tags
	frame = resp.AppendTo(frame)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

// Read returns queued responses.
func (c *probeConn) Read(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.responses.Len() == 0 {
		return 0, c.fail("kgo reads while no response is due")
	}
	return c.responses.Read(b)
}

func (*probeConn) Close() error                     { return nil }
func (*probeConn) LocalAddr() net.Addr              { return new(net.TCPAddr) }
func (*probeConn) RemoteAddr() net.Addr             { return new(net.TCPAddr) }
func (*probeConn) SetDeadline(time.Time) error      { return nil }
func (*probeConn) SetReadDeadline(time.Time) error  { return nil }
func (*probeConn) SetWriteDeadline(time.Time) error { return nil }
