package clientfile

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// resolveConflicts handles conflicting keys the way the library does. It returns an error if the client would
// not start, and disables idempotence where Java would do so.
func (c *Client) resolveConflicts() error {
	if c.usesLibrary(librdkafka) {
		return c.librdkafkaConflicts()
	}
	const idempotence, twoPhaseCommit = "enable.idempotence", "transaction.two.phase.commit.enable"
	effective := c.withDefaults()
	conflict := func(key, with string) error {
		return fmt.Errorf("line %d: the client does not start with this %s and %s", c.Lines[key], key, with)
	}
	for _, key := range rules.ClassicGroupKeys {
		value, isKnown := c.Values[key]
		javaIgnoresIt := c.usesLibrary(java) && (isKnown && value == "" || c.isOlderThan(4, 0))
		if c.Lines[key] > 0 && !javaIgnoresIt && strings.EqualFold(effective["group.protocol"], "consumer") {
			return conflict(key, "group.protocol=consumer")
		}
	}
	if c.usesLibrary(java) && !c.isOlderThan(3, 9) && c.Values["group.remote.assignor"] != "" && strings.EqualFold(effective["group.protocol"], "classic") &&
		(c.Values["group.protocol"] != "" || c.Lines["group.protocol"] == 0) { // not a placeholder
		return conflict("group.remote.assignor", "group.protocol=classic")
	}
	if c.usesLibrary(java) && c.Lines["transaction.timeout.ms"] > 0 && isTrue(c.Values[twoPhaseCommit]) {
		return conflict("transaction.timeout.ms", twoPhaseCommit+"=true")
	}
	conflictingKey := "" // a key whose value rules out idempotence
	if n, err := strconv.Atoi(c.Values["retries"]); err == nil && n == 0 {
		conflictingKey = "retries"
	}
	if n, err := strconv.Atoi(c.Values["acks"]); err == nil && n >= 0 {
		conflictingKey = "acks"
	}
	idempotent := isTrue(effective[idempotence])
	inFlight, _ := strconv.Atoi(c.Values[maxInFlight])
	switch idempotenceIsSet := c.Lines[idempotence] > 0; {
	case c.Lines["transactional.id"] > 0 && (conflictingKey != "" || idempotenceIsSet && !idempotent):
		return conflict(cmp.Or(conflictingKey, idempotence), "a transactional.id")
	case conflictingKey != "" && idempotent && idempotenceIsSet:
		return conflict(conflictingKey, idempotence+"=true")
	// Java 4 rejects more than 5 requests in flight before it gets to disabling idempotence.
	case conflictingKey != "" && idempotent && inFlight <= 5:
		c.Values[idempotence] = "false"
		c.Lines[idempotence] = c.Lines[conflictingKey]
		c.derivedKey = idempotence
	}
	return nil
}

// checkJavaLimits adds a mistake for each combination of numbers that Java rejects. An error would prevent the rules
// about these numbers from suggesting their fixes.
func (f *File) checkJavaLimits(c *Client) {
	checker := &conflictChecker{client: c, effective: c.withDefaults()}
	number := checker.number
	if line := c.Lines["delivery.timeout.ms"]; line > 0 && number("delivery.timeout.ms") < min(number("linger.ms")+number("request.timeout.ms"), math.MaxInt32) {
		f.addMistake(line, "Java does not start with a delivery.timeout.ms below linger.ms + request.timeout.ms")
	}
	hasGroup := c.inGroup || c.Lines["group.id"] > 0
	if line := max(c.Lines["heartbeat.interval.ms"], c.Lines["session.timeout.ms"]); hasGroup && number("heartbeat.interval.ms") >= number("session.timeout.ms") {
		f.addMistake(line, "Java does not start unless heartbeat.interval.ms is below session.timeout.ms")
	}
	if line := c.Lines["default.api.timeout.ms"]; c.Kind == pushconfig.Admin && number("default.api.timeout.ms") < number("request.timeout.ms") {
		f.addMistake(line, "Java does not start with a default.api.timeout.ms below request.timeout.ms")
	}
	// Before Kafka 4, Java disables idempotence instead, unless the file asks for it.
	insists := !c.isOlderThan(4, 0) || c.Lines["enable.idempotence"]+c.Lines["transactional.id"] > 0
	if insists && isTrue(checker.effective["enable.idempotence"]) && number(maxInFlight) > 5 {
		f.addMistake(c.Lines[maxInFlight], "Java does not start with idempotence and a %s above 5", maxInFlight)
	}
}

// conflictChecker reads the effective values of a client, and collects the combinations that rd_kafka_new rejects.
type conflictChecker struct {
	client    *Client
	effective map[string]string
	errs      []error
}

// librdkafkaConflicts returns an error for each conflict. A client of unknown kind is checked as both a
// producer and a consumer.
// Conflicts among the SASL and TLS settings are not checked.
func (c *Client) librdkafkaConflicts() error {
	withKind := *c
	withKind.Kind = cmp.Or(c.Kind, pushconfig.Producer|pushconfig.Consumer)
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
