package override

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
)

const (
	codecKey = dynconfig.CompressionType
	lz4      = int32(kgo.CodecLz4)
)

// producer plays both kgo and the broker on one connection. It is configured with snappy.
type producer struct {
	t             *testing.T
	inner         *fakeConn
	conn          net.Conn
	overrides     *Overrides
	acks, version int16
	correlationID int32
	changes       int // the calls of OnChange
}

func newProducer(t *testing.T, v values) *producer {
	t.Helper()
	p := &producer{t: t, inner: new(fakeConn), acks: 1, version: 12}
	p.conn = connWithOverrides(p.inner, v)
	p.overrides = overridesOf(p.conn)
	p.overrides.cfg.OnChange = func() { p.changes++ }
	p.set(v)
	return p
}

func (p *producer) set(v values) {
	p.overrides.SetCodec(v, "snappy")
	p.overrides.Set(v)
}

// send writes a Produce request and returns its correlation ID.
func (p *producer) send() int32 {
	p.correlationID++
	_, err := p.conn.Write(requestFrame(plainProduce(p.acks), p.version, p.correlationID))
	require.NoError(p.t, err)
	return p.correlationID
}

// respond delivers a response with one result for each partition.
func (p *producer) respond(correlationID int32, errs ...*kerr.Error) {
	p.deliver(produceResponseFrame(p.version, correlationID, errs...))
}

// deliver checks that kgo reads exactly the bytes that the broker sends.
func (p *producer) deliver(b []byte) {
	p.inner.responses = b
	got := make([]byte, len(b))
	_, err := io.ReadFull(p.conn, got)
	require.NoError(p.t, err)
	require.True(p.t, bytes.Equal(b, got), "the response was altered")
}

// outcome returns the problem, "uncertain" or an empty string.
func (p *producer) outcome(key string) string {
	o := p.overrides.Outcome(key)
	if o.Problem == "" && o.Uncertain {
		return "uncertain"
	}
	return o.Problem
}

func produceResponseFrame(version int16, correlationID int32, errs ...*kerr.Error) []byte {
	t := kmsg.ProduceResponseTopic{Topic: topic}
	for i, err := range errs {
		p := kmsg.NewProduceResponseTopicPartition()
		p.Partition = int32(i)
		if err != nil {
			p.ErrorCode = err.Code
		}
		t.Partitions = append(t.Partitions, p)
	}
	r := request{version: version, correlationID: correlationID, flexible: version >= layouts[kmsg.Produce].firstFlexible}
	return r.encodeResponse(&kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{t}})
}

func TestOutcomeCountsOnlyErrorsThatTheOverrideCanCause(t *testing.T) {
	for name, tc := range map[string]struct {
		configuredAcks int16
		overrides      values
		err            *kerr.Error
		counts         bool
	}{
		"raised acks":              {1, values{acksKey: acksAll}, kerr.NotEnoughReplicasAfterAppend, true},
		"raised acks, new leader":  {1, values{acksKey: acksAll}, kerr.NotLeaderForPartition, false},
		"raised acks, large batch": {1, values{acksKey: acksAll}, kerr.MessageTooLarge, false},
		"lowered acks":             {acksAll, values{acksKey: 1}, kerr.RequestTimedOut, false},
		"the configured acks":      {acksAll, values{acksKey: acksAll}, kerr.NotEnoughReplicas, false},
		"no override":              {acksAll, nil, kerr.NotEnoughReplicas, false},
		"new codec":                {acksAll, values{codecKey: lz4}, kerr.UnsupportedCompressionType, true},
		"new codec, few replicas":  {acksAll, values{codecKey: lz4}, kerr.NotEnoughReplicas, false},
		"the configured codec":     {1, values{codecKey: int32(kgo.CodecSnappy)}, kerr.MessageTooLarge, false},
	} {
		p := newProducer(t, tc.overrides)
		p.acks = tc.configuredAcks
		p.respond(p.send(), tc.err)
		p.respond(p.send(), tc.err)
		want := ""
		if tc.counts {
			want = tc.err.Message
		}
		assert.Equal(t, want, p.outcome(acksKey)+p.outcome(codecKey), name)
	}
}

func TestOutcomeStartsAfreshWithEachValue(t *testing.T) {
	p := newProducer(t, values{codecKey: lz4})
	p.respond(p.send(), kerr.MessageTooLarge)
	inFlight := p.send()
	p.set(values{codecKey: lz4, fetchMinKey: 2})
	assert.Equal(t, "MESSAGE_TOO_LARGE", p.outcome(codecKey))
	p.set(values{codecKey: int32(kgo.CodecZstd)})
	next := p.send()
	p.respond(inFlight, kerr.MessageTooLarge)
	assert.Equal(t, "uncertain", p.outcome(codecKey))
	p.respond(next, kerr.RecordListTooLarge)
	assert.Equal(t, "RECORD_LIST_TOO_LARGE", p.outcome(codecKey))
	p.set(nil)
	p.set(values{codecKey: int32(kgo.CodecZstd)})
	assert.Empty(t, p.outcome(codecKey))
}

