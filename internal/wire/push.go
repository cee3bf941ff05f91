package wire

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/sensitive"
)

// PushConfigRequest sends a client's configuration to the cluster (KIP-1324). Its entries are unexported, so
// that only entries that have passed sensitive.Filter can be sent.
type PushConfigRequest struct {
	header

	// ClientInstanceID distinguishes processes that share a client ID, and is omitted if it is zero.
	// KIP-1324 sends this ID in ApiVersions, but kgo builds that request itself, so kcfg uses a tagged field
	// here.
	ClientInstanceID [16]byte

	configs     []sensitive.Entry
	configsSize int
}

// NewPushConfigRequest returns a request that contains configs in the given order.
func NewPushConfigRequest(p Protocol, configs ...sensitive.Clean) *PushConfigRequest {
	r := &PushConfigRequest{header: header{key: p.PushConfigKey}}
	for _, c := range configs {
		r.configs = append(r.configs, c.Entry())
	}
	return r
}

// Configs returns a copy of the entries. After ReadFrom, these are the entries that the peer sent, which
// have not been filtered here.
func (r *PushConfigRequest) Configs() []sensitive.Entry { return slices.Clone(r.configs) }

// ConfigsSize returns the encoded size in bytes of the Configs array, which client.configs.max.bytes limits.
// It is set only by ReadFrom.
func (r *PushConfigRequest) ConfigsSize() int { return r.configsSize }

// IsFlexible returns true.
func (*PushConfigRequest) IsFlexible() bool { return true }

func (r *PushConfigRequest) fields(c *codec) {
	unreadBefore := len(c.src.Src)
	array(c, &r.configs, func(e *sensitive.Entry) {
		c.string(&e.Key)
		c.string(&e.Value)
		c.int8((*int8)(&e.Type))
		c.bool(&e.IsDefault)
	})
	if c.reading {
		r.configsSize = unreadBefore - len(c.src.Src)
	}
}

// instanceTag is the tag of ClientInstanceID. It is far above the tags that Kafka assigns, which start at 0.
const instanceTag = 10_000

func (r *PushConfigRequest) tags(c *codec) {
	switch {
	case c.reading:
		r.ClientInstanceID = [16]byte{}
		for n := c.src.Uvarint(); n > 0 && c.src.Ok(); n-- {
			tag := c.src.Uvarint()
			value := c.src.Span(int(c.src.Uvarint()))
			if tag == instanceTag && len(value) == 16 {
				r.ClientInstanceID = [16]byte(value)
			}
		}
	case r.ClientInstanceID == [16]byte{}:
		c.tags()
	default:
		var tags kmsg.Tags
		tags.Set(instanceTag, r.ClientInstanceID[:])
		c.dst = tags.AppendEach(append(c.dst, 1)) // 1 is the number of tagged fields
	}
}

// AppendTo appends the body to dst.
func (r *PushConfigRequest) AppendTo(dst []byte) []byte { return encode(r, dst) }

// ReadFrom reads a body.
func (r *PushConfigRequest) ReadFrom(src []byte) error { return decode(r, src) }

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
	c.errorMessage(&r.ErrorMessage)
}

// AppendTo appends the body to dst.
func (r *PushConfigResponse) AppendTo(dst []byte) []byte { return encode(r, dst) }

// ReadFrom reads a body.
func (r *PushConfigResponse) ReadFrom(src []byte) error { return decode(r, src) }

// RequestKind returns an empty request.
func (r *PushConfigResponse) RequestKind() kmsg.Request {
	return &PushConfigRequest{header: r.header}
}

// FormatInstanceID formats a client instance ID as the UUID string that reports contain. It returns an empty
// string for the zero ID.
func FormatInstanceID(id [16]byte) string {
	if id == [16]byte{} {
		return ""
	}
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}

// ParseInstanceID is the inverse of FormatInstanceID. It returns the zero ID if text is not a valid UUID.
func ParseInstanceID(text string) (id [16]byte) {
	if b, err := hex.DecodeString(strings.ReplaceAll(text, "-", "")); err == nil && len(b) == len(id) {
		return [16]byte(b)
	}
	return id
}
