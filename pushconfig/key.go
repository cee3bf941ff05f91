package pushconfig

import (
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/sensitive"
)

// A row is one key of Kafka's clients.
type row struct {
	key   string
	typ   sensitive.Type
	kinds Kind // the clients that have the key in Kafka

	// value returns a bool, a string, a number or a time.Duration. It returns nil if
	// the client has no value or Kafka has no text for it, and an error if operators
	// should know why the key is left out. A row without value is there for its type.
	value func(*view) any
	// same reports whether the value is a default. Without it, the value is compared
	// with the reference client's.
	same func(*view) bool
}

// reportedBy returns the kinds of client that report the key by default.
func (r *row) reportedBy() Kind {
	switch r.key {
	case "bootstrap.servers": // it names hosts
		return 0
	case "client.id", "fetch.max.wait.ms", "fetch.min.bytes", "group.id", "max.poll.records", "share.acquire.mode":
		return r.kinds
	}
	return r.kinds &^ Share // KIP-1324 lists the keys of share consumers
}

func find(key string) row {
	i, ok := slices.BinarySearchFunc(table, key, func(r row, key string) int { return strings.Compare(r.key, key) })
	if !ok {
		return row{typ: sensitive.Unknown}
	}
	return table[i]
}

// Keys returns the configuration keys of Kafka's clients, sorted.
func Keys() []string {
	keys := make([]string, 0, len(table))
	for _, r := range table {
		keys = append(keys, r.key)
	}
	return keys
}

// TypeOf returns the ConfigDef.Type of a Kafka client key, including keys that are never reported.
// It returns [sensitive.Unknown] for any other key.
func TypeOf(key string) sensitive.Type {
	return find(key).typ
}

// KindsOf returns the kinds of Kafka client that support key, even if kgo has no equivalent. It
// returns 0 for an unknown key.
func KindsOf(key string) Kind {
	return find(key).kinds
}
