package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/internal/control"
)

// emptyDeletes describes the deletes of quotas or broker-side configs that remove nothing. The change is still sent,
// because the rest of it may be a rollback, and because the broker that was asked may lag behind.
type emptyDeletes struct {
	notes  plan.Findings // one for each such delete
	missed error         // set if the operator has probably meant another entity
}

// findEmptyDeletes must run before the change. changes is the result of planBrokerSide, or nil if the caller needs no
// plan. If the brokers cannot be read, it only warns.
func (alt *alteration) findEmptyDeletes(ctx context.Context, s session, changes []plannedChange, force []string) (out emptyDeletes) {
	if !slices.ContainsFunc(alt.brokerSide, func(c keyChange) bool { return c.Value == nil }) {
		return out
	}
	ctx, cancel := s.WithCheckDeadline(ctx)
	defer cancel()
	if changes == nil {
		var err error
		if changes, err = alt.planBrokerSide(ctx, s); err != nil {
			s.Warn("could not check whether the keys to delete are set: %v", err)
			return out
		}
	}
	// Redpanda lists only some of its configs, and Kafka may not list a key that it does not know.
	listsAll := alt.entity.isQuotaEntity() || !control.IsRedpanda(s.Brokers.Cluster) && !slices.Contains(force, plan.UnknownKey)
	var unset []string
	for _, c := range changes {
		switch {
		case c.Then != nil:
		case c.Inherited:
			out.notes.Note(c.Key + " is inherited, so deleting it changes nothing.")
		case c.Now == nil && listsAll:
			out.notes.Note(c.Key + " is not set for " + alt.entity.text() + ", so deleting it changes nothing.")
			unset = append(unset, c.Key)
		}
	}
	if len(unset) > 0 && alt.entity.isQuotaEntity() {
		out.missed = s.missedQuotas(ctx, alt.entity, unset)
	}
	return out
}

// missedQuotas returns an error if a quota that an entity lacks reaches its clients from another entity. An unknown
// name is no error: quotas have no history, and also apply to clients that do not report, so it may be a repeated removal.
func (s session) missedQuotas(ctx context.Context, entity configEntity, keys []string) error {
	quotas, err := s.describeQuotas(ctx, nil)
	if err != nil {
		s.Warn("could not check whether the clients get the quota from another entity: %v", err)
	}
	quotas = slices.DeleteFunc(quotas, func(q configEntry) bool { return !slices.Contains(keys, q.Key) })
	slices.SortFunc(quotas, func(x, y configEntry) int { return strings.Compare(x.Entity.text(), y.Entity.text()) })
	for _, q := range quotas {
		if len(q.Entity) != len(entity) && (entity.matches(q.Entity) || q.Entity.matches(entity)) {
			return fmt.Errorf("--delete %s removes nothing, because clients get that quota from %s; to remove it, name exactly that entity", q.Key, q.Entity.text())
		}
	}
	return nil
}
