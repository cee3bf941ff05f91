package kgox

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// DialFunc is the argument of kgo.Dialer.
type DialFunc = func(ctx context.Context, network, host string) (net.Conn, error)

// Dialer returns the dialer for kcfg's own connections, with the client's settings. It sets up TLS
// itself, because kgo does not promise that the dialer from OptValue includes DialTLSConfig.
func Dialer(cl *kgo.Client) DialFunc {
	tcp := &net.Dialer{Timeout: Option[time.Duration](cl, kgo.DialTimeout)}
	if config := Option[*tls.Config](cl, kgo.DialTLSConfig); config != nil {
		secure := &tls.Dialer{NetDialer: tcp, Config: config}
		return secure.DialContext
	}
	if dial := Option[DialFunc](cl, kgo.Dialer); dial != nil {
		return dial
	}
	return tcp.DialContext
}
