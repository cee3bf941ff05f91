package brokerconfig

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/internal/control"
)

// inheritance is what a resource inherits on one broker, for the keys of a change.
type inheritance struct {
	broker string            // the ID, or "" if the resource's own description has told the values
	values map[string]string // lacks a key whose value is unknown
	masked map[string]bool   // in a change of the defaults, the keys for which the broker has its own value
}

// topicDefaults has the brokers' keys for the topic configs that a topic's description may not tell: its synonyms omit a
// default in minutes or hours, and it comes from one broker, although each deletes records by its own default.
var topicDefaults = map[string]string{
	retentionTime: "log.retention.ms", retentionSize: "log.retention.bytes", "segment.ms": "log.roll.ms", "segment.jitter.ms": "log.roll.jitter.ms",
	compactionLag: "log.cleaner.min.compaction.lag.ms",
}

// readInheritance returns what a resource inherits on each broker, or a single element if the brokers need not or cannot
// be asked. current has the resource's configs. The error says why values may be unknown.
func (s *Client) readInheritance(ctx context.Context, r admin.Resource, changes []Planned, current []Entry) ([]inheritance, error) {
	known := inheritance{values: make(map[string]string)}
	var missing []string
	for _, c := range changes {
		switch {
		case c.Inherited && c.Now != nil:
			known.values[c.Key] = *c.Now
		case c.Then == nil || c.Now == nil:
			missing = append(missing, c.Key)
		}
	}
	if r.Type == kmsg.ConfigResourceTypeBroker {
		brokers, err := s.describeBrokersOf(ctx, r)
		if len(brokers) == 0 {
			return []inheritance{known}, err
		}
		return inheritedByBrokers(r, changes, current, brokers), nil
	}
	if len(missing) > 0 && r.Type != kmsg.ConfigResourceTypeBrokerLogger {
		if err := s.addSynonyms(ctx, r, missing, known.values); err != nil {
			return []inheritance{known}, err
		}
	}
	var keys []string // that the brokers must tell
	for _, c := range changes {
		_, isKnown := known.values[c.Key]
		mayDiffer := retentionKey(r, c.Key) != "" && (c.Inherited != (c.Then == nil)) && !s.isRedpanda() // inherited only before or only after
		if r.Type == kmsg.ConfigResourceTypeTopic && topicDefaults[c.Key] != "" && (mayDiffer || !isKnown && slices.Contains(missing, c.Key)) {
			keys = append(keys, c.Key)
		}
	}
	if len(keys) == 0 {
		return []inheritance{known}, nil
	}
	return s.inheritedByTopic(ctx, keys, known)
}

// addSynonyms adds to values what the synonyms of a resource show that it inherits for the keys.
func (s *Client) addSynonyms(ctx context.Context, r admin.Resource, keys []string, values map[string]string) error {
	connect.AskSeedNext(s.Kgo)
	described, err := s.describeWithSynonyms(ctx, r)
	isInherited := func(s kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) bool { return s.Source != ownSource(r) }
	for _, resource := range described {
		for _, c := range resource.Configs {
			if i := slices.IndexFunc(c.ConfigSynonyms, isInherited); i >= 0 && c.ConfigSynonyms[i].Value != nil && slices.Contains(keys, c.Name) {
				values[c.Name] = *c.ConfigSynonyms[i].Value
			}
		}
	}
	return err
}

// inheritedByTopic asks each broker for its topicDefaults of the keys. What the topic's description has told still
// counts, because a managed service can hide its brokers' configs, or list some that do not apply.
func (s *Client) inheritedByTopic(ctx context.Context, keys []string, known inheritance) (all []inheritance, _ error) {
	if !slices.Contains(keys, retentionTime) || known.values[retentionTime] != "" { // the guard can do without an answer
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, detailTimeout)
		defer cancel()
	}
	brokers, err := s.describeBrokersOf(ctx, admin.Resource{Type: kmsg.ConfigResourceTypeBroker})
	if len(brokers) == 0 {
		return []inheritance{known}, err
	}
	for _, broker := range brokers {
		values := maps.Clone(known.values)
		for _, key := range keys {
			value, ok := plan.ValueBelow(broker, topicDefaults[key], kmsg.ConfigSourceDynamicTopicConfig)
			if ok && (values[key] == "" || !isUnknown(&value)) {
				values[key] = value
			}
		}
		all = append(all, inheritance{broker: broker.ResourceName, values: values})
	}
	described := maps.Clone(all[0].values)
	maps.Copy(described, known.values)
	return append(all, inheritance{values: described}), nil
}

// inheritedByBrokers returns what applies on each broker without the values of r, which is one broker or the defaults.
func inheritedByBrokers(r admin.Resource, changes []Planned, current []Entry, brokers []kmsg.DescribeConfigsResponseResource) (all []inheritance) {
	for _, broker := range brokers {
		in := inheritance{broker.ResourceName, make(map[string]string), make(map[string]bool)}
		for _, c := range changes {
			level := ownSource(r)
			if at := slices.IndexFunc(current, func(e Entry) bool { return e.Key == c.Key }); at >= 0 && !c.Inherited {
				level, _ = kmsg.ParseConfigSource(current[at].Source) // other services keep the defaults at another level
			}
			if value, ok := plan.ValueBelow(broker, c.Key, level); ok {
				in.values[c.Key] = value
			}
			in.masked[c.Key] = level == kmsg.ConfigSourceDynamicDefaultBrokerConfig && plan.HasOwnValue(broker, c.Key)
		}
		all = append(all, in)
	}
	return all
}

// describeBrokersOf describes one broker, or for the defaults, every broker in the order of their IDs.
func (s *Client) describeBrokersOf(ctx context.Context, r admin.Resource) ([]kmsg.DescribeConfigsResponseResource, error) {
	if r.Name != "" {
		return s.describeBrokers(ctx, []string{r.Name})
	}
	connect.AskSeedNext(s.Kgo)
	brokers, err := control.ListBrokers(ctx, s.Kgo)
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, b := range brokers {
		ids = append(ids, strconv.Itoa(int(b.NodeID)))
	}
	described, err := s.describeBrokers(ctx, ids)
	slices.SortFunc(described, func(x, y kmsg.DescribeConfigsResponseResource) int {
		return cmp.Compare(x.ResourceName, y.ResourceName)
	})
	return described, err
}

// showInherited adds to the changes the inherited values on which all brokers agree.
func showInherited(changes []Planned, all []inheritance) {
	for i := range changes {
		c := &changes[i]
		value, isKnown := all[0].values[c.Key]
		if !isKnown || c.Unknown || slices.ContainsFunc(all, func(in inheritance) bool { return in.values[c.Key] != value }) {
			continue
		}
		if c.Now == nil && c.Entity[0].Type == "broker" && !c.isWithheld {
			c.Now, c.Inherited = &value, true
		}
		if c.Then == nil {
			c.ThenInherited = &value
		}
	}
}
