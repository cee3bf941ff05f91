package control

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// newClient creates a kgo client that connects and identifies itself like the application's client. It has
// none of that client's hooks, group or topics, and it sends no requests on its own. user receives the names
// that its SASL mechanisms send.
func (c *Control) newClient(seeds []string, user *observedUser, extraOpts ...kgo.Opt) (*kgo.Client, error) {
	mechanisms, err := c.mechanisms(user)
	if err != nil {
		return nil, err
	}
	name, version := Software(c.cfg.Client)
	cl, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SoftwareNameAndVersion(name, version),
		kgo.SeedBrokers(seeds...),
		kgo.Dialer(c.dial),
		kgo.SASL(mechanisms...),
		kgo.WithContext(c.clientValues()),
		kgo.MaxVersions(c.maxVersions()),
		kgo.ClientID(c.clientID()),
		kgo.Rack(kgox.Option[string](c.cfg.Client, kgo.Rack)),
		kgo.WithLogger(debugLogger(c.cfg.Log)),
		kgo.WithHooks(c.throttleHooks()...),
		kgo.MaxDecompressBatchBytes(maxDecompressedBytes),
		kgo.DisableClientMetrics(),
		kgo.MetadataMaxAge(time.Hour),
		kgo.RequestRetries(0), // the next sync is the retry
	}, extraOpts...)...)
	if err != nil {
		return nil, fmt.Errorf("control session: %w", err)
	}
	return cl, nil
}

func (c *Control) clientID() string { return kgox.Option[string](c.cfg.Client, kgo.ClientID) }

// Software returns the software name and version that cl sends in ApiVersions requests.
func Software(cl *kgo.Client) (name, version string) {
	if vs := cl.OptValues(kgo.SoftwareNameAndVersion); len(vs) == 2 {
		name, _ = vs[0].(string)
		version, _ = vs[1].(string)
	}
	return cmp.Or(name, "kgo"), cmp.Or(version, "unknown")
}

// NewClient creates a kgo client for requests that outlast a Session. The caller must close it.
func (c *Control) NewClient() (*kgo.Client, error) {
	_, addrs := c.brokers()
	return c.newClient(addrs, &c.user)
}

// maxVersions returns the application's maximum request versions, extended with our RPCs.
func (c *Control) maxVersions() *kversion.Versions {
	versions := new(kversion.Versions)
	if configured := kgox.Option[*kversion.Versions](c.cfg.Client, kgo.MaxVersions); configured == nil {
		versions = kversion.Stable() // expensive: it builds the tables of all Kafka releases
	} else {
		configured.EachMaxKeyVersion(func(key, version int16) {
			if kmsg.RequestForKey(key) != nil {
				versions.SetMaxKeyVersion(key, version)
			}
		})
	}
	for _, key := range c.cfg.Protocol.Keys() {
		versions.SetMaxKeyVersion(key, 0)
	}
	return versions
}

// brokers returns the cluster ID and the broker addresses that the application's client knows, in random
// order. Before that client has loaded metadata, the addresses are its seeds.
//
// That also holds whenever kgo has forgotten its brokers, and kgo reveals only its original seeds. So after UpdateSeedBrokers, a
// sync can authenticate and report to the old cluster, and can apply that cluster's overrides.
func (c *Control) brokers() (cluster string, addrs []string) {
	cluster, known := kgox.KnownBrokers(c.cfg.Client)
	for _, b := range known {
		addrs = append(addrs, address(b.Host, b.Port))
	}
	if len(addrs) == 0 {
		addrs = c.seeds()
	}
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return cluster, addrs
}

// seeds returns the addresses with which the application's client was created.
func (c *Control) seeds() []string {
	return kgox.SplitSeeds(kgox.Option[[]string](c.cfg.Client, kgo.SeedBrokers))
}

func address(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// debugLogger logs the warnings and errors of our kgo clients at debug level, because the caller logs the
// outcome of a Session.
type debugLogger func(level kgo.LogLevel, msg string, keyvals ...any)

// Level implements kgo.Logger.
func (debugLogger) Level() kgo.LogLevel { return kgo.LogLevelWarn }

// Log implements kgo.Logger.
func (l debugLogger) Log(_ kgo.LogLevel, msg string, keyvals ...any) {
	l(kgo.LogLevelDebug, "kcfg: control session: "+msg, keyvals...)
}

// clientValues returns the values of the application's kgo.WithContext. The result is never
// canceled, because a client writes its tombstone after its own context has ended.
func (c *Control) clientValues() context.Context {
	return context.WithoutCancel(c.cfg.Client.Context())
}

// fallbackContext is a context that calls fallback for the values that it lacks. It lets the application's
// dialer see the values of the application's kgo.WithContext.
type fallbackContext struct {
	context.Context //nolint:containedctx // it is a derived context
	fallback        func(key any) any
}

// Value implements context.Context.
func (c fallbackContext) Value(key any) any {
	if value := c.Context.Value(key); value != nil {
		return value
	}
	return c.fallback(key)
}
