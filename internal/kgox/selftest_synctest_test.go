//go:build synctests

package kgox

import (
	"context"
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

// kgoThatUses imitates a kgo that does something else with each new connection first.
func kgoThatUses(use func(net.Conn)) newClientFunc {
	return kgoWith(nil, []kgo.Opt{kgo.WithHooks(onConnect(use))})
}

func kgoThatWrites(b []byte) newClientFunc {
	return kgoThatUses(func(c net.Conn) { _, _ = c.Write(b) })
}

func kgoThatWrapsConnections(opts ...kgo.Opt) (*kgo.Client, error) {
	var dial DialFunc
	if err := Inspect(opts, func(cl *kgo.Client) { dial = Dialer(cl) }); err != nil {
		return nil, err
	}
	return kgo.NewClient(append(opts, kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := dial(ctx, network, host)
		return struct{ net.Conn }{conn}, err
	}))...)
}

func TestTheSelfTestNamesTheAssumptionThatFails(t *testing.T) {
	heartbeat := []byte{0, 0, 0, 11, 0, 12, 0, 4, 0, 0, 0, 0, 0, 0, 0}
	retry := []kgo.Opt{kgo.RetryTimeout(time.Minute)}
	for name, tc := range map[string]struct {
		newClient newClientFunc
		want      string
	}{
		"partial write":      {kgoThatWrites(heartbeat[:13]), "not exactly one request"},
		"combined writes":    {kgoThatWrites(slices.Repeat(heartbeat, 2)), "not exactly one request"},
		"header tags":        {kgoThatWrites(slices.Concat(heartbeat[:14], []byte{1})), "have tags"},
		"shared connection":  {kgoThatWrites(heartbeat), "share a connection"},
		"early read":         {kgoThatUses(func(c net.Conn) { _, _ = c.Read(make([]byte, 1)) }), "no response is due"},
		"wrapped connection": {kgoThatWrapsConnections, "dialer's connection"},
		"hidden TLS":         {kgoWith(nil, []kgo.Opt{kgo.DialTLSConfig(nil)}), "TLS configuration"},
		"other default":      {kgoWith(retry, nil), "not the session timeout"},
		"other function":     {kgoWith(nil, retry), "configured functions"},
		"panic":              {func(...kgo.Opt) (*kgo.Client, error) { panic("changed") }, "panicked: changed"},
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
