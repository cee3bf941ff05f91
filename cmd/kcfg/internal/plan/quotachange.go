package plan

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/admin"
)

// QuotaReaches reports whether changing keys of a quota entity may affect a client. A client is
// exempt if existing quotas take precedence for every key. An unknown name may match any entity.
func QuotaReaches(c *admin.ClientReport, entity kadm.ClientQuotaEntity, keys []string, existing []kadm.DescribedClientQuota) bool {
	if possible, _ := matchQuota(c, entity); !possible {
		return false
	}
	masked := make(map[string]bool)
	for _, q := range existing {
		if _, certain := matchQuota(c, q.Entity); certain && quotaPrecedence(q.Entity) > quotaPrecedence(entity) {
			for _, v := range q.Values {
				masked[v.Key] = true
			}
		}
	}
	return slices.ContainsFunc(keys, func(key string) bool { return !masked[key] })
}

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

// quotaPrecedence follows Kafka: the user decides before the client ID, a name wins over the
// default, and the default wins over an omitted component. The highest number wins.
func quotaPrecedence(entity kadm.ClientQuotaEntity) int {
	total := 0
	for _, component := range entity {
		weight := 1
		if component.Name != nil {
			weight = 2
		}
		if component.Type == "user" {
			weight *= 3
		}
		total += weight
	}
	return total
}
