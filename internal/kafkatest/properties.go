package kafkatest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
)

// The users that can authenticate, with SCRAM-SHA-256 and with PLAIN. Admin is a superuser.
const (
	Admin = "admin"
	Alice = "alice"
	Bob   = "bob"
)

var users = []string{Admin, Alice, Bob}

// Password returns the password of a user.
func Password(user string) string { return user + "-secret" }

// encodeProperties returns the content of a Java properties file, sorted by key.
func encodeProperties(props map[string]string) []byte {
	escape := strings.NewReplacer(`\`, `\\`, "\n", `\n`)
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(props)) {
		fmt.Fprintf(&b, "%s=%s\n", key, escape.Replace(props[key]))
	}
	return []byte(b.String())
}

// properties returns the configuration of a node.
func (c *Cluster) properties(n *node, extra map[string]string) map[string]string {
	var voters, jaas []string
	for _, other := range c.nodes {
		voters = append(voters, fmt.Sprintf("%d@%s", other.id, addr(other.ports.controller)))
	}
	for _, user := range users {
		jaas = append(jaas, fmt.Sprintf("user_%s=%q", user, Password(user)))
	}
	clients := fmt.Sprintf("PLAINTEXT://%s,SASL_PLAINTEXT://%s,SSL://%s", addr(n.ports.plain), addr(n.ports.sasl), addr(n.ports.ssl))
	replicas := fmt.Sprint(min(3, len(c.nodes)))
	props := map[string]string{
		"node.id":                        fmt.Sprint(n.id),
		"process.roles":                  "broker,controller",
		"controller.quorum.voters":       strings.Join(voters, ","),
		"controller.listener.names":      "CONTROLLER",
		"inter.broker.listener.name":     "PLAINTEXT",
		"listeners":                      clients + ",CONTROLLER://" + addr(n.ports.controller),
		"advertised.listeners":           clients,
		"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,SSL:SSL",
		"log.dirs":                       n.dataDir(),

		"authorizer.class.name":                                       "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		"super.users":                                                 "User:ANONYMOUS;User:" + Admin,
		"listener.name.ssl.ssl.keystore.type":                         "PEM",
		"listener.name.ssl.ssl.keystore.location":                     c.keystore(),
		"sasl.enabled.mechanisms":                                     "SCRAM-SHA-256,PLAIN",
		"listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required;",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config":         "org.apache.kafka.common.security.plain.PlainLoginModule required " + strings.Join(jaas, " ") + ";",

		// Quick to start and cheap to run, with short sessions.
		"auto.create.topics.enable":                "false",
		"default.replication.factor":               replicas,
		"offsets.topic.replication.factor":         replicas,
		"offsets.topic.num.partitions":             "3",
		"transaction.state.log.replication.factor": replicas,
		"transaction.state.log.min.isr":            fmt.Sprint(min(2, len(c.nodes))),
		"transaction.state.log.num.partitions":     "3",
		"group.initial.rebalance.delay.ms":         "0",
		"group.min.session.timeout.ms":             "1000",
		"broker.session.timeout.ms":                "6000", // a killed node's partitions get new leaders after this
		"broker.heartbeat.interval.ms":             "1000",
		"group.consumer.max.heartbeat.interval.ms": "60000", // above the shortest session
		"num.network.threads":                      "2",
		"num.io.threads":                           "4",
		"log.cleaner.dedupe.buffer.size":           "2097152", // allocated at startup
	}
	if c.zooKeeper != nil {
		c.replaceKRaft(props)
	}
	if c.controller != nil {
		c.separateRoles(n, props)
	}
	maps.Copy(props, extra)
	return props
}

const host = "127.0.0.1"

type ports struct{ plain, sasl, ssl, controller int }

// freePorts returns n distinct free ports. They are below the ephemeral range, because an outgoing connection
// could otherwise take a killed node's port before the node restarts.
func freePorts(n int) ([]int, error) {
	const lowest, highest = 10_000, 32_000
	var free []int
	for range 100 * n {
		port := lowest + rand.IntN(highest-lowest)
		l, err := net.Listen("tcp", addr(port))
		if err != nil {
			continue
		}
		defer l.Close() //nolint:gocritic // hold each port until all are found, so that they differ
		free = append(free, port)
		if len(free) == n {
			return free, nil
		}
	}
	return nil, fmt.Errorf("kafkatest: there are no %d free ports", n)
}

func addr(port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }
