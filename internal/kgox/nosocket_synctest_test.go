//go:build synctests

package kgox

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTheSelfTestOpensNoSocketIfKgoDialsTLSByItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials, sockets int
		dialer := &tls.Dialer{NetDialer: &net.Dialer{Timeout: time.Second, Control: func(string, string, syscall.RawConn) error {
			sockets++
			return errors.New("this test does not connect")
		}}}
		ownDial := func(ctx context.Context, network, address string) (net.Conn, error) {
			dials++
			return dialer.DialContext(ctx, network, address)
		}
		bypass := &newClientHook{func(cl *kgo.Client) {
			if Option[*tls.Config](cl, kgo.DialTLSConfig) != nil {
				DialerField.Wrap(cl, func(DialFunc) DialFunc { return ownDial })
			}
		}}
		err := selfTest(func(opts ...kgo.Opt) (*kgo.Client, error) {
			return kgo.NewClient(append(opts, kgo.WithHooks(bypass))...)
		})
		require.ErrorContains(t, err, "with DialTLSConfig")
		require.NotZero(t, dials)
		require.Zero(t, sockets)
	})
}
