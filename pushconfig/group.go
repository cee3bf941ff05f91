package pushconfig

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// This file reads the keys that depend on the group protocol. With the consumer protocol (KIP-848), the
// brokers assign partitions and set the session timeout and heartbeat interval. With the classic protocol,
// the clients do.

// serverAssignor returns the name of the broker-side assignor that corresponds to the client's first
// balancer, or an empty string if the client is configured for the classic protocol. On an old broker,
// every client falls back to the classic protocol; see Source.Classic.
func serverAssignor(v *optionView) string {
	balancers := optValue[[]kgo.GroupBalancer](v, kgo.Balancers)
	if len(balancers) == 0 || !optValue[bool](v, kgo.ServerSideBalancer) && !contextEnablesKIP848(v) {
		return ""
	}
	assignors := map[string]string{"sticky": "uniform", "cooperative-sticky": "uniform", "range": "range"}
	return assignors[balancerName(balancers[0])]
}

// contextEnablesKIP848 reports whether the client's context contains the value that enabled KIP-848 before
// kgo had the ServerSideBalancer option. kgo 1.22 still honors that value.
func contextEnablesKIP848(v *optionView) bool {
	ctx, ok := v.optValues(kgo.WithContext)[0].(context.Context)
	return ok && ctx.Value("opt_in_kafka_next_gen_balancer_beta") != nil
}

// balancerName returns the protocol name of a built-in balancer. It returns an empty string for a custom
// balancer, whose name could be anything.
func balancerName(b kgo.GroupBalancer) string {
	if !kgox.IsBuiltin(b) {
		return ""
	}
	return b.ProtocolName()
}

func groupProtocol(v *optionView) any {
	if serverAssignor(v) != "" {
		return "consumer"
	}
	return "classic"
}

func isDefaultProtocol(v *optionView) bool { return serverAssignor(v) == "" }

func remoteAssignor(v *optionView) any { return nonEmpty(serverAssignor(v)) }

// classicOnly wraps a value function so that its key is omitted if the client uses the KIP-848 protocol.
func classicOnly(value func(*optionView) any) func(*optionView) any {
	return func(v *optionView) any {
		if serverAssignor(v) != "" {
			return nil
		}
		return value(v)
	}
}

// assignmentStrategy returns the Kafka assignor classes that correspond to the client's balancers. If any
// balancer has no such class, the key is omitted, because a partial list would be wrong.
func assignmentStrategy(v *optionView) any {
	var classes []string
	for _, b := range optValue[[]kgo.GroupBalancer](v, kgo.Balancers) {
		class, ok := map[string]string{
			"range":              "RangeAssignor",
			"roundrobin":         "RoundRobinAssignor",
			"sticky":             "StickyAssignor",
			"cooperative-sticky": "CooperativeStickyAssignor",
		}[balancerName(b)]
		if !ok {
			return errors.New("one of the client's group balancers has no name in Kafka")
		}
		classes = append(classes, "org.apache.kafka.clients.consumer."+class)
	}
	return nonEmpty(strings.Join(classes, ","))
}
