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

// values are overrides.
type values = map[string]int32

// isOpen returns a channel that is closed.
func isOpen() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}

func limit(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func cluster(t *testing.T, opts ...kfake.Opt) *kfake.Cluster {
	t.Helper()
	c, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(3), kfake.SeedTopics(3, topic)}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

type dialFunc = func(ctx context.Context, network, host string) (net.Conn, error)

// newOverrides returns those of a client in the group "group" that fetches with a wait of 1s.
func newOverrides() *Overrides {
	return New(Config{Ready: isOpen(), Group: "group", FetchMaxWait: time.Second, OnChange: func() {}, OnConnLost: func() {}})
}

// binder is the hook that gives a client its connections.
type binder struct{ *Overrides }

func (b binder) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, c net.Conn, _ error) {
	b.Bind(c)
}

// start makes a client whose connections have overrides. A nil dial is for TCP.
func start(t *testing.T, c *kfake.Cluster, dial dialFunc, opts ...kgo.Opt) (*kgo.Client, *Overrides) {
	t.Helper()
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	o := newOverrides()
	cl := client(t, c, append(opts, kgo.WithHooks(binder{o}), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := dial(ctx, network, host)
		return wrapConn(conn), err
	}))...)
	o.cl.OnConnLost, o.cl.NoAck = cl.ForceMetadataRefresh, cl.OptValue(kgo.RequiredAcks) != kgo.NoAck()
	return cl, o
}

func client(t *testing.T, c *kfake.Cluster, opts ...kgo.Opt) *kgo.Client {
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

// seen keeps what the brokers got.
type seen[T comparable] struct {
	mu  sync.Mutex
	all []T
}

// watch keeps a value of every request of a kind.
func watch[R kmsg.Request, T comparable](c *kfake.Cluster, key kmsg.Key, f func(R) T) *seen[T] {
	s := new(seen[T])
	c.ControlKey(int16(key), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.all = append(s.all, f(req.(R)))
		return nil, nil, false
	})
	return s
}

func (s *seen[T]) get() []T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]T(nil), s.all...)
}

func (s *seen[T]) count(v T) (n int) {
	for _, x := range s.get() {
		if x == v {
			n++
		}
	}
	return n
}

func acksOf(r *kmsg.ProduceRequest) int16 { return r.Acks }

func number(n int) []byte { return binary.BigEndian.AppendUint64(nil, uint64(n)) }
