package kcfgtest

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/errtext"
	"github.com/kcfg-go/kcfg/internal/fakebroker"
	"github.com/kcfg-go/kcfg/internal/fakebroker/memnet"
)

// Broker is the reference broker in memory, with any topic that is asked for. It speaks the RPCs
// of KIP-1324 and KIP-649, and has no topics of kcfg.
type Broker struct {
	cluster *fakebroker.Cluster
	net     memnet.Network
}

// BrokerOption is an option of NewBroker.
type BrokerOption struct{ opt fakebroker.Option }

// Policy sets client.config.policy, overriding the default of one that accepts every push.
func Policy(p ConfigPolicy) BrokerOption { return BrokerOption{fakebroker.Policy(p)} }

// PolicyConfigs sets what the Configure of the policy gets at the start, by default nothing.
func PolicyConfigs(configs map[string]string) BrokerOption {
	return BrokerOption{fakebroker.PolicyConfigs(configs)}
}

// MaxConfigBytes sets client.configs.max.bytes, overriding the default of 1 MiB. A larger push
// gets CONFIG_TOO_LARGE, and the policy does not see it.
func MaxConfigBytes(n int) BrokerOption { return BrokerOption{fakebroker.MaxBytes(n)} }

// IdentifierLimits switches resource.identifier.limit.enable on (KIP-1233): the broker refuses
// requests with a name that is too long. It is off by default, as before Kafka 5.0.
func IdentifierLimits() BrokerOption { return BrokerOption{fakebroker.IdentifierLimits()} }

// NewBroker starts a broker, which ends with the test.
func NewBroker(t testing.TB, opts ...BrokerOption) *Broker {
	t.Helper()
	b := new(Broker)
	all := []fakebroker.Option{
		fakebroker.Listen(b.net.Listen), fakebroker.Policy(nil), fakebroker.DynamicConfigs(), fakebroker.KfakeOpts(kfake.AllowAutoTopicCreation()),
	}
	for _, o := range opts {
		all = append(all, o.opt)
	}
	var err error
	if b.cluster, err = fakebroker.New(all...); err != nil {
		t.Fatal("kcfgtest: ", err)
	}
	t.Cleanup(b.cluster.Close)
	return b
}

// Opts returns the options that connect a client with the broker, and more.
func (b *Broker) Opts(more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{kgo.SeedBrokers(b.cluster.Addrs()...), kgo.Dialer(b.net.DialContext), kgo.AllowAutoTopicCreation()}, more...)
}

// Pushes returns those that the broker has accepted, the oldest first.
func (b *Broker) Pushes() []Push { return b.cluster.Pushes() }

// Reconfigure calls the Configure of the policy, as a dynamic change of the broker does.
func (b *Broker) Reconfigure(configs map[string]string) error {
	return errtext.Public(b.cluster.Reconfigure(configs))
}
