package rules

import (
	"math"
	"regexp"
	"slices"
	"strings"
)

var (
	// connectorClientID matches the client IDs that Kafka Connect generates for the clients of a connector.
	connectorClientID = regexp.MustCompile(`^connector-(?:dlq-)?(producer|consumer|admin)(?:client)?-.`)
	// workerClientID matches the IDs of the clients that use a worker's internal topics.
	workerClientID = regexp.MustCompile(`-(statuses|configs|offsets)$`)
)

// connectPrefix returns the prefix of the client's keys in a connector's configuration, or "" if
// the client does not belong to a connector.
//
// A worker's policy can forbid a key with this prefix, such as producer.override.acks. Reports do not show that policy.
// The user must then set producer.acks on the worker instead.
func (c *Client) connectPrefix() string {
	match := connectorClientID.FindStringSubmatch(c.stringValue("client.id"))
	if match == nil || c.stringValue("software") != "java" {
		return ""
	}
	return match[1] + ".override."
}

// hardCodedKeys returns the keys that users cannot configure, if the client is an internal producer
// of a Connect worker. An application can have a similar ID, so the values must match too.
//
// On older workers, these producers have default IDs such as producer-2. They are not recognized, so they need an exception.
func (c *Client) hardCodedKeys() []string {
	if c.stringValue("software") != "java" || c.stringValue("acks") != "all" || c.value(idempotence) != false || c.numberValue(maxInFlight, 0) != 1 {
		return nil
	}
	if serializer := c.stringValue("value.serializer"); serializer != "" && !strings.HasSuffix(serializer, ".ByteArraySerializer") {
		return nil
	}
	match := workerClientID.FindStringSubmatch(c.stringValue("client.id"))
	switch {
	case match == nil:
		return nil
	case match[1] == "statuses" && c.numberValue("retries", 0) == 0:
		return []string{"acks", idempotence, maxInFlight, "retries"}
	case match[1] != "statuses" && c.numberValue(deliveryTimeout, math.MaxInt32) == math.MaxInt32:
		return []string{"acks", idempotence, maxInFlight, deliveryTimeout}
	}
	return nil
}

// requiresOnly reports whether Require depends on the given keys and on nothing else.
func (r *Rule) requiresOnly(keys []string) bool {
	return len(r.Keys) > 0 && !slices.ContainsFunc(r.Keys, func(key string) bool { return !slices.Contains(keys, key) })
}
