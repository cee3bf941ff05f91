package brokerconfig

import (
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/internal/control"
)

// requiredConfigs has the configs without which an overrides topic loses its records, or the brokers' clock.
var requiredConfigs = map[string]string{cleanupPolicy: "compact", "message.timestamp.type": "LogAppendTime"}

// isRequired reports whether the entity is the overrides topic of any prefix, and the key is one of requiredConfigs.
func isRequired(entity Entity, key string) bool {
	return requiredConfigs[key] != "" && entity[0].Type == "topic" && strings.HasSuffix(entity.Resource().Name, control.DefaultNames("").Overrides)
}

// CheckOverridesTopic refuses a change that takes a required config from an overrides topic. A delete does that even if
// the brokers' default is the same, because that default can change.
func CheckOverridesTopic(entity Entity, c KeyChange) error {
	want := requiredConfigs[c.Key]
	if !isRequired(entity, c.Key) || c.Value != nil && slices.Equal(canonical(*c.Value), canonical(want)) {
		return nil
	}
	return c.Errorf("%s holds kcfg's overrides, and needs %s=%s, or clients can lose them; leave that key as it is", entity.Text(), c.Key, want)
}
