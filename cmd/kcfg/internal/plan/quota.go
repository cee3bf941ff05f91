package plan

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// AddQuotas sets the users whose session timeout the plan shortens although they have a quota.
// Throttling delays heartbeats, so a short session can evict their consumers.
func (p *Plan) AddQuotas(quotas []kadm.DescribedClientQuota) {
	for _, c := range p.Clients {
		limits := func(q kadm.DescribedClientQuota) bool { return quotaApplies(q, c.was) }
		if shortensSession(c) && slices.ContainsFunc(quotas, limits) {
			p.UsersWithQuota = append(p.UsersWithQuota, c.was.User)
		}
	}
	slices.Sort(p.UsersWithQuota)
	p.UsersWithQuota = slices.Compact(p.UsersWithQuota)
}

// ShortensSession reports whether any client gets a shorter session timeout.
func (p *Plan) ShortensSession() bool {
	return slices.ContainsFunc(p.Clients, shortensSession)
}

func shortensSession(c Client) bool {
	before, _ := strconv.Atoi(c.Now)
	after, _ := strconv.Atoi(c.InForce)
	return c.Key == dynconfig.SessionTimeout && after < before
}

// quotaApplies reports whether a quota covers a client, by name or as a default.
func quotaApplies(q kadm.DescribedClientQuota, c *admin.ClientReport) bool {
	names := map[string]string{"user": c.User, "client-id": c.ClientID}
	for _, component := range q.Entity {
		if component.Type == "client-id" && c.Withheld.ClientID != "" {
			continue // any client ID may match
		}
		name, ok := names[component.Type]
		if !ok || component.Name != nil && *component.Name != name {
			return false
		}
	}
	return len(q.Values) > 0
}
