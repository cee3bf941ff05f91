package control

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// session opens a kgo client that is like the application's on the wire, and unlike it
// in all else: it has other hooks, no group and no topics, and it starts no request by
// itself.
func (c *Control) session(seeds []string, more ...kgo.Opt) (*kgo.Client, error) {
	mechanisms, err := c.mechanisms()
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
		kgo.MaxVersions(c.versions()),
		kgo.ClientID(kgox.Option[string](c.cfg.Client, kgo.ClientID)),
		kgo.Rack(kgox.Option[string](c.cfg.Client, kgo.Rack)),
		kgo.WithLogger(quiet{c.cfg.Log}),
		kgo.WithHooks(c.throttleHooks()...),
		kgo.MaxDecompressBatchBytes(maxUnpacked),
		kgo.DisableClientMetrics(),
		kgo.MetadataMaxAge(time.Hour),
		kgo.RequestRetries(0), // the next visit is another try
	}, more...)...)
	if err != nil {
		return nil, fmt.Errorf("control session: %w", err)
	}
	return cl, nil
}

// Software returns what a client calls itself in its ApiVersions requests.
func Software(cl *kgo.Client) (name, version string) {
	if vs := cl.OptValues(kgo.SoftwareNameAndVersion); len(vs) == 2 {
		name, _ = vs[0].(string)
		version, _ = vs[1].(string)
	}
	return cmp.Or(name, "kgo"), cmp.Or(version, "unknown")
}

// NewClient opens a client for requests that take longer than a visit. The caller closes
// it.
func (c *Control) NewClient() (*kgo.Client, error) {
	_, addrs := c.brokers()
	return c.session(addrs)
}

// versions are the application's, and those of our RPCs.
func (c *Control) versions() *kversion.Versions {
	own := new(kversion.Versions)
	if v := kgox.Option[*kversion.Versions](c.cfg.Client, kgo.MaxVersions); v == nil {
		own = kversion.Stable() // expensive: it builds the tables of all Kafka releases
	} else {
		v.EachMaxKeyVersion(func(key, version int16) {
			if kmsg.RequestForKey(key) != nil {
				own.SetMaxKeyVersion(key, version)
			}
		})
	}
	for _, key := range c.cfg.Protocol.Keys() {
		own.SetMaxKeyVersion(key, 0)
	}
	return own
}

// brokers returns the cluster and the addresses of its brokers, in random order, as the
// application's client knows them: the seeds alone before its first request.
func (c *Control) brokers() (cluster string, addrs []string) {
	cluster, known := kgox.KnownBrokers(c.cfg.Client)
	for _, b := range known {
		addrs = append(addrs, address(b.Host, b.Port))
	}
	if len(addrs) == 0 {
		addrs = slices.Clone(kgox.Option[[]string](c.cfg.Client, kgo.SeedBrokers))
	}
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	return cluster, addrs
}

func address(host string, port int32) string { return net.JoinHostPort(host, strconv.Itoa(int(port))) }

// quiet logs what a session has to say at debug: the outcome of a visit is for the
// caller to log.
type quiet struct {
	log func(level kgo.LogLevel, msg string, keyvals ...any)
}

// Level returns the level of what kgo should give to Log.
func (quiet) Level() kgo.LogLevel { return kgo.LogLevelWarn }

// Log logs a line of kgo.
func (q quiet) Log(_ kgo.LogLevel, msg string, keyvals ...any) {
	q.log(kgo.LogLevelDebug, "kcfg: control session: "+msg, keyvals...)
}
