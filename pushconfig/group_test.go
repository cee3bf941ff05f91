package pushconfig

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kgo"
)

const javaPackage = "org.apache.kafka.clients.consumer."

// rangeLookalike is a custom balancer that has the same name as a built-in balancer.
type rangeLookalike struct{ kgo.GroupBalancer }

// panickingBalancer is a custom balancer that panics if it is asked for its name.
type panickingBalancer struct{ kgo.GroupBalancer }

func (panickingBalancer) ProtocolName() string { panic("called") }

// optInThroughContext enables KIP-848 as applications did before kgo had ServerSideBalancer.
func optInThroughContext() kgo.Opt {
	//nolint:revive,staticcheck // kgo looks for a plain string
	return kgo.WithContext(context.WithValue(context.Background(), "opt_in_kafka_next_gen_balancer_beta", true))
}

func balancerCases() []readCase {
	const (
		strategy  = "partition.assignment.strategy"
		protocol  = "group.protocol"
		assignor  = "group.remote.assignor"
		session   = "session.timeout.ms"
		heartbeat = "heartbeat.interval.ms"
	)
	group := kgo.ConsumerGroup("g")
	withBalancers := func(b ...kgo.GroupBalancer) []kgo.Opt { return []kgo.Opt{group, kgo.Balancers(b...)} }
	serverSide := func(b ...kgo.GroupBalancer) []kgo.Opt { return append(withBalancers(b...), kgo.ServerSideBalancer()) }

	cases := []readCase{
		{name: "default balancer", opts: []kgo.Opt{group}, want: map[string]string{
			strategy: javaPackage + "CooperativeStickyAssignor" + isDefault,
			protocol: "classic" + isDefault, assignor: absent,
		}},
		{name: "the default balancer set explicitly", opts: withBalancers(kgo.CooperativeStickyBalancer()), want: map[string]string{
			strategy: javaPackage + "CooperativeStickyAssignor" + isDefault,
		}},
		{name: "range balancer", opts: withBalancers(kgo.RangeBalancer()), want: map[string]string{strategy: javaPackage + "RangeAssignor"}},
		{name: "roundrobin balancer", opts: withBalancers(kgo.RoundRobinBalancer()), want: map[string]string{strategy: javaPackage + "RoundRobinAssignor"}},
		{name: "sticky balancer", opts: withBalancers(kgo.StickyBalancer()), want: map[string]string{strategy: javaPackage + "StickyAssignor"}},
		{name: "several balancers", opts: withBalancers(kgo.CooperativeStickyBalancer(), kgo.RangeBalancer()), want: map[string]string{
			strategy: javaPackage + "CooperativeStickyAssignor," + javaPackage + "RangeAssignor",
		}},
		{name: "a custom balancer", opts: withBalancers(panickingBalancer{}), want: map[string]string{
			strategy: absent, protocol: "classic" + isDefault,
		}},
		{name: "a balancer with a built-in name", opts: withBalancers(rangeLookalike{kgo.RangeBalancer()}), want: map[string]string{strategy: absent}},
		{name: "one custom balancer among others", opts: withBalancers(kgo.RangeBalancer(), panickingBalancer{}), want: map[string]string{strategy: absent}},

		{name: "KIP-848", opts: []kgo.Opt{group, kgo.ServerSideBalancer()}, want: map[string]string{
			protocol: "consumer", assignor: "uniform" + isDefault, strategy: absent, session: absent, heartbeat: absent,
			"fetch.max.wait.ms": "5000" + isDefault, "enable.auto.commit": "true" + isDefault, "max.poll.interval.ms": "60000" + isDefault,
		}},
		{name: "KIP-848 with a sticky balancer", opts: serverSide(kgo.StickyBalancer()), want: map[string]string{
			protocol: "consumer", assignor: "uniform" + isDefault,
		}},
		{name: "KIP-848 with a range balancer", opts: serverSide(kgo.RangeBalancer()), want: map[string]string{
			protocol: "consumer", assignor: "range", strategy: absent,
		}},
		{name: "KIP-848 with a balancer that brokers lack", opts: serverSide(kgo.RoundRobinBalancer(), kgo.RangeBalancer()), want: map[string]string{
			protocol: "classic" + isDefault, assignor: absent, session: "45000" + isDefault, heartbeat: "3000" + isDefault,
			strategy: javaPackage + "RoundRobinAssignor," + javaPackage + "RangeAssignor",
		}},
		{name: "KIP-848 with a lookalike", opts: serverSide(rangeLookalike{kgo.RangeBalancer()}), want: map[string]string{
			protocol: "classic" + isDefault, assignor: absent,
		}},
		{name: "KIP-848 enabled through the context", opts: []kgo.Opt{group, optInThroughContext()}, want: map[string]string{
			protocol: "consumer", assignor: "uniform" + isDefault, session: absent,
		}},
		{name: "a context without the opt-in value", opts: []kgo.Opt{group, kgo.WithContext(context.Background())}, want: map[string]string{
			protocol: "classic" + isDefault,
		}},
	}
	for i := range cases {
		cases[i].kind = Consumer
	}
	return cases
}

func TestClassicDescribesTheClientAsIfItHadNotEnabledKIP848(t *testing.T) {
	opts := []kgo.Opt{kgo.ConsumerGroup("g"), kgo.SessionTimeout(10 * time.Second)}
	want := Collect(newClient(t, opts...), Consumer)
	for name, optIn := range map[string]kgo.Opt{"option": kgo.ServerSideBalancer(), "context": optInThroughContext()} {
		s := NewSource(newClient(t, append(opts, optIn)...))
		assert.Equal(t, want, s.Classic().Collect(Consumer), name)
		assert.NotEqual(t, want, s.Collect(Consumer), name)
	}
}

func TestABalancerWithoutANameInKafkaIsSkipped(t *testing.T) {
	s := NewSource(newClient(t, kgo.ConsumerGroup("g"), kgo.Balancers(rangeLookalike{kgo.RangeBalancer()})))
	want := []Skip{{"partition.assignment.strategy", "one of the client's group balancers has no name in Kafka"}}
	assert.Equal(t, want, s.Skipped(Consumer))
	assert.Equal(t, want, s.Skipped(Consumer|Producer))
	assert.Empty(t, s.Skipped(Producer), "a producer does not have the key")
	for _, e := range s.Collect(Consumer) {
		assert.NotEqual(t, "partition.assignment.strategy", e.Key)
	}
}

func TestAKeyWithoutAValueIsNotSkipped(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{
		"no options":        nil,
		"built-in balancer": {kgo.ConsumerGroup("g"), kgo.Balancers(kgo.RangeBalancer())},
		"KIP-848":           {kgo.ConsumerGroup("g"), kgo.ServerSideBalancer()},
		"inexpressible":     {kgo.ConsumeStartOffset(kgo.NewOffset().At(5)), kgo.WithCompressor(customCompressor{}), kgo.RetryBackoffFn(nil)},
	} {
		assert.Empty(t, NewSource(newClient(t, opts...)).Skipped(allKinds), name)
	}
}
