//go:build synctests

package differential_test

import (
	"context"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
)

const (
	brokers    = 2
	partitions = 6 // one, two and three members get equal shares

	group          = "g"
	topic          = "orders"
	unreadTopic    = "audit"
	overridesTopic = "_kcfg_dynamic_configs"
	reportsTopic   = "_kcfg_clients"
)

// cluster is the reference broker on an in-memory network.
type cluster struct {
	*fakebroker.Cluster
	net          *memnet.Network
	allowReports func() // nil while reports are allowed
}

func (r *run) newCluster(id string) *cluster {
	count := int32(partitions)
	if r.onePartition {
		count = 1
	}
	opts := []fakebroker.Option{
		fakebroker.Brokers(brokers), fakebroker.Topics(count, topic, unreadTopic), fakebroker.Listen(r.net.Listen),
		fakebroker.KfakeOpts(kfake.ClusterID(id), kfake.MaxVersions(kversion.FromString(r.version))),
	}
	if r.transport == "RPCs" {
		opts = append(opts, fakebroker.Policy(nil), fakebroker.DynamicConfigs())
	}
	if r.useTLS {
		opts = append(opts, fakebroker.TLS(r.tlsConfig))
	}
	if r.mechanism != "" {
		for _, user := range r.users() {
			opts = append(opts, fakebroker.SASL(fakebroker.User{Mechanism: r.mechanism, Name: user, Password: "p"}))
		}
	}
	if r.reauthenticates {
		opts = append(opts, fakebroker.KfakeOpts(kfake.BrokerConfigs(map[string]string{"connections.max.reauth.ms": "4000"})))
	}
	fake, err := fakebroker.New(opts...)
	require.NoError(r.t, err)
	r.t.Cleanup(fake.Close)
	for p := range count { // kfake picks leaders at random
		require.NoError(r.t, fake.Kfake().MoveTopicPartition(topic, p, p%brokers))
	}
	c := &cluster{Cluster: fake, net: &r.net}
	if r.transport == "topics" {
		r.withAdmin(c, func(adm *admin.Client) {
			_, err := adm.Setup(r.t.Context(), admin.Setup{Interval: interval})
			require.NoError(r.t, err)
		})
	}
	return c
}

// connectOpts returns the options to connect to a cluster as the current user.
func (r *run) connectOpts(c *cluster) []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(c.Addrs()...), kgo.Dialer(r.dialer(new(link)))}
	switch r.mechanism {
	case "PLAIN":
		return append(opts, kgo.SASL(plain.Plain(func(context.Context) (plain.Auth, error) {
			return plain.Auth{User: r.user(), Pass: "p"}, nil
		})))
	case "SCRAM-SHA-256":
		return append(opts, kgo.SASL(scram.Sha256(func(context.Context) (scram.Auth, error) {
			return scram.Auth{User: r.user(), Pass: "p"}, nil
		})))
	}
	return opts
}

// withAdmin calls f with an operator's admin client.
func (r *run) withAdmin(c *cluster, f func(*admin.Client)) {
	cl, err := kgo.NewClient(r.connectOpts(c)...)
	require.NoError(r.t, err)
	defer cl.Close()
	adm, err := admin.New(cl)
	require.NoError(r.t, err)
	f(adm)
}

func (c *cluster) setDown(down bool, addrs ...string) {
	for _, addr := range addrs {
		c.net.Refuse(addr, down)
		if down {
			c.net.Break(addr)
		}
	}
}

// restart makes a broker unreachable for a while. The group coordinator comes back quickly, before kgo could
// give up its partitions, because timing would decide whether kgo does.
func (c *cluster) restart(node int) {
	c.setDown(true, c.Addrs()[node])
	time.Sleep(500 * time.Millisecond)
	if c.Kfake().CoordinatorFor(group) != int32(node) {
		time.Sleep(2 * interval)
	}
	c.setDown(false, c.Addrs()[node])
}

func (c *cluster) deny(key kmsg.Key, name string) *kfake.FaultHandle {
	return c.Kfake().Fault(kfake.Fault{Keys: []kmsg.Key{key}, Topic: name, Err: kerr.TopicAuthorizationFailed, Count: -1})
}

// denyPolls denies polls on both transports, until the result is called.
func (c *cluster) denyPolls() (allow func()) {
	denied := c.deny(kmsg.Fetch, overridesTopic)
	c.Script(fakebroker.Fault{Keys: []int16{client.DefaultProtocol().DescribeClientConfigsKey}, Code: kerr.ClusterAuthorizationFailed.Code, Count: -1})
	return func() {
		denied.Remove()
		c.ClearScript()
	}
}

// toggleReports denies reports on both transports, or allows them again.
func (c *cluster) toggleReports() {
	if c.allowReports != nil {
		c.allowReports()
		c.ClearScript()
		c.allowReports = nil
		return
	}
	c.allowReports = c.deny(kmsg.Produce, reportsTopic).Remove
	c.Script(fakebroker.Fault{Keys: []int16{client.DefaultProtocol().PushConfigKey}, Code: kerr.ClusterAuthorizationFailed.Code, Count: -1})
}
