package wire

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/sensitive"
)

// PushConfigRequest tells the cluster the configuration of a client (KIP-1324). Its
// entries are unexported, so that only those that passed sensitive.Filter are sent.
type PushConfigRequest struct {
	header

	// ClientInstanceID tells processes with one client id apart; zero for none. KIP-1324 has it
	// in ApiVersions, which kgo writes. Here it is a tagged field.
	ClientInstanceID [16]byte

	configs []sensitive.Entry
	size    int
}

// NewPushConfigRequest returns a request that pushes the configurations in their order.
func NewPushConfigRequest(p Protocol, configs ...sensitive.Clean) *PushConfigRequest {
	r := &PushConfigRequest{header: header{key: p.PushConfigKey}}
	for _, c := range configs {
		r.configs = append(r.configs, c.Entry())
	}
	return r
}

// Configs returns a copy of the entries. Those of a request that was read are as the
// peer sent them.
func (r *PushConfigRequest) Configs() []sensitive.Entry { return slices.Clone(r.configs) }

// ConfigsSize returns how many bytes the Configs array of a request that was read had:
// what client.configs.max.bytes limits.
func (r *PushConfigRequest) ConfigsSize() int { return r.size }

// IsFlexible returns true.
func (*PushConfigRequest) IsFlexible() bool { return true }

func (r *PushConfigRequest) fields(c *codec) {
	before := len(c.src.Src)
	array(c, &r.configs, func(e *sensitive.Entry) {
		c.string(&e.Key)
		c.string(&e.Value)
		c.int8((*int8)(&e.Type))
		c.bool(&e.IsDefault)
	})
	if c.reading {
		r.size = before - len(c.src.Src)
	}
}

// instanceTag is far above the tags that Kafka assigns, which count from 0.
const instanceTag = 10_000

func (r *PushConfigRequest) tags(c *codec) {
	switch {
	case c.reading:
		for n := c.src.Uvarint(); n > 0 && c.src.Ok(); n-- {
			if tag, value := c.src.Uvarint(), c.src.Span(int(c.src.Uvarint())); tag == instanceTag && len(value) == 16 {
				r.ClientInstanceID = [16]byte(value)
			}
		}
	case r.ClientInstanceID == [16]byte{}:
		c.tags()
	default:
		var tags kmsg.Tags
		tags.Set(instanceTag, r.ClientInstanceID[:])
		c.dst = tags.AppendEach(append(c.dst, 1))
	}
}

// AppendTo appends the body to dst.
func (r *PushConfigRequest) AppendTo(dst []byte) []byte { return encode(r, dst) }

// ReadFrom reads a body.
func (r *PushConfigRequest) ReadFrom(src []byte) error {
	*r = PushConfigRequest{header: r.header}
	return decode(r, src)
}

// ResponseKind returns an empty response.
func (r *PushConfigRequest) ResponseKind() kmsg.Response {
	return &PushConfigResponse{header: r.header}
}

// PushConfigResponse answers a PushConfigRequest.
type PushConfigResponse struct {
	header

	ThrottleMillis int32
	ErrorCode      int16
	ErrorMessage   *string
}

// IsFlexible returns true.
func (*PushConfigResponse) IsFlexible() bool { return true }

func (r *PushConfigResponse) fields(c *codec) {
	c.int32(&r.ThrottleMillis)
	c.int16(&r.ErrorCode)
	c.text(&r.ErrorMessage)
}

// AppendTo appends the body to dst.
func (r *PushConfigResponse) AppendTo(dst []byte) []byte { return encode(r, dst) }

// ReadFrom reads a body.
func (r *PushConfigResponse) ReadFrom(src []byte) error {
	*r = PushConfigResponse{header: r.header}
	return decode(r, src)
}

// RequestKind returns an empty request.
func (r *PushConfigResponse) RequestKind() kmsg.Request {
	return &PushConfigRequest{header: r.header}
}
