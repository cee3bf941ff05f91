package brokerconfig

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
)

// Plan is what an Alteration would do.
type Plan struct {
	Changes []Planned
	Notes   plan.Findings // one for each delete that removes nothing
	// Findings has what the guards and the precedence of quotas say about the values.
	Findings plan.Findings
	// RevertDeletes is set if the command that Revert returns would meet the guard plan.DeletesRecords.
	RevertDeletes bool
	// Missed says that a part of the change has no effect. The rest is still written, because it may be a rollback.
	Missed error
	// Clients is the result of CountClients, for a caller that limits it.
	Clients int
	// Seeds has the bootstrap servers, for a caller that names the cluster by an ID that others may share.
	Seeds []string
}

// Planned is the change of one key of one entity, from the value Now to the value Then. Sensitive values are redacted.
type Planned struct {
	Entity    Entity  `json:"entity"`
	Key       string  `json:"key"`
	Now       *string `json:"now"` // null if nothing is set, or if Unknown is true
	Then      *string `json:"then"`
	Inherited bool    `json:"inherited,omitempty"` // Now is not the resource's own value
	Unknown   bool    `json:"unknown,omitempty"`   // the brokers did not reveal whether the key is set
	// ThenInherited is the value that applies after a delete, if it is known and the same on all brokers.
	ThenInherited *string `json:"thenInherited,omitempty"`

	isWithheld bool   // the key is set, but the brokers hide its value
	time       string // see KeyChange.Time
}

// Options control Plan.
type Options struct {
	ShowsValues bool // the operator sees the plan
	LikeKafka   bool // the command has the form of kafka-configs.sh
	Force       []string
}

// Plan reads the current values, checks the new ones against them, and finds the parts of the change that have no effect.
// Unless the values are shown, it reads only if a check needs them. A failed read only causes a warning, because the change
// may end an outage, unless the change may delete records.
func (alt *Alteration) Plan(ctx context.Context, s *Client, o Options) (Plan, error) {
	var p Plan
	for _, c := range alt.Changes {
		p.Changes = append(p.Changes, Planned{Entity: alt.Entity, Key: c.Key, Then: c.Value, Unknown: true, time: c.Time})
	}
	r := alt.Entity.Resource()
	isDelete := func(c KeyChange) bool { return c.Value == nil }
	mayDelete := slices.ContainsFunc(alt.Changes, func(c KeyChange) bool { return retentionKey(r, c.Key) != "" })
	if !o.ShowsValues && !mayDelete && !alt.Entity.IsQuotaEntity() && !slices.ContainsFunc(alt.Changes, isDelete) && !s.isRedpanda() {
		redact(alt.Entity, p.Changes, nil, nil)
		return p, nil
	}
	ctx, cancel := s.withCheckDeadline(ctx)
	defer cancel()
	current, err := s.currentValues(ctx, alt.Entity)
	inherited := []inheritance{{}}
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, ErrNoQuotas), errors.Is(err, context.Canceled):
		return Plan{}, err
	case err != nil:
		s.Warn("could not check the current values: %v", err)
		s.checkLosses(ctx, &p, nil, inherited, nil, o)
		redact(alt.Entity, p.Changes, nil, nil)
		return p, nil
	}
	for i := range p.Changes {
		c := &p.Changes[i]
		at := slices.IndexFunc(current, func(e Entry) bool {
			return e.Key == c.Key && (!alt.Entity.IsQuotaEntity() || len(e.Entity) == len(alt.Entity) && alt.Entity.Matches(e.Entity))
		})
		c.Unknown = at < 0 && s.isRedpanda() && !alt.Entity.IsQuotaEntity() // Redpanda lists only some of its configs
		if at >= 0 {
			c.Now, c.Inherited = current[at].Value, IsInherited(r, current[at].Source)
			c.isWithheld = current[at].Sensitive && current[at].Source != kmsg.ConfigSourceDefaultConfig.String()
		}
		if alt.Entity.IsQuotaEntity() {
			p.Findings = append(p.Findings, checkPrecedence(*c, current)...)
		}
	}
	var brokerKeys []Entry
	if o.ShowsValues && alt.Entity.isDefaultBroker() {
		// The default broker lists only the keys that are set, so ask the individual brokers which keys are sensitive.
		// If none answers, the others are redacted.
		brokerKeys, _ = s.DescribeResources(ctx, Entity{{Type: alt.Entity[0].Type, AnyName: true}}, true)
	}
	if !alt.Entity.IsQuotaEntity() && (o.ShowsValues || mayDelete) {
		inherited, err = s.readInheritance(ctx, r, p.Changes, current)
		s.checkLosses(ctx, &p, current, inherited, err, o)
		showInherited(p.Changes, inherited)
	}
	redact(alt.Entity, p.Changes, current, brokerKeys)
	p.findNoEffect(current, o.Force)
	return p, nil
}

