package kafkatest

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
)

// Cluster is a running Kafka cluster. Its methods are safe for concurrent use, except that Kill and Restart
// must not be called concurrently for the same node.
type Cluster struct {
	version    string
	dir        string
	trusted    *x509.CertPool
	nodes      []*node
	zooKeeper  *node // nil for KRaft
	controller *node // nil without Options.SeparateController
	jvm        jvm
	reaper     *reaper
	closeOnce  sync.Once
}

// allNodes returns the brokers, and ZooKeeper or the separate controller.
func (c *Cluster) allNodes() []*node {
	if other := cmp.Or(c.zooKeeper, c.controller); other != nil {
		return append([]*node{other}, c.nodes...)
	}
	return c.nodes
}

// concurrently calls f for all nodes at once and joins the errors.
func concurrently(nodes []*node, f func(*node) error) error {
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { errs[i] = f(n) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// Close kills all nodes and removes their files.
func (c *Cluster) Close() (err error) {
	c.closeOnce.Do(func() {
		c.reaper.close()
		for _, n := range c.allNodes() {
			if n.process.Load() != nil { // Start may have failed before this node
				<-n.exited()
			}
		}
		err = os.RemoveAll(c.dir) // nodes may have written files while the reaper removed the directory
	})
	return err
}

// Version returns the cluster's Kafka version.
func (c *Cluster) Version() string { return c.version }

// Addrs returns the addresses for clients without authentication, by node.
func (c *Cluster) Addrs() []string { return c.addrs(func(p ports) int { return p.plain }) }

// SASLAddrs returns the addresses for SASL without TLS, by node.
func (c *Cluster) SASLAddrs() []string { return c.addrs(func(p ports) int { return p.sasl }) }

// SSLAddrs returns the addresses for TLS without authentication, by node.
func (c *Cluster) SSLAddrs() []string { return c.addrs(func(p ports) int { return p.ssl }) }

func (c *Cluster) addrs(port func(ports) int) []string {
	var addrs []string
	for _, n := range c.nodes {
		addrs = append(addrs, addr(port(n.ports)))
	}
	return addrs
}

// TLSConfig returns a client configuration that trusts the nodes' certificate.
func (c *Cluster) TLSConfig() *tls.Config {
	return &tls.Config{RootCAs: c.trusted, MinVersion: tls.VersionTLS12}
}

// DataDir returns the directory with a node's logs and metadata. Change it only while the node is not running.
func (c *Cluster) DataDir(id int) string { return c.nodes[id-1].dataDir() }

// Kill sends SIGKILL to a node and waits for it to exit. The other nodes notice six seconds later,
// or 18 seconds later with ZooKeeper.
func (c *Cluster) Kill(id int) error { return c.end(id, os.Kill) }

// Stop shuts a node down in a controlled way, and waits for it to exit.
func (c *Cluster) Stop(id int) error { return c.end(id, syscall.SIGTERM) }

func (c *Cluster) end(id int, s os.Signal) error {
	n := c.nodes[id-1]
	if !n.running() {
		return fmt.Errorf("kafkatest: node %d is not running", id)
	}
	if err := c.signal(id, s); err != nil {
		return err
	}
	<-n.exited()
	return nil
}

// Pause freezes a running node until Resume. Its connections stay open, so it falls behind without failing.
func (c *Cluster) Pause(id int) error { return c.signal(id, pauseSignal) }

// Resume continues a paused node.
func (c *Cluster) Resume(id int) error { return c.signal(id, resumeSignal) }

func (c *Cluster) signal(id int, s os.Signal) error {
	return c.nodes[id-1].process.Load().cmd.Process.Signal(s)
}

// Reconfigure adds to or overrides the server.properties of a node. The change takes effect at the next Restart.
func (c *Cluster) Reconfigure(id int, config map[string]string) error {
	path := c.nodes[id-1].file("server.properties")
	current, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("kafkatest: node %d: %w", id, err)
	}
	return os.WriteFile(path, append(current, encodeProperties(config)...), 0o600) // the last value of a key wins
}

// Restart starts a killed or stopped node again with the same data and ports, and waits until it has rejoined the
// cluster. Its follower replicas may not have caught up yet.
func (c *Cluster) Restart(ctx context.Context, id int) error {
	n := c.nodes[id-1]
	if n.running() {
		return fmt.Errorf("kafkatest: node %d is running", id)
	}
	if err := n.start(c.jvm, c.reaper); err != nil {
		return err
	}
	return c.awaitNode(ctx, n)
}

// Request is an entry in a node's request log.
type Request struct {
	Name string // as in the log, such as API_VERSIONS

	// Body and Response are the contents as Kafka prints them, without records.
	Body, Response json.RawMessage
}

// Requests returns the logged requests with the given client ID, ordered by node and then by the time of the
// response. Kafka logs a request only after it has sent the response.
func (c *Cluster) Requests(clientID string) (requests []Request, err error) {
	quotedID, _ := json.Marshal(clientID) // never fails for a string
	field := `"clientId":` + string(quotedID)
	for _, n := range c.nodes {
		log, err := os.ReadFile(n.file("requests.log"))
		if err != nil {
			return nil, fmt.Errorf("kafkatest: node %d: %w", n.id, err)
		}
		for line := range strings.Lines(string(log)) {
			if !strings.Contains(line, field) || !strings.HasSuffix(line, "\n") { // the last line may be incomplete
				continue
			}
			var r struct {
				RequestHeader     struct{ RequestAPIKeyName string }
				Request, Response json.RawMessage
			}
			if err := json.Unmarshal([]byte(strings.TrimPrefix(strings.TrimSpace(line), "Completed request:")), &r); err != nil {
				return nil, fmt.Errorf("kafkatest: requests.log of node %d: %w", n.id, err)
			}
			requests = append(requests, Request{r.RequestHeader.RequestAPIKeyName, r.Request, r.Response})
		}
	}
	return requests, nil
}
