package fakebroker

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/wire"
)

const maxRequestBytes = 100 << 20 // Kafka's default of socket.request.max.bytes

// request is a decoded request and its header.
type request struct {
	kmsg.Request
	correlationID int32
	clientID      string
	frame         []byte // includes the size prefix
	bodyOffset    int    // the index in frame at which the body begins
}

// readFrame reads one frame and returns it with its size prefix.
func readFrame(from io.Reader) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(from, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(size[:])
	if n < 8 || n > maxRequestBytes { // the API key, version and correlation ID take 8 bytes
		return nil, fmt.Errorf("a request of %d bytes", n)
	}
	frame := make([]byte, 4+n)
	copy(frame, size[:])
	_, err := io.ReadFull(from, frame[4:])
	return frame, err
}

// parseRequest decodes a frame. An error closes the connection, as in Kafka.
func (c *Cluster) parseRequest(frame []byte) (*request, error) {
	b := kbin.Reader{Src: frame[4:]}
	key := b.Int16()
	version := b.Int16()
	r := &request{frame: frame, correlationID: b.Int32()}
	switch p := c.cfg.protocol; key {
	case p.DescribeClientConfigsKey:
		r.Request = wire.NewDescribeClientConfigsRequest(p)
	case p.AlterClientConfigsKey:
		r.Request = wire.NewAlterClientConfigsRequest(p)
	case p.PushConfigKey:
		r.Request = wire.NewPushConfigRequest(p)
	default:
		r.Request = kmsg.RequestForKey(key)
	}
	if r.Request == nil {
		return nil, fmt.Errorf("unknown API key %d", key)
	}
	r.SetVersion(version)
	if id := b.NullableString(); id != nil {
		r.clientID = *id
	}
	if r.IsFlexible() {
		kmsg.SkipTags(&b)
	}
	r.bodyOffset = len(frame) - len(b.Src)
	if !b.Ok() {
		return nil, kbin.ErrNotEnoughData
	}
	return r, r.ReadFrom(b.Src)
}

// encode rebuilds the frame after the request has been modified.
func (r *request) encode() {
	r.frame = setFrameSize(r.AppendTo(r.frame[:r.bodyOffset:r.bodyOffset]))
}

// hasHeaderTags reports whether the response's header has tagged fields. The ApiVersions header never does,
// because the client does not know the broker's versions yet.
func hasHeaderTags(resp kmsg.Response) bool {
	return resp.IsFlexible() && resp.Key() != kmsg.ApiVersions.Int16()
}

// encodeResponse encodes a response to the request as a frame.
func (r *request) encodeResponse(resp kmsg.Response) []byte {
	b := kbin.AppendInt32(make([]byte, 4, 64), r.correlationID)
	if hasHeaderTags(resp) {
		b = append(b, 0) // no tagged fields
	}
	return setFrameSize(resp.AppendTo(b))
}

// patchResponse decodes a response frame, edits it and encodes it again. change may be nil. It leaves an
// ApiVersions error unchanged, because that response has a different version than the request.
func (r *request) patchResponse(frame []byte, change func(kmsg.Response)) ([]byte, error) {
	resp := r.ResponseKind()
	b := kbin.Reader{Src: frame[8:]} // skip the size prefix and the correlation ID
	if change == nil || r.Key() == kmsg.ApiVersions.Int16() && binary.BigEndian.Uint16(b.Src) != 0 {
		return frame, nil
	}
	if hasHeaderTags(resp) {
		kmsg.SkipTags(&b)
	}
	if err := resp.ReadFrom(b.Src); err != nil {
		return nil, err
	}
	change(resp)
	return r.encodeResponse(resp), nil
}

// setFrameSize fills in the frame's size prefix and returns the frame.
func setFrameSize(frame []byte) []byte {
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	return frame
}

// Context identifies the client that sent a request and the broker that received it.
type Context struct {
	Principal       string // without "User:"
	ClientID        string
	SoftwareName    string
	SoftwareVersion string
	Address         string
	Node            int32
}

func (c *Context) software() string {
	return cmp.Or(c.SoftwareName, "unknown") + "/" + cmp.Or(c.SoftwareVersion, "unknown")
}

// clientInfo is what a connection's requests have revealed about the client. It is tracked here because kfake
// does not expose it.
type clientInfo struct {
	softwareName, softwareVersion string
	mechanism                     string
	pendingUser                   string // the user of a SCRAM exchange that is not complete yet
	user                          string
}

// authenticate records the user from a successful SaslAuthenticate request. PLAIN takes one such request.
// SCRAM takes two, and the first contains the user name.
func (c *clientInfo) authenticate(token []byte) {
	switch {
	case c.mechanism == "PLAIN":
		if parts := bytes.Split(token, []byte{0}); len(parts) == 3 {
			c.user = string(parts[1])
		}
	case c.pendingUser == "":
		for field := range strings.SplitSeq(string(token), ",") {
			if name, ok := strings.CutPrefix(field, "n="); ok {
				c.pendingUser = strings.NewReplacer("=2C", ",", "=3D", "=").Replace(name)
			}
		}
	default:
		c.user = c.pendingUser
	}
}

func (cxn *conn) requestContext(r *request) Context {
	return Context{
		Principal:       cmp.Or(cxn.client.user, cxn.certificateName(), "ANONYMOUS"),
		ClientID:        r.clientID,
		SoftwareName:    cxn.client.softwareName,
		SoftwareVersion: cxn.client.softwareVersion,
		Address:         cxn.RemoteAddr().String(),
		Node:            cxn.node.id,
	}
}

// certificateName returns the subject of the client's certificate, or "" if there is no certificate.
func (cxn *conn) certificateName() string {
	if c, ok := cxn.Conn.(*tls.Conn); ok {
		if certs := c.ConnectionState().PeerCertificates; len(certs) > 0 {
			return certs[0].Subject.String()
		}
	}
	return ""
}
