package pushconfig

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// The brokers assign partitions in a group of the next generation (KIP-848), and they set
// the session timeout and the heartbeat interval.

// serverAssignor returns the brokers' name for what the client's first balancer does. It is
// empty if the client has a classic group. An old broker gives a classic group to every
// client, which no option tells.
func serverAssignor(v *view) string {
	balancers := get[[]kgo.GroupBalancer](v, kgo.Balancers)
	if len(balancers) == 0 || !get[bool](v, kgo.ServerSideBalancer) && !asksInContext(v) {
		return ""
	}
	switch balancerName(balancers[0]) {
	case "sticky", "cooperative-sticky":
		return "uniform"
	case "range":
		return "range"
	}
	return ""
}

// asksInContext looks for what asked for the next generation before kgo had an option. kgo
// 1.22 still takes it.
func asksInContext(v *view) bool {
	ctx, ok := v.opts(kgo.WithContext)[0].(context.Context)
	return ok && ctx.Value("opt_in_kafka_next_gen_balancer_beta") != nil
}

// balancerName returns the name of a balancer of kgo. One of the application may have any
// name, so it is not asked.
func balancerName(b kgo.GroupBalancer) string {
	if !kgox.IsBuiltin(b) {
		return ""
	}
	return b.ProtocolName()
}

func groupProtocol(v *view) any {
	if serverAssignor(v) != "" {
		return "consumer"
	}
	return "classic"
}

func defaultProtocol(v *view) bool { return serverAssignor(v) == "" }

func remoteAssignor(v *view) any { return nonEmpty(serverAssignor(v)) }

// classicOnly is for keys that a group of the next generation does not have.
func classicOnly(value func(*view) any) func(*view) any {
	return func(v *view) any {
		if serverAssignor(v) != "" {
			return nil
		}
		return value(v)
	}
}

// assignmentStrategy returns the Kafka classes that do the same as kgo's balancers. One
// balancer without a class leaves the key out: a part of the list would be a wrong value.
func assignmentStrategy(v *view) any {
	var classes []string
	for _, b := range get[[]kgo.GroupBalancer](v, kgo.Balancers) {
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
