package fakebroker

import (
	"crypto/tls"
	"fmt"
	"maps"
	"net"
	"slices"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/wire"
)

// Option configures a Cluster.
type Option func(*config)

type config struct {
	brokers  int
	ports    []int
	kfake    []kfake.Opt
	listen   func(network, address string) (net.Listener, error)
	tls      *tls.Config
	sasl     bool
	protocol wire.Protocol
	observe  func(Request)
	onDemand bool // topics

	push          bool
	policy        ConfigPolicy
	policyConfigs map[string]string
	maxBytes      int

	dynamic       bool
	alterPolicy   AlterPolicy
	authorizeSelf bool
	grants        []kfake.ACL // nil: all users may do everything
	limits        bool
}

// Brokers sets the number of brokers, overriding the default of 1. Their ids count from 0.
func Brokers(n int) Option { return func(c *config) { c.brokers = n } }

// Ports sets the ports to listen on, one for each broker, overriding the default of free
// ones.
func Ports(ports ...int) Option {
	return func(c *config) { c.ports, c.brokers = slices.Clone(ports), len(ports) }
}

// Listen sets what the brokers listen with, overriding the default of net.Listen. Tests in
// virtual time give that of a memnet.Network.
func Listen(fn func(network, address string) (net.Listener, error)) Option {
	return func(c *config) { c.listen = fn }
}

// Topics creates topics. It may be given several times.
func Topics(partitions int32, names ...string) Option {
	return KfakeOpts(kfake.SeedTopics(partitions, names...))
}

// TopicsOnDemand creates a topic when a client first asks for its metadata, even if the client does
// not set kgo.AllowAutoTopicCreation. The two topics of kcfg are never created this way.
func TopicsOnDemand() Option {
	return func(c *config) {
		c.onDemand = true
		c.kfake = append(c.kfake, kfake.AllowAutoTopicCreation(), kfake.DefaultNumPartitions(3))
	}
}

// KfakeOpts passes options to kfake. Those that this package has an option for must not be
// among them.
func KfakeOpts(opts ...kfake.Opt) Option {
	return func(c *config) { c.kfake = append(c.kfake, opts...) }
}

// Observe sets a function that sees every request before its response is sent. The Answer is nil
// for requests that kfake answers. Connections call the function concurrently.
func Observe(fn func(Request)) Option { return func(c *config) { c.observe = fn } }

// TLS makes the brokers speak TLS.
func TLS(cfg *tls.Config) Option { return func(c *config) { c.tls = cfg } }

// User is a SASL user.
type User struct {
	Mechanism string // PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512
	Name      string
	Password  string
}

// SASL makes the brokers require authentication, as one of the users.
func SASL(users ...User) Option {
	return func(c *config) {
		c.sasl = true
		c.kfake = append(c.kfake, kfake.EnableSASL())
		for _, u := range users {
			c.kfake = append(c.kfake, kfake.User(u.Mechanism, u.Name, u.Password))
		}
	}
}

// Protocol sets the numbers of the RPCs, overriding wire.DefaultProtocol.
func Protocol(p wire.Protocol) Option { return func(c *config) { c.protocol = p } }

// Policy enables config push (KIP-1324), which is disabled by default. A nil policy accepts
// every push.
func Policy(p ConfigPolicy) Option { return func(c *config) { c.push, c.policy = true, p } }

// PolicyConfigs sets what policies that are Reconfigurable get at the start.
func PolicyConfigs(configs map[string]string) Option {
	return func(c *config) { c.policyConfigs = maps.Clone(configs) }
}

// MaxBytes sets client.configs.max.bytes, the largest encoded Configs array of a push,
// overriding the default of 1 MiB.
func MaxBytes(n int) Option { return func(c *config) { c.maxBytes = n } }

// DynamicConfigs enables dynamic client configurations (KIP-649), which are disabled by
// default.
func DynamicConfigs() Option { return func(c *config) { c.dynamic = true } }

// AuthorizeSelf makes clients need DescribeConfigs on the cluster for their own
// configurations too, as the text of KIP-649 has it.
func AuthorizeSelf() Option { return func(c *config) { c.authorizeSelf = true } }

// Alterations sets the policy that alterations of configurations must pass, overriding the
// default of none.
func Alterations(p AlterPolicy) Option { return func(c *config) { c.alterPolicy = p } }

// Grants sets who may describe and alter configurations, overriding the default of all
// users. As in KIP-133, an operation on the cluster covers every resource, and All implies
// both operations.
func Grants(grants ...kfake.ACL) Option {
	return func(c *config) { c.grants = append(make([]kfake.ACL, 0, len(grants)), grants...) }
}

// IdentifierLimits sets resource.identifier.limit.enable (KIP-1233), as it is by default in
// Kafka 5.0: requests with a name that is too long are refused.
func IdentifierLimits() Option { return func(c *config) { c.limits = true } }

func newConfig(opts []Option) (config, error) {
	c := config{brokers: 1, listen: net.Listen, protocol: wire.DefaultProtocol(), maxBytes: 1 << 20}
	for _, o := range opts {
		o(&c)
	}
	if c.brokers < 1 {
		return c, fmt.Errorf("fakebroker: a cluster of %d brokers: it must have at least 1", c.brokers)
	}
	for _, key := range c.protocol.Keys() {
		if key < 0 || kmsg.RequestForKey(key) != nil {
			return c, fmt.Errorf("fakebroker: Protocol: API key %d is below zero or Kafka's own", key)
		}
	}
	return c, nil
}
