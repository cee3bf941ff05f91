package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/spelling"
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
		out.missed = s.missedQuotas(ctx, alt.entity, unset, force)
	}
	return out
}

// missedQuotas returns an error if a quota that an entity lacks is set for an entity that the operator may have meant.
func (s session) missedQuotas(ctx context.Context, entity configEntity, keys, force []string) error {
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

	// Quotas have no history, and also apply to clients that do not report. An unknown name alone can therefore be a repeated
	// removal, so it fails only if it looks like a misspelling of the reporting clients that have the quota.
	quotas = slices.DeleteFunc(quotas, func(q configEntry) bool { return !isMisspelling(entity.text(), q.Entity.text()) })
	if len(quotas) == 0 || slices.Contains(force, plan.UnknownTarget) {
		return nil
	}
	reports, err := s.Reports(ctx)
	hasClient := func(e configEntity) bool {
		return slices.ContainsFunc(reports.Clients, func(c admin.ClientReport) bool { return plan.QuotaReaches(&c, e.quotaEntity(), keys, nil) })
	}
	for _, q := range quotas {
		if err == nil && hasClient(q.Entity) && !hasClient(entity) {
			return fmt.Errorf("--delete %s removes nothing, and no reporting client matches %s: did you mean %s? If the name is right, add --force %s",
				q.Key, entity.text(), q.Entity.text(), plan.UnknownTarget)
		}
	}
	return nil
}

// isMisspelling reports whether a name lacks one character of another, or has one more. It is false for the names of a
// series, such as team-a and team-b, or app-1 and app-10.
func isMisspelling(name, other string) bool {
	letters := func(s string) int { return len(slices.DeleteFunc([]rune(s), unicode.IsDigit)) }
	return len(name) != len(other) && letters(name) != letters(other) && len(spelling.Closest(name, []string{other}, 1)) > 0
}
