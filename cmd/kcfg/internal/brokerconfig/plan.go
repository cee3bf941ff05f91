package brokerconfig

import (
	"context"
	"errors"
	"slices"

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
	// Missed says that a part of the change has no effect. The rest is still written, because it may be a rollback.
	Missed error
	// Clients is the result of CountClients, for a caller that limits it.
	Clients int
}

// Planned is the change of one key of one entity, from the value Now to the value Then. Sensitive values are redacted.
type Planned struct {
	Entity    Entity  `json:"entity"`
	Key       string  `json:"key"`
	Now       *string `json:"now"` // null if nothing is set, or if Unknown is true
	Then      *string `json:"then"`
	Inherited bool    `json:"inherited,omitempty"` // Now is not the resource's own value
	Unknown   bool    `json:"unknown,omitempty"`   // the brokers did not reveal whether the key is set
}

// Plan reads the current values, and finds the parts of the change that have no effect. Without needsValues, it reads
// only if there can be such parts. A failed read only causes a warning, because the change may end an outage.
func (alt *Alteration) Plan(ctx context.Context, s *Client, needsValues bool, force []string) (Plan, error) {
	var p Plan
	for _, c := range alt.Changes {
		p.Changes = append(p.Changes, Planned{Entity: alt.Entity, Key: c.Key, Then: c.Value, Unknown: true})
	}
	isDelete := func(c KeyChange) bool { return c.Value == nil }
	if !needsValues && !slices.ContainsFunc(alt.Changes, isDelete) && !s.isRedpanda() {
		redact(alt.Entity, p.Changes, nil, nil)
		return p, nil
	}
	ctx, cancel := s.withCheckDeadline(ctx)
	defer cancel()
	current, err := s.currentValues(ctx, alt.Entity)
	switch {
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, ErrNoQuotas), errors.Is(err, context.Canceled):
		return Plan{}, err
	case err != nil:
		s.Warn("could not check the current values: %v", err)
		redact(alt.Entity, p.Changes, nil, nil)
		return p, nil
	}
	for i := range p.Changes {
		c := &p.Changes[i]
		at := slices.IndexFunc(current, func(e Entry) bool { return e.Key == c.Key })
		c.Unknown = at < 0 && s.isRedpanda() && !alt.Entity.IsQuotaEntity() // Redpanda lists only some of its configs
		if at >= 0 {
			c.Now, c.Inherited = current[at].Value, IsInherited(alt.Entity.Resource(), current[at].Source)
		}
	}
	var brokerKeys []Entry
	if needsValues && alt.Entity.isDefaultBroker() {
		// The default broker lists only the keys that are set, so ask the individual brokers which keys are sensitive.
		// If none answers, the others are redacted.
		brokerKeys, _ = s.DescribeResources(ctx, Entity{{Type: alt.Entity[0].Type, AnyName: true}}, true)
	}
	redact(alt.Entity, p.Changes, current, brokerKeys)
	s.findNoEffect(ctx, &p, force)
	return p, nil
}

// currentValues returns the quotas or configs of an entity, as they were written.
func (s *Client) currentValues(ctx context.Context, entity Entity) ([]Entry, error) {
	if entity.IsQuotaEntity() {
		return s.ownQuotas(ctx, entity)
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
