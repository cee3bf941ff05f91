package override

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// layout says where a request has the values that can be overridden.
type layout struct {
	oldest, newest int16 // versions that are known
	flexible       int16 // first version with tags and compact strings
	name           bool  // a string comes first: the group or the transactional id
	size           int   // of the values
}

// layouts has the layout of each request by its key. A test fails when kmsg knows a
// newer version.
var layouts = map[kmsg.Key]layout{
	kmsg.Produce:   {3, 13, 9, true, 2},
	kmsg.Fetch:     {4, 18, 12, false, 8},
	kmsg.JoinGroup: {0, 9, 6, true, 4},
}

// request is a request as kgo writes it.
type request struct {
	key      kmsg.Key
	version  int16
	corr     int32
	flexible bool
	body     []byte // behind the header
	values   []byte // those that can be overridden, and what follows
}

// parse reads a request, and returns false if b is not exactly one of a version that is
// known.
func parse(b []byte) (r request, ok bool) {
	in := kbin.Reader{Src: b}
	size := int(in.Int32())
	r.key, r.version, r.corr = kmsg.Key(in.Int16()), in.Int16(), in.Int32()
	in.Span(max(0, int(in.Int16()))) // client id
	l, ok := layouts[r.key]
	if !ok || !in.Ok() || size != len(b)-4 || r.version < l.oldest || r.version > l.newest {
		return r, false
	}
	r.flexible = r.version >= l.flexible
	if r.flexible && in.Int8() != 0 { // kgo writes no tags
		return r, false
	}
	r.body = in.Src
	switch {
	case l.name && r.flexible:
		in.Span(max(0, int(in.Uvarint())-1))
	case l.name:
		in.Span(max(0, int(in.Int16())))
	case r.version < 15: // of Fetch, which had the id of a replica
		in.Int32()
	}
	r.values = in.Src
	return r, in.Ok() && len(in.Src) >= l.size
}

// respond returns a response to the request.
func (r request) respond(resp kmsg.Response) []byte {
	resp.SetVersion(r.version)
	b := binary.BigEndian.AppendUint32(make([]byte, 4, 64), uint32(r.corr))
	if r.flexible {
		b = append(b, 0)
	}
	b = resp.AppendTo(b)
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return b
}

// patchFetch puts the overrides into a Fetch that has the client's own wait. Others are not of
// its consumer: the application made them itself, or they end a fetch session and Close waits.
func (o *Overrides) patchFetch(b []byte) {
	if len(*o.values.Load()) == 0 {
		return
	}
	r, ok := parse(b)
	if ok && int64(binary.BigEndian.Uint32(r.values)) != o.cl.FetchMaxWait.Milliseconds() {
		return
	}
	o.noteFetchSizes()
	for i, key := range []string{dynconfig.FetchMaxWait, dynconfig.FetchMinBytes} {
		switch v, overridden := o.value(key); {
		case !overridden:
		case !ok:
			o.note(key, 0, UnreadableReason)
		default:
			binary.BigEndian.PutUint32(r.values[4*i:], uint32(v))
			o.note(key, v, "")
		}
	}
}

// patchAcks puts the override of acks into a Produce. If the broker will not answer it for that,
// it returns the response for kgo.
func (o *Overrides) patchAcks(b []byte) (response []byte) {
	v, overridden := o.value(dynconfig.Acks)
	if !overridden {
		return nil
	}
	r, ok := parse(b)
	req := kmsg.ProduceRequest{Version: r.version}
	switch {
	case !ok || req.UnsafeReadFrom(r.body) != nil:
		o.note(dynconfig.Acks, 0, UnreadableReason)
	case int32(req.Acks) != v && (req.Acks == 0 || !isPlain(&req)):
		o.note(dynconfig.Acks, int32(req.Acks), fixedAcks)
	default:
		binary.BigEndian.PutUint16(r.values, uint16(v))
		if o.note(dynconfig.Acks, v, ""); v == 0 && req.Acks != 0 {
			return r.respond(produced(&req))
		}
	}
	return nil
}

// isPlain reports whether no batch is of an idempotent or transactional producer. To
// those, a batch without a response would be a hole in the sequence.
func isPlain(req *kmsg.ProduceRequest) bool {
	const magic, producerID, header = 16, 43, 61
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			if b := p.Records; len(b) < header || b[magic] < 2 || int64(binary.BigEndian.Uint64(b[producerID:])) >= 0 {
				return false
			}
		}
	}
	return req.TransactionID == nil
}
