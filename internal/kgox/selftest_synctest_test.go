//go:build synctests

package kgox

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestTheSelfTestTakesNoVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		require.NoError(t, SelfTest())
		require.Zero(t, time.Since(start))
	})
}

// kgoWith imitates a changed kgo by adding options before and after the caller's.
func kgoWith(before, after []kgo.Opt) newClientFunc {
	return func(opts ...kgo.Opt) (*kgo.Client, error) {
		return kgo.NewClient(slices.Concat(before, opts, after)...)
	}
}

// kgoThatUses imitates a kgo that calls use on each new connection before it sends any request.
func kgoThatUses(use func(net.Conn)) newClientFunc {
	return kgoWith(nil, []kgo.Opt{kgo.WithHooks(onConnect(use))})
}

func kgoThatWrites(b []byte) newClientFunc {
	return kgoThatUses(func(c net.Conn) { _, _ = c.Write(b) })
}

// kgoThatWrapsConnections imitates a kgo that wraps each connection after the dialer has returned it.
func kgoThatWrapsConnections(wrap func(*kgo.Client, net.Conn) net.Conn) newClientFunc {
	return kgoWith(nil, []kgo.Opt{kgo.WithHooks(onNewClient(func(cl *kgo.Client) {
		DialerField.Wrap(cl, func(dial DialFunc) DialFunc {
			return func(ctx context.Context, network, host string) (net.Conn, error) {
				conn, err := dial(ctx, network, host)
				return wrap(cl, conn), err
			}
		})
	}))})
}

func hideType(_ *kgo.Client, conn net.Conn) net.Conn { return struct{ net.Conn }{conn} }

func addTLS(cl *kgo.Client, conn net.Conn) net.Conn {
	if config := Option[*tls.Config](cl, kgo.DialTLSConfig); config != nil {
		return tls.Client(conn, config)
	}
	return conn
}

// kgoThatIgnores imitates a kgo that uses the value that a field had before the hooks ran.
func kgoThatIgnores[T any](f Field[T], when func(*kgo.Client) bool) newClientFunc {
	return func(opts ...kgo.Opt) (*kgo.Client, error) {
		var original T
		save := onNewClient(func(cl *kgo.Client) {
			f.Wrap(cl, func(value T) T { original = value; return value })
		})
		restore := onNewClient(func(cl *kgo.Client) {
			if when(cl) {
				f.Wrap(cl, func(T) T { return original })
			}
		})
		return kgoWith([]kgo.Opt{kgo.WithHooks(save)}, []kgo.Opt{kgo.WithHooks(restore)})(opts...)
	}
}

func always(*kgo.Client) bool     { return true }
func withTLS(cl *kgo.Client) bool { return Option[bool](cl, kgo.DialTLS) }

func TestTheSelfTestNamesTheAssumptionThatFails(t *testing.T) {
	// The frame of a Heartbeat v4 without a body: size, key, version, correlation ID, client ID and tag count.
	heartbeat := []byte{0, 0, 0, 11, 0, 12, 0, 4, 0, 0, 0, 0, 0, 0, 0}
	retry := []kgo.Opt{kgo.RetryTimeout(time.Minute)}
	// In "unknown default", 17s is the session timeout of checkOptions, so only the function's code is wrong.
	for name, tc := range map[string]struct {
		newClient newClientFunc
		want      string
	}{
		"partial write":         {kgoThatWrites(heartbeat[:13]), "not exactly one request"},
		"combined writes":       {kgoThatWrites(slices.Repeat(heartbeat, 2)), "not exactly one request"},
		"header tags":           {kgoThatWrites(slices.Concat(heartbeat[:14], []byte{1})), "have tags"},
		"shared connection":     {kgoThatWrites(heartbeat), "share a connection"},
		"early read":            {kgoThatUses(func(c net.Conn) { _, _ = c.Read(make([]byte, 1)) }), "no response is due"},
		"wrapped connection":    {kgoThatWrapsConnections(hideType), "dialer's connection"},
		"TLS after the dialer":  {kgoThatWrapsConnections(addTLS), "does not see plaintext"},
		"ignored dialer":        {kgoThatIgnores(DialerField, always), "does not call a wrapped dialer"},
		"ignored with TLS":      {kgoThatIgnores(DialerField, withTLS), "kgo does not call a wrapped dialer"},
		"ignored retry timeout": {kgoThatIgnores(RetryTimeoutField, always), "does not call a wrapped retry timeout"},
		"ignored compressor":    {kgoThatIgnores(CompressorField, always), "does not call a wrapped compressor"},
		"hidden TLS":            {kgoWith(nil, []kgo.Opt{kgo.DialTLSConfig(nil)}), "TLS configuration"},
		"other default":         {kgoWith(retry, nil), "not the session timeout"},
		"unknown default":       {kgoWith([]kgo.Opt{kgo.RetryTimeout(17 * time.Second)}, nil), "cannot be recognized"},
		"panic":                 {func(...kgo.Opt) (*kgo.Client, error) { panic("changed") }, "panicked: changed"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				require.ErrorContains(t, selfTest(tc.newClient), tc.want)
			})
		})
	}
}

func TestTheSelfTestReturnsIfKgoBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		err := selfTest(func(...kgo.Opt) (*kgo.Client, error) {
			<-t.Context().Done()
			return nil, t.Context().Err()
		})
		require.ErrorContains(t, err, "timed out")
	})
}

func TestSelfTestCountsAnErrorAfterItsDeadlineAsATimeout(t *testing.T) {
	for range 20 { // the error and the deadline arrive in either order
		synctest.Test(t, func(t *testing.T) {
			err := selfTest(func(...kgo.Opt) (*kgo.Client, error) {
				time.Sleep(selfTestTimeout)
				return nil, context.DeadlineExceeded
			})
			require.ErrorIs(t, err, errTimedOut)
		})
	}
}
