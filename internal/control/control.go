package control

import (
	"cmp"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"
)

// Control holds the state that one client keeps about its cluster between Sessions.
type Control struct {
	cfg  Config
	user observedUser

	lastRoute atomic.Pointer[route] // the result of the last discovery; never nil
	interval  atomic.Int64          // the sync interval that operators have set; 0 if unknown

	brokerRotation atomic.Uint32 // selects the first broker of each discovery
	throttledUntil atomic.Int64  // when the next RPC may be sent, in Unix nanoseconds

	overridesLog overridesLog // what has been read from the overrides topic

	// Only a client's sync uses these fields.
	reportWrites reportWrites
	rpc          rpcState
}

// New returns a Control. It opens no connections and starts no goroutines.
func New(cfg Config) *Control {
	cfg.Clock = cmp.Or(cfg.Clock, new(Clock))
	c := &Control{cfg: cfg}
	c.lastRoute.Store(new(route))
	c.rpc.lacksDescribe = make(map[string]time.Time)
	c.brokerRotation.Store(rand.Uint32()) // clients that start together query different brokers
	return c
}

// Identity is a client's cluster and user. State that was cached for one Identity is not valid for another.
type Identity struct {
	Cluster string // Kafka's cluster ID
	User    string // without "User:"
}

// KeepsOverridesOf reports whether the result of a poll as previous stays valid for this identity, however long its next
// successful poll takes. It does for a new user, because a secret can rotate before the brokers know the new
// user or grant its ACLs, and the application's open connections stay authenticated as the previous user.
func (id Identity) KeepsOverridesOf(previous Identity) bool {
	return id == previous || id.Cluster == previous.Cluster && id.User != ""
}

// IsRedpanda reports whether a cluster ID is one that Redpanda generates.
func IsRedpanda(cluster string) bool { return strings.HasPrefix(cluster, "redpanda.") }

// Identity returns the identity of the application's client without sending a request. Unknown fields are
// empty.
func (c *Control) Identity() Identity {
	cluster, _ := c.brokers()
	return Identity{cmp.Or(cluster, c.lastRoute.Load().Cluster), c.User()}
}

// User returns the client's principal without "User:", or an empty string if it is unknown.
func (c *Control) User() string { return cmp.Or(c.cfg.User, c.user.get()) }

// ObservedUser is like User, but ignores the principal that the application has configured.
func (c *Control) ObservedUser() string { return c.user.get() }

// Transport returns the transport that Discover last selected, or Auto if it has not selected one.
func (c *Control) Transport() Transport { return c.lastRoute.Load().transport() }

// Now returns the brokers' time, or the local time until a broker has reported its time.
func (c *Control) Now() time.Time { return c.cfg.Clock.Now() }

// Interval returns the sync interval that was last read from the cluster, or DefaultInterval if none was read.
// It still applies after the topics are deleted. The RPC transport has no such interval.
func (c *Control) Interval() time.Duration {
	return cmp.Or(time.Duration(c.interval.Load()), DefaultInterval)
}
