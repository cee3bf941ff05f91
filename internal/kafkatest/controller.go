package kafkatest

import (
	"fmt"
	"path/filepath"
	"strings"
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
