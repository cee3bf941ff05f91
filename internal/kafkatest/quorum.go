package kafkatest

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// controllerID is the node ID of a separate controller. The IDs of brokers begin at 1.
const controllerID = 0

func (c *Cluster) configureController(port int, extra map[string]string) error {
	c.controller = &node{
		id:    controllerID,
		class: "kafka.Kafka",
		dir:   filepath.Join(c.dir, "controller"),
		ports: ports{controller: port},
	}
	return c.controller.writeConfig(c.properties(c.controller, extra))
}

// separateRoles edits a node's properties so that the node is either a broker or the only controller.
func (c *Cluster) separateRoles(n *node, props map[string]string) {
	controllerAddr := addr(c.controller.ports.controller)
	props["controller.quorum.voters"] = fmt.Sprintf("%d@%s", controllerID, controllerAddr)
	if n == c.controller {
		props["process.roles"] = "controller"
		props["listeners"] = "CONTROLLER://" + controllerAddr
		delete(props, "advertised.listeners")
		return
	}
	props["process.roles"] = "broker"
	props["listeners"], _, _ = strings.Cut(props["listeners"], ",CONTROLLER://")
}

// usesZooKeeper reports whether a version runs with ZooKeeper, whose server is among that version's jars.
func usesZooKeeper(version string) bool { return version < "3.9" }

func (c *Cluster) configureZooKeeper(port int) error {
	c.zooKeeper = &node{
		class: "org.apache.zookeeper.server.ZooKeeperServerMain",
		dir:   filepath.Join(c.dir, "zookeeper"),
		ports: ports{plain: port},
	}
	return c.zooKeeper.writeConfig(map[string]string{
		"dataDir":            c.zooKeeper.file("data"),
		"clientPortAddress":  host,
		"clientPort":         fmt.Sprint(port),
		"admin.enableServer": "false",
		"forceSync":          "no",
	})
}

// replaceKRaft edits a broker's properties so that the broker uses ZooKeeper.
func (c *Cluster) replaceKRaft(props map[string]string) {
	props["broker.id"] = props["node.id"]
	for _, key := range []string{"node.id", "process.roles", "controller.quorum.voters", "controller.listener.names"} {
		delete(props, key)
	}
	// There is no TLS listener, because old versions accept only an encrypted PEM key.
	props["advertised.listeners"], _, _ = strings.Cut(props["advertised.listeners"], ",SSL://")
	props["listeners"] = props["advertised.listeners"]
	props["authorizer.class.name"] = "kafka.security.authorizer.AclAuthorizer"
	props["zookeeper.connect"] = addr(c.zooKeeper.ports.plain)
	props["zookeeper.connection.timeout.ms"] = "120000" // ZooKeeper starts at the same time
}

// addCredentials adds the users' SCRAM credentials to a running cluster with ZooKeeper. With KRaft, format adds them.
func (c *Cluster) addCredentials(ctx context.Context) error {
	var credentials []kadm.UpsertSCRAM
	for _, user := range users {
		credentials = append(credentials, kadm.UpsertSCRAM{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: Password(user)})
	}
	return c.await(ctx, c.nodes[0], func(ctx context.Context, cl *kgo.Client) error {
		altered, err := kadm.NewClient(cl).AlterUserSCRAMs(ctx, nil, credentials)
		if err != nil {
			return err
		}
		return altered.Error()
	})
}
