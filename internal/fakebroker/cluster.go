package fakebroker

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cluster is a running reference broker cluster.
type Cluster struct {
	cfg      config
	fake     *kfake.Cluster
	recorder recorder
	script   script
	store    store

	ctx  context.Context //nolint:containedctx // passed to every policy call
	stop func()

	mu      sync.Mutex
	nodes   []*node
	conns   map[*conn]struct{}
	closed  bool
	serving sync.WaitGroup // counts the kcfg RPCs and session timeout updates that are being handled

	sessionUpdates map[groupMember]int32 // the accepted session timeouts that kfake has yet to store
}

// node is one broker of the cluster.
type node struct {
	net.Listener
	cluster *Cluster
	id      int32
	support Support // guarded by Cluster.mu
}

// New starts a cluster.
func New(opts ...Option) (*Cluster, error) {
	cfg, err := newConfig(opts)
	if err != nil {
		return nil, err
	}
	c := &Cluster{cfg: cfg, conns: make(map[*conn]struct{}), sessionUpdates: make(map[groupMember]int32)}
	if err := c.Reconfigure(cfg.policyConfigs); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	c.ctx = ctx
	c.stop = sync.OnceFunc(func() {
		cancel()
		c.shutdown()
	})
	kopts := append(slices.Clip(cfg.kfakeOpts), kfake.NumBrokers(cfg.brokers), kfake.Ports(cfg.ports...), kfake.ListenFn(c.listen))
	c.fake, err = kfake.NewCluster(kopts...)
	if err != nil {
		c.stop()
		return nil, fmt.Errorf("fakebroker: %w", err)
	}
	if cfg.dynamicEnabled {
		c.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.JoinGroup, kmsg.Heartbeat}, When: c.storeSessionUpdates})
	}
	if cfg.topicsOnDemand {
		c.fake.ControlKey(kmsg.Metadata.Int16(), allowTopicCreation)
	}
	return c, nil
}

// allowTopicCreation is the kfake control function for TopicsOnDemand. It never allows creation in a request
// that names a kcfg topic, because clients request those topics to find out whether the cluster is set up.
func allowTopicCreation(r kmsg.Request) (kmsg.Response, error, bool) { //nolint:revive // kfake's signature
	req := r.(*kmsg.MetadataRequest)
	req.AllowAutoTopicCreation = !slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool {
		return t.Topic != nil && strings.Contains(*t.Topic, "_kcfg_")
	})
	return nil, nil, false
}

// Close stops the cluster, waits for the running RPCs of the proposals, and closes the policies. It is safe to
// call twice.
func (c *Cluster) Close() { c.stop() }

func (c *Cluster) shutdown() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.CloseConnections()
	c.serving.Wait() // first, because GroupInfo never returns once kfake is closed
	if c.fake != nil {
		c.fake.Close()
	}
	for _, p := range c.policies() {
		if p, ok := p.(io.Closer); ok {
			_ = p.Close()
		}
	}
}

// Addrs returns the addresses of the brokers.
func (c *Cluster) Addrs() []string { return c.fake.ListenAddrs() }

// Kfake returns the underlying kfake cluster. Its control functions do not see the kcfg RPCs.
func (c *Cluster) Kfake() *kfake.Cluster { return c.fake }

// CloseConnections closes the connections to the given brokers, or to all brokers if none is given.
func (c *Cluster) CloseConnections(nodes ...int32) {
	c.mu.Lock()
	open := slices.Collect(maps.Keys(c.conns))
	c.mu.Unlock()
	for _, cxn := range open {
		if len(nodes) == 0 || slices.Contains(nodes, cxn.node.id) {
			cxn.close()
		}
	}
}

// listen is the function for kfake.ListenFn. kfake calls it for each broker at startup and in AddNode.
func (c *Cluster) listen(network, address string) (net.Listener, error) {
	l, err := c.cfg.listen(network, address)
	if err != nil {
		return nil, err
	}
	if c.cfg.tls != nil { // terminate TLS first, so that conn sees plaintext
		l = tls.NewListener(l, c.cfg.tls)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	n := &node{Listener: l, cluster: c}
	for _, o := range c.nodes {
		n.id = max(n.id, o.id+1) // kfake assigns node IDs the same way
	}
	c.nodes = append(c.nodes, n)
	return n, nil
}

// Accept returns the next connection, wrapped in a conn that intercepts its requests.
func (n *node) Accept() (net.Conn, error) {
	inner, err := n.Listener.Accept()
	if err != nil {
		return nil, err
	}
	n.cluster.mu.Lock()
	defer n.cluster.mu.Unlock()
	if n.cluster.closed {
		_ = inner.Close()
		return nil, net.ErrClosed
	}
	cxn := newConn(n, inner)
	n.cluster.conns[cxn] = struct{}{}
	return cxn, nil
}

// startServing returns the broker's support. If the cluster is still open, it stays open until the caller
// calls serving.Done.
func (n *node) startServing() (support Support, open bool) {
	c := n.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.serving.Add(1)
	}
	return n.support, !c.closed
}

// Close removes the broker from the cluster and closes its listener.
func (n *node) Close() error {
	n.cluster.mu.Lock()
	n.cluster.nodes = slices.DeleteFunc(n.cluster.nodes, func(o *node) bool { return o == n })
	n.cluster.mu.Unlock()
	return n.Listener.Close()
}
