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

// conflicts collects the combinations of values that rd_kafka_new rejects.
type conflicts struct {
	client    *Client
	effective map[string]string
	errs      []error
}

func (c *Client) librdkafkaConflicts() error {
	typed := *c
	if typed.Kind == 0 {
		typed.Kind = pushconfig.Producer | pushconfig.Consumer
	}
	f := &conflicts{client: c, effective: typed.withDefaults()}
	f.atMost("reconnect.backoff.ms", "reconnect.backoff.max.ms")
	if typed.Kind.Has(pushconfig.Producer) {
		f.checkProducer()
	}
	if typed.Kind.Has(pushconfig.Consumer) {
		f.checkConsumer()
	}
	return errors.Join(f.errs...)
}

func (f *conflicts) isSet(key string) bool {
	_, ok := f.client.Values[key]
	return ok
}

// number returns NaN for a placeholder, so that every comparison with it is false.
func (f *conflicts) number(key string) float64 {
	n, err := strconv.ParseFloat(f.effective[key], 64)
	if err != nil || f.client.Lines[key] > 0 && !f.isSet(key) {
		return math.NaN()
	}
	return n
}

// rejectIf records a conflict at the last line that sets a key named in the requirement.
func (f *conflicts) rejectIf(conflict bool, requirement string) {
	if !conflict {
		return
	}
	line := 0
	for word := range strings.FieldsSeq(requirement) {
		line = max(line, f.client.Lines[word])
	}
	f.errs = append(f.errs, fmt.Errorf("line %d: the client does not start: %s", line, requirement))
}

func (f *conflicts) atMost(key, limit string) {
	f.rejectIf(f.number(key) > f.number(limit), key+" must not exceed "+limit)
}

func (f *conflicts) checkProducer() {
	idempotent := isTrue(f.effective["enable.idempotence"])
	if f.client.transactional() {
		f.rejectIf(!idempotent, "transactional.id requires enable.idempotence")
		f.rejectIf(f.isSet("socket.timeout.ms") && f.number("socket.timeout.ms") > f.number("transaction.timeout.ms")+100,
			"socket.timeout.ms must not exceed transaction.timeout.ms + 100")
		f.atMost("delivery.timeout.ms", "transaction.timeout.ms")
	}
	timeout := f.number("delivery.timeout.ms")
	f.rejectIf(f.isSet("linger.ms") && timeout != 0 && timeout <= f.number("linger.ms"), "delivery.timeout.ms must exceed linger.ms")
	if !idempotent {
		f.rejectIf(isTrue(f.effective["enable.gapless.guarantee"]), "enable.gapless.guarantee requires enable.idempotence")
		return
	}
	const reason = " for an idempotent or transactional producer"
	f.rejectIf(rules.CanonicalValue("acks", f.effective["acks"]) != "all", "acks must be all"+reason)
	f.rejectIf(f.number("retries") < 1, "retries must be at least 1"+reason)
	f.rejectIf(f.number("max.in.flight.requests.per.connection") > 5, "max.in.flight.requests.per.connection must be at most 5"+reason)
	f.rejectIf(f.number("queue.buffering.backpressure.threshold") > 1, "queue.buffering.backpressure.threshold must be 1"+reason)
	f.rejectIf(strings.EqualFold(f.effective["queuing.strategy"], "lifo"), "queuing.strategy must be fifo"+reason)
}

func (f *conflicts) checkConsumer() {
	if strings.EqualFold(f.effective["group.protocol"], "consumer") {
		for _, key := range append([]string{"group.protocol.type"}, classicKeys...) {
			f.rejectIf(f.client.Lines[key] > 0, key+" is not supported with group.protocol=consumer")
		}
	} else {
		f.atMost("session.timeout.ms", "max.poll.interval.ms")
		f.checkAssignors()
	}
	fetchBytes := f.number("fetch.max.bytes")
	if f.isSet("fetch.max.bytes") {
		f.atMost("message.max.bytes", "fetch.max.bytes")
	} else {
		fetchBytes = max(min(fetchBytes, f.number("queued.max.messages.kbytes")*1024), f.number("message.max.bytes"))
	}
	f.rejectIf(f.isSet("receive.message.max.bytes") && f.number("receive.message.max.bytes") < fetchBytes+512,
		"receive.message.max.bytes must be at least fetch.max.bytes + 512")
}

func (f *conflicts) checkAssignors() {
	const key = "partition.assignment.strategy"
	names := strings.Fields(strings.ReplaceAll(f.effective[key], ",", " "))
	notEager := slices.ContainsFunc(names, func(name string) bool { return name != "range" && name != "roundrobin" })
	notCooperative := slices.ContainsFunc(names, func(name string) bool { return name != "cooperative-sticky" })
	f.rejectIf(notEager && notCooperative, key+" must be cooperative-sticky, or a list of range and roundrobin")
}
