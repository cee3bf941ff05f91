package cli

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/sensitive"
)

const redacted = "[redacted]"

// redact replaces the sensitive values in the changes of a resource.
func (s session) redact(ctx context.Context, entity configEntity, changes []plannedChange, described []configEntry) error {
	resource := entity.resource()
	if resource.Type == kmsg.ConfigResourceTypeBrokerLogger { // the values are log levels
		return nil
	}
	isBroker := resource.Type == kmsg.ConfigResourceTypeBroker
	known := described
	if isBroker && resource.Name == "" { // the default entity lists only the keys that are set
		all, err := s.describeResources(ctx, configEntity{{Type: entity[0].Type, anyName: true}}, true)
		if err != nil && len(all) == 0 {
			return err
		}
		known = all
	}
	for i := range changes {
		c := &changes[i]
		hasKey := func(s configEntry) bool { return s.Key == c.Key }
		hidden := isBroker // Kafka treats unknown broker keys as sensitive, since plugins define them
		if at := slices.IndexFunc(known, hasKey); at >= 0 {
			hidden = known[at].Sensitive
		}
		hidden = hidden || sensitive.Check(c.Key, sensitive.String) != sensitive.NotSensitive
		c.Now = redactValue(c.Now, hidden)
		c.Then = redactValue(c.Then, hidden)
		at := slices.IndexFunc(described, hasKey)
		if at >= 0 && described[at].Sensitive && described[at].Source != kmsg.ConfigSourceDefaultConfig.String() {
			c.Now = new(redacted) // the key is set, but the broker withholds its value
		}
	}
	return nil
}

func redactValue(value *string, hidden bool) *string {
	if value != nil && (hidden || sensitive.CheckValue(*value) != sensitive.NotSensitive) {
		return new(redacted)
	}
	return value
}
