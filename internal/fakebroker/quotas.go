package fakebroker

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// describeQuotasAsKafka corrects two differences between kfake's DescribeClientQuotas and Kafka's. In Kafka, a
// component that matches any name also matches the default entity, and a response without an error never has a
// null list, on which Java's admin client fails.
func describeQuotasAsKafka(req *kmsg.DescribeClientQuotasRequest, pending *pendingRequest) {
	components, strict := req.Components, req.Strict
	req.Components = slices.DeleteFunc(slices.Clone(components), func(c kmsg.DescribeClientQuotasRequestComponent) bool {
		return c.MatchType == kmsg.QuotasMatchTypeAny
	})
	req.Strict = false
	pending.encode()
	req.Components, req.Strict = components, strict // observers see the client's request
	pending.editResponse = func(resp kmsg.Response) {
		r := resp.(*kmsg.DescribeClientQuotasResponse)
		if r.ErrorCode != 0 {
			return
		}
		matching := []kmsg.DescribeClientQuotasResponseEntry{}
		for _, entry := range r.Entries {
			if hasEntityTypes(entry, components) && (!strict || len(entry.Entity) == len(components)) {
				matching = append(matching, entry)
			}
		}
		r.Entries = matching
	}
}

// hasEntityTypes reports whether the entity of a quota has the type of each component.
func hasEntityTypes(entry kmsg.DescribeClientQuotasResponseEntry, components []kmsg.DescribeClientQuotasRequestComponent) bool {
	for _, c := range components {
		if !slices.ContainsFunc(entry.Entity, func(e kmsg.DescribeClientQuotasResponseEntryEntity) bool { return e.Type == c.EntityType }) {
			return false
		}
	}
	return true
}
