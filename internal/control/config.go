package control

import (
	"context"
	"crypto/tls"
	"net"
	"os"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/panics"
	"github.com/kcfg-go/kcfg/internal/wire"
)

// Transport selects how reports and overrides are exchanged with the cluster.
type Transport uint8

// The transports.
const (
	Auto   Transport = iota // the topics if they are set up, otherwise the RPCs
	Topics                  // two ordinary topics, which need no broker changes
	RPC                     // the RPCs of KIP-649 and KIP-1324
)

// String returns the name of the transport.
func (t Transport) String() string {
	if t > RPC {
		return "transport " + strconv.Itoa(int(t))
	}
	return [...]string{"auto", "topics", "rpc"}[t]
}

// Names holds the names of the two topics.
type Names struct {
	Overrides string
	Reports   string
}

// DefaultNames returns the topic names for a prefix. The prefix is empty unless a team has its own topics.
func DefaultNames(prefix string) Names {
	return Names{prefix + "_kcfg_dynamic_configs", prefix + "_kcfg_clients"}
}

// DefaultPrefix returns the topic prefix from the environment. It trims the value, which ends in a line break if it
// comes from a YAML block or a Windows env file. No topic name contains white space.
func DefaultPrefix() string {
	return strings.TrimSpace(os.Getenv("KCFG_TOPICS_PREFIX")) //nolint:forbidigo // a platform team sets it for its applications
}

// DialFunc opens a connection. It has the signature that kgo.Dialer takes.
type DialFunc = func(ctx context.Context, network, host string) (net.Conn, error)

// Config configures a Control.
type Config struct {
	// Client is the application's client. The Control reads its options and its list of brokers.
	Client *kgo.Client
	// Cluster is the ID of the only cluster to use. If it is empty, the Control follows Client to another cluster.
	Cluster string
	// Dial opens our connections with the application's dialer and TLS settings. TLS is the value of the
	// application's kgo.DialTLSConfig, or nil.
	Dial      DialFunc
	TLS       *tls.Config
	Transport Transport
	Names     Names
	Protocol  wire.Protocol
	// User is the client's principal without "User:", if the application has configured it.
	User string
	// Clock tracks the brokers' time. If it is nil, New creates one.
	Clock *Clock
	// OnPanic receives the panics of the dialer, its connections, SASL mechanisms and Hooks.
	OnPanic panics.Handler
	// OnNotSetUp, unless it is nil, is called as soon as one broker that has started offers neither the topics nor the
	// RPCs. Discover may go on to ask other brokers.
	OnNotSetUp func()
	// Hooks that implement kgo.HookBrokerThrottle are told about throttles on our connections.
	Hooks []kgo.Hook
	// Log receives log lines, which may contain config keys but never values.
	Log func(level kgo.LogLevel, msg string, keyvals ...any)
}