func TestResponsesAreFoundInEveryVersionAndAnySplit(t *testing.T) {
	for version := layouts[kmsg.Produce].minVersion; version <= layouts[kmsg.Produce].maxVersion; version++ {
		for _, maxRead := range []int{0, 1, 3, 7, 50} {
			p := newProducer(t, values{codecKey: lz4})
			p.version, p.inner.maxRead = version, maxRead
			p.overrides.cfg.AllowNoAck = maxRead == 7
			first := p.send()
			_, err := p.conn.Write(requestFrame(kmsg.NewPtrSASLHandshakeRequest(), 1, 100))
			require.NoError(t, err)
			p.deliver(slices.Concat(
				produceResponseFrame(version, first, nil),
				produceResponseFrame(version, 100, kerr.MessageTooLarge), // a reauthentication that looks like an error
				produceResponseFrame(version, p.send(), nil, kerr.RecordListTooLarge)))
			assert.Equal(t, "RECORD_LIST_TOO_LARGE", p.outcome(codecKey), "version %d, reads of %d bytes", version, maxRead)
		}
	}
}

func TestAnUnreadableResponseLeavesNoUncertainty(t *testing.T) {
	rejected := produceResponseFrame(12, 1, kerr.MessageTooLarge)
	for name, b := range map[string][]byte{
		"oversized": slices.Concat(rejected, make([]byte, maxResponse)),
		"truncated": slices.Clone(rejected[:len(rejected)-6]),
		"empty":     slices.Clone(rejected[:responseHeaderSize]),
	} {
		p := newProducer(t, values{codecKey: lz4})
		p.send()
		binary.BigEndian.PutUint32(b, uint32(len(b)-4))
		p.deliver(b)
		assert.Empty(t, p.outcome(codecKey), name)
		p.respond(p.send(), kerr.MessageTooLarge)
		assert.Equal(t, "MESSAGE_TOO_LARGE", p.outcome(codecKey), "the response after: %s", name)
	}
}

func TestRequestsWithoutAReadableResponseAreNotWatched(t *testing.T) {
	for name, prepare := range map[string]func(*producer){
		"configured acks=0": func(p *producer) { p.acks = 0 },
		"overridden acks=0": func(p *producer) { p.overrides.cfg.AllowNoAck = true; p.set(values{codecKey: lz4, acksKey: 0}) },
		"unknown version":   func(p *producer) { p.version = layouts[kmsg.Produce].maxVersion + 1 },
	} {
		p := newProducer(t, values{codecKey: lz4})
		prepare(p)
		p.send()
		assert.Zero(t, p.overrides.Outcome(codecKey), name)
	}
}

func TestAClosedConnectionLeavesTheOutcomeToTheNextOne(t *testing.T) {
	p := newProducer(t, values{acksKey: acksAll})
	p.send()
	require.NoError(t, p.conn.Close())
	assert.Equal(t, "uncertain", p.outcome(acksKey))
	p.conn = wrapConn(p.inner)
	p.overrides.Bind(p.conn)
	p.respond(p.send(), nil)
	assert.Empty(t, p.outcome(acksKey))
}

func TestRejectionsAreBounded(t *testing.T) {
	p := newProducer(t, values{acksKey: acksAll})
	errs := slices.Repeat([]*kerr.Error{kerr.NotEnoughReplicas}, 2*maxRejections)
	p.respond(p.send(), errs...)
	p.respond(p.send(), errs...)
	assert.Equal(t, "NOT_ENOUGH_REPLICAS", p.outcome(acksKey))
	assert.Len(t, p.overrides.watches[acksKey].rejections, maxRejections)
}

// Whatever a broker sends, kgo reads the same bytes and error, and the outcome does not depend on how the
// bytes are split.
func FuzzProduceResponses(f *testing.F) {
	for _, version := range []int16{3, 9, 13} {
		f.Add(slices.Concat(produceResponseFrame(version, 1, kerr.NotEnoughReplicas), produceResponseFrame(version, 2, nil, kerr.MessageTooLarge)), version, byte(5))
	}
	f.Add([]byte{0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 255, 255, 255, 255, 0, 0, 0, 1, 7}, int16(9), byte(1))
	f.Add([]byte{0, 0, 0, 9, 0, 0, 0, 1, 255, 255, 255, 255, 15}, int16(9), byte(1)) // countless tags
	f.Fuzz(func(t *testing.T, responses []byte, version int16, chunkSize byte) {
		var outcomes []string
		for _, size := range []int{1 + int(chunkSize), 1 + len(responses)} {
			p := newProducer(t, values{acksKey: acksAll, codecKey: lz4})
			p.version = version
			p.send()
			p.send()
			p.inner.responses = responses
			got, err := readAll(p.conn, size)
			require.Equal(t, errBrokerClosed, err)
			require.True(t, bytes.Equal(responses, got), "the responses were altered")
			outcomes = append(outcomes, p.outcome(acksKey)+" "+p.outcome(codecKey))
		}
		require.Equal(t, outcomes[0], outcomes[1])
	})
}

// kgo closes a connection when a read fails, while another goroutine may be about to write to it.
func TestARequestOnAClosedConnectionIsNotAwaited(t *testing.T) {
	p := newProducer(t, values{acksKey: acksAll})
	require.NoError(t, p.conn.Close())
	p.send()

	p.conn = wrapConn(p.inner)
	p.overrides.Bind(p.conn)
	p.respond(p.send(), nil)
	assert.Empty(t, p.outcome(acksKey))
}
