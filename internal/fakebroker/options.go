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
	brokers        int
	ports          []int
	kfakeOpts      []kfake.Opt
	listen         func(network, address string) (net.Listener, error)
	tls            *tls.Config
	sasl           bool
	protocol       wire.Protocol
	observe        func(Request)
	topicsOnDemand bool

	pushEnabled   bool
	policy        ConfigPolicy
	policyConfigs map[string]string
	maxBytes      int

	dynamicEnabled   bool
	alterPolicy      AlterPolicy
	authorizeSelf    bool
	grants           []kfake.ACL // nil allows everything
	identifierLimits bool
}

// Brokers sets the number of brokers, overriding the default of 1. Node IDs start at 0.
func Brokers(n int) Option { return func(c *config) { c.brokers = n } }

// Ports starts one broker on each of the given ports. By default, the brokers listen on free ports.
func Ports(ports ...int) Option {
	return func(c *config) {
		c.ports = slices.Clone(ports)
		c.brokers = len(ports)
	}
}

// Listen sets the function that creates the brokers' listeners, overriding the default of net.Listen. Tests
// in virtual time pass the Listen method of a memnet.Network.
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
		c.topicsOnDemand = true
		c.kfakeOpts = append(c.kfakeOpts, kfake.AllowAutoTopicCreation(), kfake.DefaultNumPartitions(3))
	}
}

// KfakeOpts passes options to kfake. Do not use it for a setting that has its own option in this package.
func KfakeOpts(opts ...kfake.Opt) Option {
	return func(c *config) { c.kfakeOpts = append(c.kfakeOpts, opts...) }
}

// Observe sets a function that sees every request before its response is sent. The function gets a nil
// response for requests that kfake handles. Connections call the function concurrently.
func Observe(fn func(Request)) Option { return func(c *config) { c.observe = fn } }

// TLS makes the brokers use TLS.
func TLS(cfg *tls.Config) Option { return func(c *config) { c.tls = cfg } }

// User is a SASL user.
type User struct {
	Mechanism string // PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512
	Name      string
	Password  string
}

// SASL requires clients to authenticate as one of the given users.
func SASL(users ...User) Option {
	return func(c *config) {
		c.sasl = true
		c.kfakeOpts = append(c.kfakeOpts, kfake.EnableSASL())
		for _, u := range users {
			c.kfakeOpts = append(c.kfakeOpts, kfake.User(u.Mechanism, u.Name, u.Password))
		}
	}
}

// Protocol sets the API keys and error codes of the kcfg RPCs, overriding wire.DefaultProtocol.
func Protocol(p wire.Protocol) Option { return func(c *config) { c.protocol = p } }

// Policy enables config push (KIP-1324), which is disabled by default. A nil policy accepts
// every push.
func Policy(p ConfigPolicy) Option {
	return func(c *config) {
		c.pushEnabled = true
		c.policy = p
	}
}

// PolicyConfigs sets the configurations that Reconfigurable policies receive at startup.
func PolicyConfigs(configs map[string]string) Option {
	return func(c *config) { c.policyConfigs = maps.Clone(configs) }
}

// MaxBytes sets client.configs.max.bytes, the largest encoded Configs array of a push,
// overriding the default of 1 MiB.
func MaxBytes(n int) Option { return func(c *config) { c.maxBytes = n } }

// DynamicConfigs enables dynamic client configurations (KIP-649), which are disabled by
// default.
func DynamicConfigs() Option { return func(c *config) { c.dynamicEnabled = true } }

// AuthorizeSelf requires DescribeConfigs on the cluster even from a client that reads its own configurations,
// as KIP-649 specifies.
func AuthorizeSelf() Option { return func(c *config) { c.authorizeSelf = true } }

// Alterations sets the policy that validates configuration changes. By default, there is none.
func Alterations(p AlterPolicy) Option { return func(c *config) { c.alterPolicy = p } }

// Grants sets the ACLs for describing and altering configurations. By default, all users may do both. As in
// KIP-133, an ACL on the cluster covers every resource, and All implies both operations.
func Grants(grants ...kfake.ACL) Option {
	return func(c *config) { c.grants = append(make([]kfake.ACL, 0, len(grants)), grants...) }
}

// IdentifierLimits enables resource.identifier.limit.enable (KIP-1233), which is the default in Kafka 5.0.
// The brokers then refuse requests that contain a name that is too long.
func IdentifierLimits() Option { return func(c *config) { c.identifierLimits = true } }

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
