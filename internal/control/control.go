package control

import (
	"cmp"
	"sync/atomic"
	"time"
)

// Control holds the state that one client keeps about its cluster between Sessions.
type Control struct {
	cfg  Config
	user observedUser

	lastRoute atomic.Pointer[route] // the result of the last discovery; never nil
	interval  atomic.Int64          // the sync interval that operators have set; 0 if unknown

	reportWrites reportWrites

	overridesLog overridesLog // what has been read from the overrides topic
	rpc          rpcState

	// reportsCache holds what ReadReports has read so far.
	reportsCache struct {
		topicID    [16]byte
		partitions []partitionReports
	}
}

// New returns a Control. It opens no connections and starts no goroutines.
func New(cfg Config) *Control {
	cfg.Clock = cmp.Or(cfg.Clock, new(Clock))
	c := &Control{cfg: cfg}
	c.lastRoute.Store(new(route))
	return c
}

// Identity is a client's cluster and user. State that was cached for one Identity is not valid for another.
type Identity struct {
	Cluster string // Kafka's cluster ID
	User    string // without "User:"
}

// Identity returns the identity of the application's client without sending a request. Unknown fields are
// empty.
func (c *Control) Identity() Identity {
	cluster, _ := c.brokers()
	return Identity{cmp.Or(cluster, c.lastRoute.Load().Cluster), c.User()}
}

// User returns the client's principal without "User:", or an empty string if it is unknown.
func (c *Control) User() string { return cmp.Or(c.cfg.User, c.user.get()) }

// Transport returns the transport that Discover last selected, or Auto if it has not selected one.
func (c *Control) Transport() Transport { return c.lastRoute.Load().transport() }

// Now returns the brokers' time, or the local time until a broker has reported its time.
func (c *Control) Now() time.Time { return c.cfg.Clock.Now() }

// Interval returns the sync interval that the cluster's operators have set. If they have set none, it returns
// DefaultInterval on the topics transport, and otherwise 0.
func (c *Control) Interval() time.Duration {
	d := time.Duration(c.interval.Load())
	switch c.Transport() {
	case Topics:
		return cmp.Or(d, DefaultInterval)
	case RPC:
		return 0
	}
	return d // if the topics were deleted, their last interval still applies
}
