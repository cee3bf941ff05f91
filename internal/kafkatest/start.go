package kafkatest

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
)

// Options say what Start starts.
type Options struct {
	// Version is that of Kafka, DefaultVersion if it is empty.
	Version string
	// Config adds to the server.properties of all nodes, and overrides what is there.
	Config map[string]string
}

// Start starts a cluster of three nodes, with the ids 1 to 3, and returns when it is ready.
// The context bounds the start and the download. An error has the end of the node's log.
func Start(ctx context.Context, opts Options) (*Cluster, error) {
	if opts.Version == "" {
		opts.Version = DefaultVersion
	}
	r, err := prepare(ctx, opts.Version)
	if err != nil {
		return nil, err
	}
	for range 3 { // another process may take a port before Kafka does
		var c *Cluster
		if c, err = startOnce(ctx, r, opts); !errors.Is(err, errPortTaken) {
			return c, err
		}
	}
	return nil, err
}

// Java returns the command java with the jars of the default version on its class path.
func Java(ctx context.Context, args ...string) (*exec.Cmd, error) {
	r, err := prepare(ctx, DefaultVersion)
	return exec.CommandContext(ctx, r.java, append([]string{"-cp", r.classpath}, args...)...), err
}

// prepare returns what runs a version, and fetches the jars if they are not there.
func prepare(ctx context.Context, version string) (jvm, error) {
	sums, err := checksums(version)
	if err != nil {
		return jvm{}, err
	}
	path, err := java()
	if err != nil {
		return jvm{}, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return jvm{}, fmt.Errorf("kafkatest: cache: %w", err)
	}
	dir, err := jars(ctx, filepath.Join(cache, "kcfg-kafkatest"), version, sums)
	return jvm{java: path, classpath: classpath(dir, sums)}, err
}

func startOnce(ctx context.Context, r jvm, opts Options) (_ *Cluster, err error) {
	dir, err := os.MkdirTemp("", "kcfg-kafkatest-")
	if err != nil {
		return nil, fmt.Errorf("kafkatest: %w", err)
	}
	k, err := newKeeper(dir)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	c := &Cluster{version: opts.Version, dir: dir, jvm: r, keeper: k}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Close())
		}
	}()
	if err := c.layOut(opts.Config); err != nil {
		return nil, err
	}
	id := rand.Text()[:22] // has the form of Kafka's: base64 of 16 bytes
	err = c.each(func(n *node) error {
		if err := n.format(ctx, r, k, id); err != nil {
			return err
		}
		return n.start(r, k)
	})
	if err != nil {
		return nil, err
	}
	return c, c.awaitReady(ctx)
}

// layOut chooses the ports and writes the files that the nodes start from.
func (c *Cluster) layOut(extra map[string]string) error {
	keystore, trusted, err := makeCertificate()
	if err != nil {
		return err
	}
	c.trusted = trusted
	if err := os.WriteFile(c.keystore(), keystore, 0o600); err != nil {
		return fmt.Errorf("kafkatest: %w", err)
	}
	const size, each = 3, 4
	free, err := freePorts(size * each)
	if err != nil {
		return err
	}
	for i := range size {
		p := free[i*each:]
		c.nodes = append(c.nodes, &node{
			id: i + 1, dir: filepath.Join(c.dir, strconv.Itoa(i+1)),
			ports: ports{plain: p[0], sasl: p[1], ssl: p[2], controller: p[3]},
		})
	}
	return c.each(func(n *node) error { return n.write(c.properties(n, extra)) })
}

func (c *Cluster) keystore() string { return filepath.Join(c.dir, "keystore.pem") }
