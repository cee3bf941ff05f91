package control

import (
	"context"
	"crypto/tls"
	"net"
	"os"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/panics"
	"github.com/kcfg-go/kcfg/internal/wire"
)

// Transport is how a client talks with its cluster.
type Transport uint8

// The transports.
const (
	Auto   Transport = iota // the topics if they are set up, else the RPCs
	Topics                  // two topics, on any Kafka
	RPC                     // the RPCs of the proposals
)

// String returns the name of the transport.
func (t Transport) String() string { return [...]string{"auto", "topics", "rpc"}[t] }

// Names are those of the two topics.
type Names struct {
	Overrides string
	Reports   string
}

// DefaultNames returns the names of the topics with a prefix, which is empty but for
// teams that have topics of their own.
func DefaultNames(prefix string) Names {
	return Names{prefix + "_kcfg_dynamic_configs", prefix + "_kcfg_clients"}
}

// DefaultPrefix returns the topic prefix from the environment.
func DefaultPrefix() string {
	return os.Getenv("KCFG_TOPICS_PREFIX") //nolint:forbidigo // a platform team sets it for its applications
}

// DialFunc makes a connection, in the form of kgo.Dialer.
type DialFunc = func(ctx context.Context, network, host string) (net.Conn, error)

// Config is what a Control is made of.
type Config struct {
	// Client is the application's. Its options and its brokers are read from it.
	Client *kgo.Client
	// Dial makes our connections in the way of the application's. TLS is what
	// kgo.DialTLSConfig was given, if it was.
	Dial      DialFunc
	TLS       *tls.Config
	Transport Transport
	Names     Names
	Protocol  wire.Protocol
	// User is the client's principal, without "User:", if the application says it.
	User string
	// Clock is that of the cluster, nil for a new one.
	Clock *Clock
	// OnPanic receives the panics of the dialer, its connections, SASL mechanisms and Hooks.
	OnPanic panics.Handler
	// Hooks that implement kgo.HookBrokerThrottle are told about throttles on our connections.
	Hooks []kgo.Hook
	// Log takes log lines, which hold keys and never values.
	Log func(level kgo.LogLevel, msg string, keyvals ...any)
}
