package fakebroker

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Cluster is a running cluster.
type Cluster struct {
	cfg    config
	fake   *kfake.Cluster
	record record
	script script
	store  store

	ctx  context.Context //nolint:containedctx // of every call of a policy
	stop func()

	mu      sync.Mutex
	nodes   []*node
	conns   map[*conn]struct{}
	closed  bool
	serving sync.WaitGroup // requests of ours
}

// node is a broker.
type node struct {
	net.Listener
	c       *Cluster
	id      int32
	support Support // guarded by Cluster.mu
}

// New starts a cluster.
func New(opts ...Option) (*Cluster, error) {
	cfg, err := newConfig(opts)
	if err != nil {
		return nil, err
	}
	c := &Cluster{cfg: cfg, conns: make(map[*conn]struct{})}
	if err := c.Reconfigure(cfg.policyConfigs); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	c.ctx = ctx
	c.stop = sync.OnceFunc(func() {
		cancel()
		c.shut()
	})
	kopts := append(slices.Clip(cfg.kfake), kfake.NumBrokers(cfg.brokers), kfake.Ports(cfg.ports...), kfake.ListenFn(c.listen))
	if c.fake, err = kfake.NewCluster(kopts...); err != nil {
		c.stop()
		return nil, fmt.Errorf("fakebroker: %w", err)
	}
	if cfg.onDemand {
		c.fake.ControlKey(kmsg.Metadata.Int16(), allowTopicCreation)
	}
	return c, nil
}

// allowTopicCreation is the control function of TopicsOnDemand. Clients ask for the topics of kcfg
// to find out whether the cluster is set up, so those requests stay as they are.
func allowTopicCreation(r kmsg.Request) (kmsg.Response, error, bool) { //nolint:revive // kfake's signature
	req := r.(*kmsg.MetadataRequest)
	req.AllowAutoTopicCreation = !slices.ContainsFunc(req.Topics, func(t kmsg.MetadataRequestTopic) bool {
		return t.Topic != nil && strings.Contains(*t.Topic, "_kcfg_")
	})
	return nil, nil, false
}

// Close stops the cluster and closes the policies. It waits until their calls have
// returned, and is safe to call twice.
func (c *Cluster) Close() { c.stop() }

func (c *Cluster) shut() {
	if c.fake != nil {
		c.fake.Close()
	}
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.CloseConnections()
	c.serving.Wait()
	for _, p := range c.policies() {
		if p, ok := p.(io.Closer); ok {
			_ = p.Close()
		}
	}
}

// Addrs returns the addresses of the brokers.
func (c *Cluster) Addrs() []string { return c.fake.ListenAddrs() }

// Kfake returns the cluster behind the tap, for what only kfake can do. Its control
// functions do not see our RPCs.
func (c *Cluster) Kfake() *kfake.Cluster { return c.fake }

// CloseConnections closes the connections to the given brokers, to all if none is given.
func (c *Cluster) CloseConnections(nodes ...int32) {
	c.mu.Lock()
	var closing []*conn
	for t := range c.conns {
		if len(nodes) == 0 || slices.Contains(nodes, t.node.id) {
			closing = append(closing, t)
		}
	}
	c.mu.Unlock()
	for _, t := range closing {
		t.close()
	}
}

// listen is kfake's listen function. It is called for each broker at the start, and for
// those that AddNode adds.
func (c *Cluster) listen(network, address string) (net.Listener, error) {
	l, err := c.cfg.listen(network, address)
	if err != nil {
		return nil, err
	}
	if c.cfg.tls != nil { // TLS ends in front of the tap
		l = tls.NewListener(l, c.cfg.tls)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	n := &node{Listener: l, c: c}
	for _, o := range c.nodes {
		n.id = max(n.id, o.id+1) // as kfake counts
	}
	c.nodes = append(c.nodes, n)
	return n, nil
}

// Accept returns the next connection as a tap.
func (n *node) Accept() (net.Conn, error) {
	inner, err := n.Listener.Accept()
	if err != nil {
		return nil, err
	}
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	if n.c.closed {
		_ = inner.Close()
		return nil, net.ErrClosed
	}
	t := newConn(n, inner)
	n.c.conns[t] = struct{}{}
	n.c.record.count(stat{node: n.id, key: connected})
	return t, nil
}

// Close ends a broker that is removed.
func (n *node) Close() error {
	n.c.mu.Lock()
	n.c.nodes = slices.DeleteFunc(n.c.nodes, func(o *node) bool { return o == n })
	n.c.mu.Unlock()
	return n.Listener.Close()
}
