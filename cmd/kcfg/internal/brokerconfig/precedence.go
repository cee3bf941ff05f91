package brokerconfig

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
)

// checkPrecedence compares the change of a quota with the quotas of all other entities. Each kind of quota has its own
// precedence.
func checkPrecedence(c Planned, quotas []Entry) (out plan.Findings) {
	var higher, lower []Entry // of the entities that share clients with the changed one, in order of precedence
	for _, q := range quotas {
		switch {
		case q.Key != c.Key || !q.Entity.overlaps(c.Entity):
		case q.Entity.precedence() > c.Entity.precedence():
			higher = append(higher, q)
		case q.Entity.precedence() < c.Entity.precedence():
			lower = append(lower, q)
		}
	}
	for _, list := range [][]Entry{higher, lower} {
		slices.SortFunc(list, func(x, y Entry) int {
			return cmp.Or(y.Entity.precedence()-x.Entity.precedence(), CompareByEntity(x, y))
		})
	}
	covers := func(q Entry) bool { return q.Entity.covers(c.Entity) }
	winner := slices.IndexFunc(higher, covers)
	switch {
	case c.Then == nil:
		if c.Now != nil && winner < 0 {
			for _, q := range displaced(c.Entity, higher, lower) {
				if covers(q) {
					out.Note(fmt.Sprintf("Clients without a more specific quota then get %s.", quotaText(q)))
				} else {
					out.NoteRisk(fmt.Sprintf("Some clients then get %s.", quotaText(q)))
				}
			}
		}
		return out
	case winner >= 0:
		out.Block(plan.RefusedByAll, fmt.Sprintf("no client would get this quota, because %s takes precedence for all of them. "+
			"Change that quota, or name both --user and --client-id. Add --force %s only if you are about to delete that quota", quotaText(higher[winner]), plan.RefusedByAll))
		return out
	case len(higher) == 1:
		out.Note(fmt.Sprintf("Some clients do not get this quota, because %s takes precedence.", quotaText(higher[0])))
	case len(higher) > 1:
		out.Note(fmt.Sprintf("Some clients do not get this quota, because %s take precedence, such as %s.", output.Plural(len(higher), "quota"), quotaText(higher[0])))
	}
	if c.Now != nil { // it hides nothing new
		return out
	}
	for _, q := range displaced(c.Entity, higher, lower) {
		switch {
		case quotaValue(q.Value) < quotaValue(c.Then):
			out.Warn("the new quota hides the tighter " + quotaText(q))
		case covers(q): // the usual purpose of a more specific quota
			out.NoteRisk(fmt.Sprintf("The new quota replaces %s for these clients.", quotaText(q)))
		default:
			out.Warn("the new quota takes precedence over " + quotaText(q) + ", which stops applying to the clients that match both")
		}
	}
	return out
}

// displaced returns those of the lower quotas that apply to some clients of an entity while it has no quota of its own.
func displaced(e Entity, higher, lower []Entry) (out []Entry) {
	all := slices.Concat(higher, lower)
	above := len(higher) // quotas of the same precedence share no clients, and there can be thousands
	for i, q := range lower {
		if i > 0 && q.Entity.precedence() < lower[i-1].Entity.precedence() {
			above = len(higher) + i
		}
		shared := e.intersect(q.Entity)
		if !slices.ContainsFunc(all[:above], func(other Entry) bool { return other.Entity.covers(shared) }) {
			out = append(out, q)
		}
	}
	return out
}

func quotaText(q Entry) string { return q.Key + "=" + *q.Value + " of " + q.Entity.Text() }

func quotaValue(value *string) float64 {
	n, _ := strconv.ParseFloat(*value, 64) // brokers and validateChanges allow only numbers
	return n
}

func (e Entity) precedence() int { return plan.QuotaPrecedence(e.quotaEntity()) }

// overlaps reports whether a client can match both entities. It is false for a type that Kafka lacks, such as Redpanda's
// client-id-prefix.
func (e Entity) overlaps(other Entity) bool {
	return !slices.ContainsFunc(e, func(c Component) bool {
		same := other.Component(c.Type)
		isKnown := slices.ContainsFunc(Types[:], func(t Type) bool { return t.Name == c.Type })
		return !isKnown || c.Name != nil && same != nil && same.Name != nil && *c.Name != *same.Name
	})
}

// covers reports whether e matches every client that other matches.
func (e Entity) covers(other Entity) bool {
	return !slices.ContainsFunc(e, func(c Component) bool {
		same := other.Component(c.Type)
		return c.Name != nil && (same == nil || same.Name == nil || *c.Name != *same.Name)
	})
}

// intersect returns the names that the clients of two overlapping entities have.
func (e Entity) intersect(other Entity) Entity {
	return slices.DeleteFunc(slices.Concat(e, other), func(c Component) bool { return c.Name == nil })
}
