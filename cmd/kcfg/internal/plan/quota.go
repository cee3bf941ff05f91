package plan

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// AddQuotas notes the users whose session timeout the plan shortens although they have a quota.
// Throttling delays heartbeats, so a short session can evict their consumers.
func (p *Plan) AddQuotas(quotas []kadm.DescribedClientQuota) {
	index := NewQuotaIndex(quotas)
	var users []string
	for _, c := range p.Clients {
		applies := func(q kadm.DescribedClientQuota) bool {
			possible, _ := matchQuota(c.report, q.Entity)
			return possible && len(q.Values) > 0
		}
		if shortensSession(c) && slices.ContainsFunc(index.Candidates(c.report), applies) {
			users = append(users, c.report.User)
		}
	}
	slices.Sort(users)
	for _, user := range slices.Compact(users) {
		p.Findings.Note("Warning: user " + output.Quote(user) + " has a quota. A consumer that is throttled for longer than its session timeout is evicted from its group.")
	}
}

// QuotaIndex holds quotas by the names in their entities, so that the cost of a client does not depend on the quotas
// of others.
type QuotaIndex struct {
	all []kadm.DescribedClientQuota
	// byUser has every quota, and byClientID those that name no user. A quota without such a name is under "".
	byUser, byClientID map[string][]kadm.DescribedClientQuota
}

// NewQuotaIndex indexes quotas.
func NewQuotaIndex(all []kadm.DescribedClientQuota) *QuotaIndex {
	x := &QuotaIndex{all, make(map[string][]kadm.DescribedClientQuota), make(map[string][]kadm.DescribedClientQuota)}
	for _, q := range all {
		user, id := quotaName(q.Entity, "user"), quotaName(q.Entity, "client-id")
		x.byUser[user] = append(x.byUser[user], q)
		if user == "" {
			x.byClientID[id] = append(x.byClientID[id], q)
		}
	}
	return x
}

func quotaName(entity kadm.ClientQuotaEntity, componentType string) string {
	for _, component := range entity {
		if component.Type == componentType {
			return orEmpty(component.Name)
		}
	}
	return ""
}

// Candidates returns a list that includes every quota which may apply to a client. It can have others too.
func (x *QuotaIndex) Candidates(c *admin.ClientReport) []kadm.DescribedClientQuota {
	switch {
	case c.User == "":
		return x.all
	case c.Withheld.ClientID != "":
		return slices.Concat(x.byUser[c.User], x.byUser[""])
	}
	return slices.Concat(x.byUser[c.User], x.byClientID[c.ClientID], x.byClientID[""])
}

// ShortensSession reports whether any client gets a shorter session timeout.
func (p *Plan) ShortensSession() bool {
	return slices.ContainsFunc(p.Clients, shortensSession)
}

func shortensSession(c Client) bool {
	before, _ := strconv.Atoi(c.oldValue)
	after, _ := strconv.Atoi(c.newValue)
	return c.Key == dynconfig.SessionTimeout && after < before
}

// QuotaReaches reports whether changing keys of a quota entity may affect a client. A client is
// exempt if existing quotas take precedence for every key. An unknown name may match any entity.
func QuotaReaches(c *admin.ClientReport, entity kadm.ClientQuotaEntity, keys []string, existing []kadm.DescribedClientQuota) bool {
	if possible, _ := matchQuota(c, entity); !possible {
		return false
	}
	masked := make(map[string]bool)
	for _, q := range existing {
		if _, certain := matchQuota(c, q.Entity); certain && QuotaPrecedence(q.Entity) > QuotaPrecedence(entity) {
			for _, v := range q.Values {
				masked[v.Key] = true
			}
		}
	}
	return slices.ContainsFunc(keys, func(key string) bool { return !masked[key] })
}

// matchQuota reports whether a quota entity may apply to a client, and whether it certainly does. The two
// differ if the client's user or client ID is unknown.
func matchQuota(c *admin.ClientReport, entity kadm.ClientQuotaEntity) (possible, certain bool) {
	certain = true
	for _, component := range entity {
		name, known := c.ClientID, c.Withheld.ClientID == ""
		if component.Type == "user" {
			name, known = c.User, c.User != ""
		}
		switch {
		case component.Type == "ip":
			return false, false
		case component.Name == nil:
		case !known:
			certain = false
		case *component.Name != name:
			return false, false
		}
	}
	return true, certain
}

// QuotaPrecedence follows Kafka: the user decides before the client ID, a name wins over the
// default, and the default wins over an omitted component. The highest number wins.
func QuotaPrecedence(entity kadm.ClientQuotaEntity) int {
	total := 0
	for _, component := range entity {
		weight := 1
		if component.Name != nil {
			weight = 2
		}
		if component.Type == "user" {
			weight *= 3 // even the default user outweighs a named client ID
		}
		total += weight
	}
	return total
}
