package clientfile

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// conflictChecker collects the combinations of values that rd_kafka_new rejects.
type conflictChecker struct {
	client    *Client
	effective map[string]string
	errs      []error
}

// librdkafkaConflicts returns an error for each conflict. A client of unknown kind is checked as both a
// producer and a consumer.
func (c *Client) librdkafkaConflicts() error {
	withKind := *c
	if withKind.Kind == 0 {
		withKind.Kind = pushconfig.Producer | pushconfig.Consumer
	}
	checker := &conflictChecker{client: c, effective: withKind.withDefaults()}
	checker.requireAtMost("reconnect.backoff.ms", "reconnect.backoff.max.ms")
	if withKind.Kind.Has(pushconfig.Producer) {
		checker.checkProducer()
	}
	if withKind.Kind.Has(pushconfig.Consumer) {
		checker.checkConsumer()
	}
	return errors.Join(checker.errs...)
}

func (c *conflictChecker) isSet(key string) bool {
	_, ok := c.client.Values[key]
	return ok
}

// number returns the value of a numeric key. It returns NaN for a placeholder, so that no limit is violated.
func (c *conflictChecker) number(key string) float64 {
	n, err := strconv.ParseFloat(c.effective[key], 64)
	if err != nil || c.client.Lines[key] > 0 && !c.isSet(key) {
		return math.NaN()
	}
	return n
}

// rejectIf records a conflict at the last line that sets a key named in the requirement.
func (c *conflictChecker) rejectIf(conflict bool, requirement string) {
	if !conflict {
		return
	}
	line := 0
	for word := range strings.FieldsSeq(requirement) {
		line = max(line, c.client.Lines[word])
	}
	c.errs = append(c.errs, fmt.Errorf("line %d: the client does not start: %s", line, requirement))
}

func (c *conflictChecker) requireAtMost(key, limit string) {
	c.rejectIf(c.number(key) > c.number(limit), key+" must not exceed "+limit)
}

func (c *conflictChecker) checkProducer() {
	idempotent := isTrue(c.effective["enable.idempotence"])
	if c.client.transactional() {
		c.rejectIf(!idempotent, "transactional.id requires enable.idempotence")
		c.rejectIf(c.isSet("socket.timeout.ms") && c.number("socket.timeout.ms") > c.number("transaction.timeout.ms")+100,
			"socket.timeout.ms must not exceed transaction.timeout.ms + 100")
		c.requireAtMost("delivery.timeout.ms", "transaction.timeout.ms")
	}
	timeout := c.number("delivery.timeout.ms")
	c.rejectIf(c.isSet("linger.ms") && timeout != 0 && timeout <= c.number("linger.ms"), "delivery.timeout.ms must exceed linger.ms")
	if !idempotent {
		c.rejectIf(isTrue(c.effective["enable.gapless.guarantee"]), "enable.gapless.guarantee requires enable.idempotence")
		return
	}
	const reason = " for an idempotent or transactional producer"
	c.rejectIf(rules.CanonicalValue("acks", c.effective["acks"]) != "all", "acks must be all"+reason)
	c.rejectIf(c.number("retries") < 1, "retries must be at least 1"+reason)
	c.rejectIf(c.number("max.in.flight.requests.per.connection") > 5, "max.in.flight.requests.per.connection must be at most 5"+reason)
	c.rejectIf(c.number("queue.buffering.backpressure.threshold") > 1, "queue.buffering.backpressure.threshold must be 1"+reason)
	c.rejectIf(strings.EqualFold(c.effective["queuing.strategy"], "lifo"), "queuing.strategy must be fifo"+reason)
}

func (c *conflictChecker) checkConsumer() {
	if strings.EqualFold(c.effective["group.protocol"], "consumer") {
		for _, key := range append([]string{"group.protocol.type"}, rules.ClassicGroupKeys...) {
			c.rejectIf(c.client.Lines[key] > 0, key+" is not supported with group.protocol=consumer")
		}
	} else {
		c.requireAtMost("session.timeout.ms", "max.poll.interval.ms")
		c.checkAssignors()
	}
	fetchBytes := c.number("fetch.max.bytes")
	if c.isSet("fetch.max.bytes") {
		c.requireAtMost("message.max.bytes", "fetch.max.bytes")
	} else {
		fetchBytes = max(min(fetchBytes, c.number("queued.max.messages.kbytes")*1024), c.number("message.max.bytes"))
	}
	c.rejectIf(c.isSet("receive.message.max.bytes") && c.number("receive.message.max.bytes") < fetchBytes+512,
		"receive.message.max.bytes must be at least fetch.max.bytes + 512")
}

func (c *conflictChecker) checkAssignors() {
	const key = "partition.assignment.strategy"
	names := strings.Fields(strings.ReplaceAll(c.effective[key], ",", " "))
	notEager := slices.ContainsFunc(names, func(name string) bool { return name != "range" && name != "roundrobin" })
	notCooperative := slices.ContainsFunc(names, func(name string) bool { return name != "cooperative-sticky" })
	c.rejectIf(notEager && notCooperative, key+" must be cooperative-sticky, or a list of range and roundrobin")
}
