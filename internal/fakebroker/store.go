package fakebroker

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/wire"
)

// store holds the cluster's dynamic client configurations.
type store struct {
	mu       sync.Mutex
	entities map[dynconfig.Entity]map[string]string
}

// SetClientConfigs changes the dynamic configurations of an entity without validating them. An entity with no
// configurations left is removed.
func (c *Cluster) SetClientConfigs(e dynconfig.Entity, ops ...wire.Op) {
	c.store.mu.Lock()
	defer c.store.mu.Unlock()
	c.store.applyOps(e, ops...)
}

// ClientConfigs returns the dynamic configurations of all entities.
func (c *Cluster) ClientConfigs() map[dynconfig.Entity]map[string]string {
	c.store.mu.Lock()
	defer c.store.mu.Unlock()
	out := maps.Clone(c.store.entities)
	for e := range out {
		out[e] = maps.Clone(out[e])
	}
	return out
}

// applyOps sets and removes an entity's configurations. The caller must hold s.mu.
func (s *store) applyOps(e dynconfig.Entity, ops ...wire.Op) {
	if s.entities == nil {
		s.entities = make(map[dynconfig.Entity]map[string]string)
	}
	values := s.entities[e]
	if values == nil {
		values = make(map[string]string)
		s.entities[e] = values
	}
	for _, op := range ops {
		if op.Remove {
			delete(values, op.Key)
		} else {
			values[op.Key] = op.Value
		}
	}
	if len(values) == 0 {
		delete(s.entities, e)
	}
}

// supportedConfigs is the key under which the broker lists the keys that clients support. It is never sent as
// an override.
const supportedConfigs = "supported.configs"

// These limits on registrations keep clients from filling the store.
const (
	maxSoftwareVersions    = 64  // software versions per entity
	maxSupportedKeys       = 64  // keys per software version
	maxRegisteredNameBytes = 128 // bytes in a key or software name
)

// register records the keys that a client supports, as a JSON object with one list per software version.
// Anything that exceeds the limits is dropped.
func (s *store) register(e dynconfig.Entity, software string, keys []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	keysBySoftware := make(map[string][]string)
	if old := s.entities[e][supportedConfigs]; old != "" {
		_ = json.Unmarshal([]byte(old), &keysBySoftware) // a test may have set anything
	}
	if _, known := keysBySoftware[software]; len(software) > maxRegisteredNameBytes || !known && len(keysBySoftware) >= maxSoftwareVersions {
		return
	}
	keys = slices.DeleteFunc(slices.Clone(keys), func(k string) bool { return k == "" || len(k) > maxRegisteredNameBytes })
	slices.Sort(keys)
	keys = slices.Compact(keys)
	keysBySoftware[software] = keys[:min(len(keys), maxSupportedKeys)]
	text, err := json.Marshal(keysBySoftware)
	if err == nil && len(text) < 1<<15 { // the maximum length of a Kafka string
		s.applyOps(e, wire.Op{Key: supportedConfigs, Value: string(text)})
	}
}

// describeEntry converts an entity's values to a response entry, sorted by key.
func describeEntry(e dynconfig.Entity, values map[string]string) wire.DescribeEntry {
	out := wire.DescribeEntry{Entity: wire.PartsOf(e)}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		out.Values = append(out.Values, wire.Value{Key: key, Value: values[key]})
	}
	return out
}

// describe returns the configurations of the matching entities, sorted by entity.
func (s *store) describe(match func(dynconfig.Entity) bool) []wire.DescribeEntry {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := []wire.DescribeEntry{}
	sorted := slices.SortedFunc(maps.Keys(s.entities), func(a, b dynconfig.Entity) int { return strings.Compare(a.String(), b.String()) })
	for _, e := range sorted {
		if match(e) {
			out = append(out, describeEntry(e, s.entities[e]))
		}
	}
	return out
}

// resolve returns the configurations that apply to a client. For each key, a value for the client ID takes
// precedence over a value for the user.
func (s *store) resolve(e dynconfig.Entity) wire.DescribeEntry {
	s.mu.Lock()
	defer s.mu.Unlock()
	values := make(map[string]string)
	maps.Copy(values, s.entities[dynconfig.User(e.User())])
	maps.Copy(values, s.entities[e])
	delete(values, supportedConfigs)
	return describeEntry(e, values)
}
