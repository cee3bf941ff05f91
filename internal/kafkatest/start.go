package kafkatest

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"
)

// Options configures Start.
type Options struct {
	// Version is the Kafka version. The default is DefaultVersion.
	Version string
	// Nodes is the number of brokers. The default is 3.
	Nodes int
	// SeparateController runs the controller in its own process, so that the cluster keeps working while most
	// brokers are down. It has no effect with ZooKeeper, which is always separate.
	SeparateController bool
	// Config adds to or overrides the server.properties of all nodes.
	Config map[string]string
	// JVMFlags are added to the java command of all nodes.
	JVMFlags []string
}

// Start starts a cluster, whose node IDs begin at 1, and waits until it is ready. The context limits
// only the download and the startup. If a node fails, the error includes the end of its log.
func Start(ctx context.Context, opts Options) (*Cluster, error) {
	opts.Version = cmp.Or(opts.Version, DefaultVersion)
	j, err := prepareJVM(ctx, opts.Version)
	if err != nil {
		return nil, err
	}
	j.flags = opts.JVMFlags
	for range 3 { // another process may take a port before Kafka does
		var c *Cluster
		if c, err = startOnce(ctx, j, opts); !errors.Is(err, errPortTaken) {
			return c, err
		}
	}
	return nil, err
}

// Java returns a java command with the jars of DefaultVersion on its class path.
func Java(ctx context.Context, args ...string) (*exec.Cmd, error) {
	j, err := prepareJVM(ctx, DefaultVersion)
	return exec.CommandContext(ctx, j.java, append([]string{"-cp", j.classpath}, args...)...), err
}

// prepareJVM returns the JVM for a Kafka version. It downloads the jars if they are not cached.
func prepareJVM(ctx context.Context, version string) (jvm, error) {
	sums, err := checksums(version)
	if err != nil {
		return jvm{}, err
	}
	path, err := findJava()
	if err != nil {
		return jvm{}, err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return jvm{}, fmt.Errorf("kafkatest: cache: %w", err)
	}
	dir, err := ensureJars(ctx, filepath.Join(cache, "kcfg-kafkatest"), version, sums)
	return jvm{java: path, classpath: classpath(dir, sums)}, err
}

func startOnce(ctx context.Context, j jvm, opts Options) (_ *Cluster, err error) {
	dir, err := os.MkdirTemp("", "kcfg-kafkatest-")
	if err != nil {
		return nil, fmt.Errorf("kafkatest: %w", err)
	}
	rp, err := newReaper(dir)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	c := &Cluster{version: opts.Version, dir: dir, jvm: j, reaper: rp}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.Close())
		}
	}()
	if err := c.configureNodes(opts); err != nil {
		return nil, err
	}
	id := rand.Text()[:22] // the length of a Kafka cluster ID, which is 16 bytes in base64
	err = concurrently(c.allNodes(), func(n *node) error {
		if c.zooKeeper == nil {
			if err := n.format(ctx, j, rp, id); err != nil {
				return err
			}
		}
		return n.start(j, rp)
	})
	if err != nil {
		return nil, err
	}
	if err := c.awaitReady(ctx); err != nil || c.zooKeeper == nil {
		return c, err
	}
	return c, c.addCredentials(ctx)
}

// configureNodes creates the nodes, chooses their ports and writes their configuration files.
func (c *Cluster) configureNodes(opts Options) error {
	nodeCount := cmp.Or(opts.Nodes, 3)
	if err := c.createCertificate(); err != nil {
		return fmt.Errorf("kafkatest: certificate: %w", err)
	}
	const portsPerNode = 4
	free, err := freePorts(nodeCount*portsPerNode + 1) // the last port is for ZooKeeper or the controller
	if err != nil {
		return err
	}
	for i := range nodeCount {
		p := free[i*portsPerNode:]
		c.nodes = append(c.nodes, &node{
			id:    i + 1,
			class: "kafka.Kafka",
			dir:   filepath.Join(c.dir, strconv.Itoa(i+1)),
			ports: ports{plain: p[0], sasl: p[1], ssl: p[2], controller: p[3]},
		})
	}
	switch {
	case usesZooKeeper(c.version):
		err = c.configureZooKeeper(free[len(free)-1])
	case opts.SeparateController:
		err = c.configureController(free[len(free)-1], opts.Config)
	}
	if err != nil {
		return err
	}
	return concurrently(c.nodes, func(n *node) error { return n.writeConfig(c.properties(n, opts.Config)) })
}

func (c *Cluster) keystore() string { return filepath.Join(c.dir, "keystore.pem") }

// createCertificate creates a self-signed certificate for host. It writes the certificate and its key to a PEM
// key store for Kafka, and makes TLSConfig trust the certificate.
func (c *Cluster) createCertificate() error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: "localhost"},
		NotBefore:   time.Now().Add(-time.Hour),
		NotAfter:    time.Now().Add(24 * time.Hour),
		DNSNames:    []string{"localhost"},
		IPAddresses: []net.IP{net.ParseIP(host)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, certErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	keyDER, keyErr := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(certErr, keyErr); err != nil {
		return err
	}
	cert := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	c.trusted = x509.NewCertPool()
	c.trusted.AppendCertsFromPEM(cert)
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	return os.WriteFile(c.keystore(), append(keyPEM, cert...), 0o600)
}
