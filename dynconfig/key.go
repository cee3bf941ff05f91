package dynconfig

import (
	"fmt"
	"math"
	"slices"
	"strconv"
)

// The keys that can be overridden. The first three are those of KIP-649.
const (
	Acks              = "acks"
	SessionTimeout    = "session.timeout.ms"
	HeartbeatInterval = "heartbeat.interval.ms"
	FetchMinBytes     = "fetch.min.bytes"
	FetchMaxWait      = "fetch.max.wait.ms"
)

// Keys returns every key that can be overridden, sorted.
func Keys() []string {
	return []string{Acks, FetchMaxWait, FetchMinBytes, HeartbeatInterval, SessionTimeout}
}

// Known reports whether a key can be overridden.
func Known(key string) bool { return slices.Contains(Keys(), key) }

// RequiredKeys returns the keys that a report must contain for an operator to evaluate an
// override of key, including key itself. It returns nil if key cannot be overridden.
func RequiredKeys(key string) []string {
	switch key {
	case Acks:
		// Limits.Transactional makes transactional.id unnecessary.
		return []string{key, "enable.idempotence"}
	case SessionTimeout:
		// The assignment strategy determines how disruptive the rebalance is.
		return []string{key, HeartbeatInterval, "group.protocol", "partition.assignment.strategy"}
	case HeartbeatInterval:
		return []string{key, SessionTimeout, "group.protocol"}
	case FetchMinBytes, FetchMaxWait:
		return []string{key}
	}
	return nil
}

// ofGroup reports whether all members of a group should have the same value.
func ofGroup(key string) bool { return key == SessionTimeout || key == HeartbeatInterval }

// Parse returns a value as requests carry it: times in milliseconds, and -1 for
// acks=all. The error says which values the key takes.
func Parse(key, value string) (int32, error) {
	if !Known(key) {
		return 0, fmt.Errorf("%s cannot be overridden: the keys are %q", strconv.QuoteToASCII(key), Keys())
	}
	if key == Acks {
		switch value {
		case "all", "-1":
			return -1, nil
		case "0", "1":
			return int32(value[0] - '0'), nil
		}
		return 0, fmt.Errorf("%s=%s: it must be all, 1 or 0", key, shown(value))
	}
	least := int64(1)
	if key == FetchMinBytes || key == FetchMaxWait {
		least = 0
	}
	n, err := strconv.ParseInt(value, 10, 32)
	if err != nil || n < least {
		return 0, fmt.Errorf("%s=%s: it must be a number from %d to %d", key, shown(value), least, math.MaxInt32)
	}
	return int32(n), nil
}

// Text is the inverse of Parse.
func Text(key string, n int32) string {
	if key == Acks && n == -1 {
		return "all"
	}
	return strconv.Itoa(int(n))
}

// shown makes a value that anybody may have set fit for a message.
func shown(value string) string {
	const limit = 64
	if len(value) > limit {
		return strconv.QuoteToASCII(value[:limit]) + "..."
	}
	if quoted := strconv.QuoteToASCII(value); quoted != `"`+value+`"` || value == "" {
		return quoted
	}
	return value
}
