package wire

import "github.com/twmb/franz-go/pkg/kmsg"

// AlterClientConfigsRequest changes the configurations of entities (KIP-649).
type AlterClientConfigsRequest struct {
	header

	Entries []AlterEntry
	// ValidateOnly makes the broker validate the request without changing anything.
	ValidateOnly bool
}

// AlterEntry lists the changes for one entity.
type AlterEntry struct {
	Entity []EntityPart
	Ops    []Op
}

// Op sets or removes one configuration key.
type Op struct {
	Key, Value string
	Remove     bool
}

// NewAlterClientConfigsRequest returns an empty request.
func NewAlterClientConfigsRequest(p Protocol) *AlterClientConfigsRequest {
	return &AlterClientConfigsRequest{header: header{key: p.AlterClientConfigsKey}}
}

func (r *AlterClientConfigsRequest) fields(c *codec) {
	array(c, &r.Entries, func(e *AlterEntry) {
		c.entity(&e.Entity)
		array(c, &e.Ops, func(op *Op) {
			c.string(&op.Key)
			c.string(&op.Value)
			c.bool(&op.Remove)
		})
	})
	c.bool(&r.ValidateOnly)
}

// AppendTo appends the body to dst.
func (r *AlterClientConfigsRequest) AppendTo(dst []byte) []byte { return encode(r, dst) }

// ReadFrom reads a body.
func (r *AlterClientConfigsRequest) ReadFrom(src []byte) error { return decode(r, src) }

// ResponseKind returns an empty response.
func (r *AlterClientConfigsRequest) ResponseKind() kmsg.Response {
	return &AlterClientConfigsResponse{header: r.header}
}

// AlterClientConfigsResponse answers an AlterClientConfigsRequest.
type AlterClientConfigsResponse struct {
	header

	ThrottleMillis int32
	Entries        []AlterResult
}

// AlterResult is the outcome for an entity.
type AlterResult struct {
	ErrorCode    int16
	ErrorMessage *string
	Entity       []EntityPart
}

func (r *AlterClientConfigsResponse) fields(c *codec) {
	c.int32(&r.ThrottleMillis)
	array(c, &r.Entries, func(e *AlterResult) {
		c.int16(&e.ErrorCode)
		c.errorMessage(&e.ErrorMessage)
		c.entity(&e.Entity)
	})
}

// AppendTo appends the body to dst.
func (r *AlterClientConfigsResponse) AppendTo(dst []byte) []byte { return encode(r, dst) }

// ReadFrom reads a body.
func (r *AlterClientConfigsResponse) ReadFrom(src []byte) error { return decode(r, src) }

// RequestKind returns an empty request.
func (r *AlterClientConfigsResponse) RequestKind() kmsg.Request {
	return &AlterClientConfigsRequest{header: r.header}
}
