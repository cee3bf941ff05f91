package brokerconfig

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
)

// redpandaIgnores has the topic configs of Kafka that Redpanda accepts and ignores (allowlist_topic_noop_confs in its
// source). Later releases implement some of them, and then list those.
var redpandaIgnores = strings.Fields(`
	delete.retention.ms file.delete.delay.ms flush.messages flush.ms follower.replication.throttled.replicas index.interval.bytes
	leader.replication.throttled.replicas max.compaction.lag.ms message.downconversion.enable message.format.version
	message.timestamp.difference.max.ms min.cleanable.dirty.ratio min.compaction.lag.ms min.insync.replicas preallocate
	segment.index.bytes segment.jitter.ms unclean.leader.election.enable`)

// findNoEffect adds to a plan, whose values have been read, the changes that certainly have no effect.
func (p *Plan) findNoEffect(current []Entry, force []string) {
	entity := p.Changes[0].Entity
	// Kafka may not list a key that it does not know.
	listsAll := entity.IsQuotaEntity() || !slices.Contains(force, plan.UnknownKey)
	var unset, ignored []string
	for _, c := range p.Changes {
		switch {
		case c.Unknown && c.Then != nil && entity[0].Type == "topic" && slices.Contains(redpandaIgnores, c.Key):
			ignored = append(ignored, c.Key)
		case c.Unknown, c.Then != nil:
		case c.Inherited:
			p.Notes.Note(c.Key + " is inherited, so deleting it changes nothing.")
		case c.Now == nil && listsAll:
			p.Notes.Note(c.Key + " is not set for " + entity.Text() + ", so deleting it changes nothing.")
			unset = append(unset, c.Key)
		}
	}
	switch {
	case len(ignored) > 0:
		p.Missed = fmt.Errorf("the change of %s has no effect, because Redpanda accepts and ignores Kafka's topic configs that it does not have; "+
			"remove that part of the command, which does not affect its other keys", strings.Join(ignored, ", "))
	case len(unset) > 0 && entity.IsQuotaEntity():
		p.Missed = missedQuotas(entity, unset, current)
	}
}

// missedQuotas returns an error if a quota that an entity lacks reaches its clients from another entity. An unknown
// name is no error: quotas have no history, and also apply to clients that do not report, so it may be a repeated removal.
// In that, kcfg differs from kafka-configs.sh, which refuses to delete any quota that is not set.
func missedQuotas(entity Entity, keys []string, quotas []Entry) error {
	quotas = slices.DeleteFunc(slices.Clone(quotas), func(q Entry) bool { return !slices.Contains(keys, q.Key) })
	slices.SortFunc(quotas, func(x, y Entry) int { return strings.Compare(x.Entity.Text(), y.Entity.Text()) })
	for _, q := range quotas {
		if len(q.Entity) != len(entity) && (entity.Matches(q.Entity) || q.Entity.Matches(entity)) {
			return fmt.Errorf("--delete %s removes nothing, because clients get that quota from %s; to remove it, name exactly that entity", q.Key, q.Entity.Text())
		}
	}
	return nil
}
