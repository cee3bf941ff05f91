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
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// probeName is the host name and the cluster ID of a probe. It is never resolved.
const probeName = "kcfg.invalid"

// probe is the self-test's broker and hook. It answers each request during Write, so it needs no
// goroutine and never blocks.
type probe struct {
	mu  sync.Mutex // also guards the connections
	err error      // the first violated assumption
}

// probeRequests returns the requests that overrides change. The Produce exceeds common buffer sizes.
func probeRequests() []kmsg.Request {
	partition := kmsg.ProduceRequestTopicPartition{Records: make([]byte, 300<<10)}
	topic := kmsg.ProduceRequestTopic{Partitions: []kmsg.ProduceRequestTopicPartition{partition}}
	produce := &kmsg.ProduceRequest{Acks: -1, Topics: []kmsg.ProduceRequestTopic{topic}}
	return []kmsg.Request{produce, kmsg.NewPtrFetchRequest(), kmsg.NewPtrJoinGroupRequest()}
}

// options returns the options of a client that connects to the probe and uses flexible versions.
func (p *probe) options(ctx context.Context, more ...kgo.Opt) []kgo.Opt {
	versions := new(kversion.Versions)
	for key, version := range map[kmsg.Key]int16{kmsg.Produce: 9, kmsg.Fetch: 12, kmsg.JoinGroup: 6, kmsg.Metadata: 9} {
		versions.SetMaxKeyVersion(key.Int16(), version)
	}
	dial := func(context.Context, string, string) (net.Conn, error) { return &probeConn{probe: p}, nil }
	return append(more, kgo.WithContext(ctx), kgo.SeedBrokers(probeName), kgo.Dialer(dial),
		kgo.MaxVersions(versions), kgo.RequestRetries(0), kgo.DisableClientMetrics())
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

// fail records a violation. The caller holds p.mu.
func (p *probe) fail(violation string) error {
	p.err = cmp.Or(p.err, errors.New(violation))
	return p.err
}

// probeConn is a connection to a probe.
type probeConn struct {
	*probe
	announced bool
	last      kmsg.Request
	responses bytes.Buffer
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
	case c.last != nil && c.last.Key() != req.Key():
		return 0, c.fail("different kinds of requests share a connection")
	}
	req.SetVersion(version)
	c.last = req
	c.responses.Write(probeResponse(req, correlationID))
	return len(b), nil
}

func probeResponse(req kmsg.Request, correlationID int32) []byte {
	resp := req.ResponseKind()
	if metadata, ok := resp.(*kmsg.MetadataResponse); ok {
		metadata.ClusterID = new(probeName)
		metadata.Brokers = []kmsg.MetadataResponseBroker{{Host: probeName, Port: 1}}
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
