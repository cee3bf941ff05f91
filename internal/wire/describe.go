package wire

import "github.com/twmb/franz-go/pkg/kmsg"

// DescribeClientConfigsRequest asks for the configurations of entities, or of the client
// that sends it (KIP-649).
type DescribeClientConfigsRequest struct {
	header

	Components []DescribeComponent
	// SupportedConfigs lists the keys for which the client accepts overrides. It is nil in an admin request.
	SupportedConfigs []string
	// ResolveEntity requests the values that apply to the sending client.
	ResolveEntity bool
	// Strict excludes entities that have a type that is not in Components.
	Strict bool
}

// DescribeComponent filters entities by the name of one entity type.
type DescribeComponent struct {
	EntityType string
	MatchType  int8
	Match      *string // nil if the match type does not use it
}

// The match types of a DescribeComponent.
const (
	MatchExact   int8 = 0 // the name is Match
	MatchDefault int8 = 1 // the default entity
	MatchAny     int8 = 2 // any name
)

// NewDescribeClientConfigsRequest returns an empty request.
func NewDescribeClientConfigsRequest(p Protocol) *DescribeClientConfigsRequest {
	return &DescribeClientConfigsRequest{header: header{key: p.DescribeClientConfigsKey}}
}

func (r *DescribeClientConfigsRequest) fields(c *codec) {
	array(c, &r.Components, func(p *DescribeComponent) {
		c.string(&p.EntityType)
		c.int8(&p.MatchType)
		c.nullableString(&p.Match)
	})
	nullableArray(c, &r.SupportedConfigs, c.string)
	c.bool(&r.ResolveEntity)
	c.bool(&r.Strict)
}

// AppendTo appends the body to dst.
func (r *DescribeClientConfigsRequest) AppendTo(dst []byte) []byte { return encode(r, dst) }

// ReadFrom reads a body.
func (r *DescribeClientConfigsRequest) ReadFrom(src []byte) error { return decode(r, src) }

// ResponseKind returns an empty response.
func (r *DescribeClientConfigsRequest) ResponseKind() kmsg.Response {
	return &DescribeClientConfigsResponse{header: r.header}
}

// DescribeClientConfigsResponse answers a DescribeClientConfigsRequest.
type DescribeClientConfigsResponse struct {
	header

	ThrottleMillis int32
	ErrorCode      int16
	ErrorMessage   *string
	Entries        []DescribeEntry // nil if ErrorCode is set
}

// DescribeEntry lists the configuration values of one entity.
type DescribeEntry struct {
	Entity []EntityPart
	Values []Value
}

// Value is a configuration key and its value.
type Value struct{ Key, Value string }

func (r *DescribeClientConfigsResponse) fields(c *codec) {
	c.int32(&r.ThrottleMillis)
	c.int16(&r.ErrorCode)
	c.errorMessage(&r.ErrorMessage)
	nullableArray(c, &r.Entries, func(e *DescribeEntry) {
		c.entity(&e.Entity)
		array(c, &e.Values, func(v *Value) {
			c.string(&v.Key)
			c.string(&v.Value)
		})
	})
}

// AppendTo appends the body to dst.
func (r *DescribeClientConfigsResponse) AppendTo(dst []byte) []byte { return encode(r, dst) }

// ReadFrom reads a body.
func (r *DescribeClientConfigsResponse) ReadFrom(src []byte) error { return decode(r, src) }

// RequestKind returns an empty request.
func (r *DescribeClientConfigsResponse) RequestKind() kmsg.Request {
	return &DescribeClientConfigsRequest{header: r.header}
}
