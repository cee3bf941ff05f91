package fakebroker

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"strings"
)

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
