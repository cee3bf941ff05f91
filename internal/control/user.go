package control

import (
	"bytes"
	"context"
	"crypto/tls"
	"net"
	"reflect"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/override"
	"github.com/kcfg-go/kcfg/internal/panics"
)

// anonymous is the user of a connection without authentication.
const anonymous = "ANONYMOUS"

// user learns who the client is for its cluster, from the first message of our own
// authentication or from a connection that has none.
type user struct {
	mu   sync.Mutex
	name string // empty if it is not known
}

func (u *user) get() string {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.name
}

func (u *user) set(name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.name = name
}

// mechanisms wraps the application's SASL mechanisms to learn the user and to recover panics.
func (c *Control) mechanisms() (wrapped []sasl.Mechanism, err error) {
	defer c.cfg.OnPanic.Recover(saslSource, &err)
	for _, m := range kgox.Option[[]sasl.Mechanism](c.cfg.Client, kgo.SASL) {
		wrapped = append(wrapped, listener{m: m, name: m.Name(), u: &c.user, onPanic: c.cfg.OnPanic})
	}
	return wrapped, nil
}

// listener hides sasl.ClosingMechanism: the end of our session must not close the
// mechanism of the application.
type listener struct {
	m       sasl.Mechanism
	name    string
	u       *user
	onPanic panics.Handler
}

// Name returns the name of the mechanism.
func (l listener) Name() string { return l.name }

// Authenticate begins an authentication.
func (l listener) Authenticate(ctx context.Context, host string) (_ sasl.Session, _ []byte, err error) {
	defer l.onPanic.Recover(saslSource, &err)
	s, first, err := l.m.Authenticate(ctx, host)
	if err == nil {
		l.u.set(nameIn(l.name, first))
	}
	return safeSession{s, l.onPanic}, first, err
}

// nameIn returns the user in the first message of PLAIN or SCRAM, and nothing where
// the message does not say who the principal is.
func nameIn(mechanism string, first []byte) string {
	switch mechanism {
	case "PLAIN":
		if parts := bytes.SplitN(first, []byte{0}, 3); len(parts) == 3 {
			return string(parts[1])
		}
	case "SCRAM-SHA-256", "SCRAM-SHA-512":
		parts := strings.Split(string(first), ",")
		if len(parts) < 4 || strings.Contains(string(first), ",tokenauth=true") {
			return "" // with a delegation token the principal is the token's owner
		}
		if name, ok := strings.CutPrefix(parts[2], "n="); ok {
			return strings.NewReplacer("=2C", ",", "=3D", "=").Replace(name)
		}
	}
	return ""
}

// dial makes a connection. Without SASL it tells who the client is.
func (c *Control) dial(ctx context.Context, network, host string) (_ net.Conn, err error) {
	defer c.cfg.OnPanic.Recover("the dialer", &err)
	conn, err := c.cfg.Dial(fallbackContext{ctx, c.clientValues().Value}, network, host)
	if err != nil {
		return nil, err
	}
	if len(kgox.Option[[]sasl.Mechanism](c.cfg.Client, kgo.SASL)) == 0 {
		name := ""
		if isAnonymous(override.Inner(conn), c.cfg.TLS) {
			name = anonymous
		}
		c.user.set(name)
	}
	return &safeConn{conn, c.cfg.OnPanic}, nil
}

// isAnonymous reports whether a connection without SASL surely has no principal, as those of
// package net. Another type may encrypt, and show a certificate.
func isAnonymous(conn net.Conn, cfg *tls.Config) bool {
	switch conn := conn.(type) {
	case *tls.Conn:
		return cfg != nil && len(cfg.Certificates) == 0 && cfg.GetClientCertificate == nil
	case interface{ IsPlaintext() bool }: // that of kcfgtest
		return conn.IsPlaintext()
	}
	t := reflect.TypeOf(conn)
	return t.Kind() == reflect.Pointer && t.Elem().PkgPath() == "net"
}
