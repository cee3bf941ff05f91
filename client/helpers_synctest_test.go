//go:build synctests

package client_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
	"github.com/kcfg-go/kcfg/internal/testcluster"
	"github.com/kcfg-go/kcfg/internal/wire"
)

const sessionKey = dynconfig.SessionTimeout

// stateOf returns the state and effective value of an override, such as "applied 20000".
func stateOf(cl *client.Client, key string) string {
	o, _ := cl.Status().Override(key)
	return strings.TrimSpace(string(o.State) + " " + o.InForce)
}

// setAlteration returns an alteration that sets the given alternating keys and values.
func setAlteration(e dynconfig.Entity, keyValues ...string) admin.Alteration {
	values := make(map[string]string)
	for pair := range slices.Chunk(keyValues, 2) {
		values[pair[0]] = pair[1]
	}
	return admin.Alteration{Entity: e, Set: values}
}

// writeOverrideRecords produces records directly to the overrides topic, as an operator's tool would.
func writeOverrideRecords(c *testcluster.Cluster, records ...func(cluster string) (key, value []byte)) {
	c.T.Helper()
	all, err := c.Admin.Overrides(c.T.Context())
	require.NoError(c.T, err)
	cl := c.PlainClient(kgo.Dialer(c.Net.DialContext), kgo.DefaultProduceTopic("_kcfg_dynamic_configs"))
	for _, r := range records {
		key, value := r(all.Header.Cluster)
		require.NoError(c.T, cl.ProduceSync(c.T.Context(), &kgo.Record{Key: key, Value: value}).FirstErr())
	}
	cl.Close()
}

// startTrial writes a trial for the user ANONYMOUS, with a permanent value to return to unless permanent is
// empty.
func startTrial(c *testcluster.Cluster, key, permanent string, t dynconfig.Trial) {
	c.T.Helper()
	o := dynconfig.Override{Entity: dynconfig.User("ANONYMOUS"), Key: key, Setting: dynconfig.Setting{Trial: &t}}
	if permanent != "" {
		o.Standing = &permanent
	}
	writeOverrideRecords(c, o.Encode)
}

func adminOf(t *testing.T, cl *kgo.Client) *admin.Client {
	t.Helper()
	adm, err := admin.New(cl)
	require.NoError(t, err)
	return adm
}

// newKgoClient creates a kgo client from the concatenated options, and closes it when the test ends.
func newKgoClient(t *testing.T, opts ...[]kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(slices.Concat(opts...)...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func retryTimeoutFor(cl *kgo.Client, key kmsg.Key) time.Duration {
	return cl.OptValue(kgo.RetryTimeoutFn).(func(int16) time.Duration)(key.Int16())
}

// rareFetches keeps idle consumers cheap in tests that simulate a long time.
var rareFetches = kgo.FetchMaxWait(2 * minute)

// startMembers starts n consumers in group "g". The returned function gives the first member's generation.
func startMembers(c *testcluster.Cluster, n int, opts ...kgo.Opt) (clients []*client.Client, generation func() int32) {
	for range n {
		cl := c.Client(append([]kgo.Opt{kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders"), rareFetches}, opts...))
		go testcluster.Poll(cl.Client)
		clients = append(clients, cl)
	}
	return clients, func() int32 {
		_, g := clients[0].GroupMetadata()
		return g
	}
}

// countLostPartitions returns an option that adds to n the number of topics in which a member loses
// partitions.
func countLostPartitions(n *atomic.Int64) kgo.Opt {
	return kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, m map[string][]int32) { n.Add(int64(len(m))) })
}

// recordLast calls value for every request with the given key, and stores the latest result.
func recordLast[R kmsg.Request](c *testcluster.Cluster, key kmsg.Key, value func(R) int32) *atomic.Int32 {
	v := new(atomic.Int32)
	c.ControlKey(key.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		v.Store(value(r.(R)))
		return nil, nil, false
	})
	return v
}

func acksOf(r *kmsg.ProduceRequest) int32 { return int32(r.Acks) }

func sessionTimeoutOf(r *kmsg.JoinGroupRequest) int32 { return r.SessionTimeoutMillis }

// tlsConfigs returns matching server and client configurations for a TLS connection to localhost.
func tlsConfigs(t *testing.T) (server, cl *tls.Config) {
	t.Helper()
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	pool := x509.NewCertPool()
	pool.AddCert(s.Certificate())
	return &tls.Config{Certificates: s.TLS.Certificates}, &tls.Config{RootCAs: pool, ServerName: "example.com", Time: func() time.Time { return s.Certificate().NotBefore.Add(time.Hour) }}
}

// closingMechanism counts calls to Close. kgo closes such a mechanism, like Kerberos, when the client closes.
type closingMechanism struct {
	sasl.Mechanism
	closeCalls *atomic.Int64
}

func (c closingMechanism) Close() { c.closeCalls.Add(1) }

// referenceCluster is a cluster of reference brokers, which support the RPCs.
type referenceCluster struct {
	*fakebroker.Cluster
	t   *testing.T
	net memnet.Network
}

func newReferenceCluster(t *testing.T, opts ...fakebroker.Option) *referenceCluster {
	t.Helper()
	c := &referenceCluster{t: t}
	var err error
	c.Cluster, err = fakebroker.New(append([]fakebroker.Option{
		fakebroker.Brokers(3), fakebroker.Topics(3, "orders"), fakebroker.Policy(nil), fakebroker.DynamicConfigs(), fakebroker.Listen(c.net.Listen),
	}, opts...)...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

func (c *referenceCluster) opts(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.Dialer(c.net.DialContext), kgo.DefaultProduceTopic("orders")}, more...)
}

func (c *referenceCluster) newClient(opts []kgo.Opt, more ...client.Option) *client.Client {
	c.t.Helper()
	cl, err := client.New(c.opts(opts...), more...)
	require.NoError(c.t, err)
	c.t.Cleanup(cl.Close)
	return cl
}

// lastPush returns the configuration in the latest PushConfig request.
func (c *referenceCluster) lastPush() map[string]string {
	c.t.Helper()
	all := c.Pushes()
	require.NotEmpty(c.t, all)
	out := make(map[string]string)
	for _, e := range all[len(all)-1].Configs {
		out[e.Key] = e.Value
	}
	return out
}

// pollTimes returns the times at which clients polled for overrides.
func (c *referenceCluster) pollTimes() (at []time.Time) {
	for _, r := range c.Requests() {
		if _, ok := r.Body.(*wire.DescribeClientConfigsRequest); ok {
			at = append(at, r.At)
		}
	}
	return at
}

// mayLowerAcks lets an override change acks from all to 1.
var mayLowerAcks = client.MinAcks(client.LeaderAck)