// currentValues returns the configs of a resource as they were written, or else the quotas of all entities.
func (s *Client) currentValues(ctx context.Context, entity Entity) ([]Entry, error) {
	if entity.IsQuotaEntity() {
		return s.DescribeQuotas(ctx, nil)
	}
	connect.AskSeedNext(s.Kgo)
	current, err := s.DescribeResources(ctx, entity, true)
	r := entity.Resource()
	if err != nil || r.Type != kmsg.ConfigResourceTypeBroker || r.Name == "" {
		return current, err
	}
	described, err := s.describeBrokers(ctx, []string{r.Name})
	for _, broker := range described {
		useSynonyms(current, broker.Configs)
	}
	return current, err
}

// useSynonyms corrects what a single broker describes for a key. It resolves a value such as ${file:...}, and while
// log.retention.ms is set, it gives log.retention.hours the default value and that key's source. The first synonym with
// the key's own name has what was written.
func useSynonyms(entries []Entry, configs []kmsg.DescribeConfigsResponseResourceConfig) {
	for _, c := range configs {
		at := slices.IndexFunc(entries, func(e Entry) bool { return e.Key == c.Name })
		if at < 0 || len(c.ConfigSynonyms) == 0 || c.ConfigSynonyms[0].Source != c.Source {
			continue // Kafka lists the effective synonym first, but other services may list only defaults
		}
		e := &entries[at]
		e.Source = kmsg.ConfigSourceDefaultConfig.String()
		if i := slices.IndexFunc(c.ConfigSynonyms, func(s kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) bool { return s.Name == c.Name }); i >= 0 {
			e.Source = c.ConfigSynonyms[i].Source.String()
			if !e.Sensitive {
				e.Value = c.ConfigSynonyms[i].Value
			}
		}
	}
}

// removedKeys has the topic configs that Kafka 4.0 removed. After an upgrade, a topic can still have one, and some releases
// then refuse every change that does not delete it (KAFKA-19851). Brokers withhold its value, because it has no type.
// The refusal says "Unknown topic config name", and the change succeeds with a --delete for each such key.
var removedKeys = []string{"message.downconversion.enable", "message.format.version", "message.timestamp.difference.max.ms"}

// isRemovedKey reports whether the change deletes one of removedKeys, and the brokers no longer know that key.
func (c *Planned) isRemovedKey() bool {
	return c.Then == nil && c.isWithheld && slices.Contains(removedKeys, strings.TrimPrefix(c.Key, "log."))
}

// Revert returns the command that reverts the change, or "" if nothing changes. It also returns "" if there are keys
// whose old value is sensitive or unknown, because keys such as those of a keystore must be reverted together.
func (p *Plan) Revert() (command string, lostKeys []string) {
	var flags []string
	for _, c := range p.Changes {
		old := c.Now
		if c.Inherited {
			old = nil
		}
		switch {
		case c.isRemovedKey(), isRequired(c.Entity, c.Key): // Kafka or kcfg would refuse the old value
		case c.Unknown, old != nil && *old == Redacted:
			lostKeys = append(lostKeys, c.Key)
		case old == nil && c.Then == nil, old != nil && c.Then != nil && *old == *c.Then:
		default:
			flags = append(flags, output.ChangeFlag(c.Key, old))
		}
	}
	if len(flags) == 0 || len(lostKeys) > 0 {
		return "", lostKeys
	}
	return output.Command("", "alter", append(p.Changes[0].Entity.flags(), flags...)...), nil
}
