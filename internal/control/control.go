package control

import (
	"cmp"
	"sync/atomic"
	"time"
)

// Control holds what one client knows of its cluster between visits.
type Control struct {
	cfg  Config
	user user

	route    atomic.Pointer[route] // the last one that was found, never nil
	interval atomic.Int64          // that operators have set, 0 if it is not known

	written written // the reports

	log overridesLog // of the topic of the overrides
	rpc rpcState

	read struct { // what an operator's tool has read of the reports
		topic      [16]byte
		partitions []reports
	}
}

// New returns a Control. It does nothing until it is called.
func New(cfg Config) *Control {
	cfg.Clock = cmp.Or(cfg.Clock, new(Clock))
	c := &Control{cfg: cfg}
	c.route.Store(new(route))
	return c
}

// Identity is who a client is and where. What holds for one identity says nothing of another.
type Identity struct {
	Cluster string // Kafka's id
	User    string // without "User:"
}

// Identity returns that of the application's client as far as it is known, without a request.
func (c *Control) Identity() Identity {
	cluster, _ := c.brokers()
	return Identity{cmp.Or(cluster, c.route.Load().Cluster), c.User()}
}

// User returns the client's principal without "User:", as far as it is known.
func (c *Control) User() string { return cmp.Or(c.cfg.User, c.user.get()) }

// Transport returns how the client talks with its cluster, Auto if it does not know.
func (c *Control) Transport() Transport { return c.route.Load().transport() }

// Now returns the time of the cluster, and ours as long as no broker has told it.
func (c *Control) Now() time.Time { return c.cfg.Clock.Now() }

// Interval returns how often the cluster's operators want a visit, 0 if they do not say.
func (c *Control) Interval() time.Duration {
	d := time.Duration(c.interval.Load())
	switch c.Transport() {
	case Topics:
		return cmp.Or(d, DefaultInterval)
	case RPC:
		return 0
	}
	return d // of topics that were deleted
}
