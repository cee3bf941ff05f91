package override

import (
	"context"
	"encoding/binary"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/goleak"

	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	topic = "orders"

	acksKey      = dynconfig.Acks
	sessionKey   = dynconfig.SessionTimeout
	heartbeatKey = dynconfig.HeartbeatInterval
	fetchWaitKey = dynconfig.FetchMaxWait
	fetchMinKey  = dynconfig.FetchMinBytes
)

// values maps keys to overrides, as Overrides.Set expects.
type values = map[string]int32

func closedChannel() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}

func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func newCluster(t *testing.T, opts ...kfake.Opt) *kfake.Cluster {
	t.Helper()
	c, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(3), kfake.SeedTopics(3, topic)}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

type dialFunc = func(ctx context.Context, network, host string) (net.Conn, error)

// newOverrides returns the Overrides for a client in the group "group" with a fetch wait of 1s.
func newOverrides() *Overrides {
	return New(Config{
		Ready:        closedChannel(),
		Group:        "group",
		FetchMaxWait: time.Second,
		OnChange:     func() {},
		OnConnLost:   func() {},
	})
}

// bindHook binds each new connection to the overrides, as package client does.
type bindHook struct{ *Overrides }

func (b bindHook) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, c net.Conn, _ error) {
	b.Bind(c)
}

// newClientWithOverrides creates a client whose connections apply the returned overrides. If dial is nil,
// the client uses plain TCP.
func newClientWithOverrides(t *testing.T, c *kfake.Cluster, dial dialFunc, opts ...kgo.Opt) (*kgo.Client, *Overrides) {
	t.Helper()
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	o := newOverrides()
	cl := newClient(t, c, append(opts, kgo.WithHooks(bindHook{o}), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := dial(ctx, network, host)
		return wrapConn(conn), err
	}))...)
	o.cfg.OnConnLost = cl.ForceMetadataRefresh
	o.cfg.AllowNoAck = cl.OptValue(kgo.RequiredAcks) != kgo.NoAck()
	return cl, o
}

func newClient(t *testing.T, c *kfake.Cluster, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...), kgo.DefaultProduceTopic(topic)}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func eventually(t *testing.T, f func() bool, what string) {
	t.Helper()
	require.Eventually(t, f, 30*time.Second, 2*time.Millisecond, what)
}

// recorder collects one value from each request that the brokers receive.
type recorder[T comparable] struct {
	mu     sync.Mutex
	values []T
}

// recordRequests records the result of f for every request with the given key.
func recordRequests[R kmsg.Request, T comparable](c *kfake.Cluster, key kmsg.Key, f func(R) T) *recorder[T] {
	s := new(recorder[T])
	c.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.values = append(s.values, f(req.(R)))
		return nil, nil, false
	})
	return s
}

func (s *recorder[T]) all() []T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]T(nil), s.values...)
}

func (s *recorder[T]) count(v T) (n int) {
	for _, x := range s.all() {
		if x == v {
			n++
		}
	}
	return n
}

func acksOf(r *kmsg.ProduceRequest) int16 { return r.Acks }

func encodeNumber(n int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }
