package plan

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/admin"
)

// quotasOf returns a producer quota for a list of type=name. A type without a name is the default.
func quotasOf(entity string) []kadm.DescribedClientQuota {
	q := kadm.DescribedClientQuota{Values: kadm.ClientQuotaValues{{Key: "producer_byte_rate", Value: 1}}}
	for part := range strings.FieldsSeq(entity) {
		kind, name, named := strings.Cut(part, "=")
		component := kadm.ClientQuotaEntityComponent{Type: kind}
		if named {
			component.Name = &name
		}
		q.Entity = append(q.Entity, component)
	}
	return []kadm.DescribedClientQuota{q}
}

func TestQuotaPrecedenceFollowsKafka(t *testing.T) {
	highestFirst := []string{
		"user=alice client-id=orders", "user=alice client-id", "user=alice",
		"user client-id=orders", "user client-id", "user", "client-id=orders", "client-id",
	}
	c := &clusterWith(1, nil).Clients[0]
	for i, changed := range highestFirst {
		entity := quotasOf(changed)[0].Entity
		for j, existing := range highestFirst {
			assert.Equal(t, i <= j, QuotaReaches(c, entity, []string{"producer_byte_rate"}, quotasOf(existing)), "%s with %s", changed, existing)
			assert.True(t, QuotaReaches(c, entity, []string{"producer_byte_rate", "request_percentage"}, quotasOf(existing)))
		}
	}
}

func TestQuotaMayReachAClientWithAnUnknownName(t *testing.T) {
	for _, tt := range []struct {
		edit              func(*admin.ClientReport)
		changed, existing string
		want              bool
	}{
		{nil, "user=bob", "ip", false},
		{nil, "user=alice client-id=audit", "ip", false},
		{nil, "ip", "ip", false},
		{nil, "user", "user=bob", true},
		{noUser, "user=bob", "ip", true},
		{noUser, "user", "user=alice", true},
		{withholdID, "client-id=audit", "ip", true},
		{withholdID, "client-id", "client-id=orders", true},
	} {
		c := &clusterWith(1, tt.edit).Clients[0]
		got := QuotaReaches(c, quotasOf(tt.changed)[0].Entity, []string{"producer_byte_rate"}, quotasOf(tt.existing))
		assert.Equal(t, tt.want, got, "%s with %s", tt.changed, tt.existing)
	}
}

func TestAddQuotasListsUsersWithAQuotaAndAShorterSession(t *testing.T) {
	for _, tt := range []struct {
		edit                func(*admin.ClientReport)
		change, quota, want string
	}{
		{nil, "session.timeout.ms=44999", "user=alice", "alice"},
		{nil, "session.timeout.ms=45000", "user=alice", ""},
		{nil, "session.timeout.ms=/45001", "user", "alice"},
		{nil, "heartbeat.interval.ms=1000", "user", ""},
		{nil, "session.timeout.ms=44999", "user=bob", ""},
		{nil, "session.timeout.ms=44999", "ip", ""},
		{nil, "session.timeout.ms=44999", "client-id=audit", ""},
		{withholdID, "session.timeout.ms=44999", "client-id=audit", "alice"},
	} {
		p := New(clusterWith(2, tt.edit), overrides(alice, tt.change))
		p.AddQuotas(quotasOf(tt.quota))
		assert.Equal(t, tt.want, strings.Join(usersOf(notesOf(p)), " "), "%s with %s", tt.change, tt.quota)
	}
}

func TestQuotaIndexOmitsNoQuotaThatMayApply(t *testing.T) {
	for _, edit := range []func(*admin.ClientReport){nil, noUser, withholdID} {
		c := &clusterWith(1, edit).Clients[0]
		for _, user := range []string{"", "user", "user=alice", "user=bob"} {
			for _, id := range []string{"", "client-id", "client-id=", "client-id=orders", "client-id=audit"} {
				quotas := quotasOf(user + " " + id)
				if possible, _ := matchQuota(c, quotas[0].Entity); possible {
					assert.Contains(t, NewQuotaIndex(quotas).Candidates(c), quotas[0])
				}
			}
		}
	}
	assert.Empty(t, NewQuotaIndex(quotasOf("user=bob")).Candidates(&clusterWith(1, nil).Clients[0]))
}

// usersOf returns the user that each note about a quota names.
func usersOf(notes []string) (users []string) {
	for _, note := range notes {
		if start, _, ok := strings.Cut(note, " has a quota"); ok {
			users = append(users, strings.TrimPrefix(start, "Warning: user "))
		}
	}
	return users
}
