package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/change"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/internal/control"
)

var (
	clientQuotas = [...]string{"consumer_byte_rate", "controller_mutation_rate", "producer_byte_rate", "request_percentage"}
	ipQuotas     = [...]string{"connection_creation_rate"}
)

var errNoQuotas = errors.New("this cluster does not support the quota API")

func isQuota(entity configEntity, key string) bool {
	if entity[0].Type == "ip" {
		return slices.Contains(ipQuotas[:], key)
	}
	return slices.Contains(clientQuotas[:], key)
}

// describeQuotas returns the quotas that match the entity, or errNoQuotas if the cluster lacks the quota API.
func (s session) describeQuotas(ctx context.Context, entity configEntity) ([]configEntry, error) {
	var components []kadm.DescribeClientQuotaComponent
	for _, component := range entity {
		c := kadm.DescribeClientQuotaComponent{Type: component.Type, MatchName: component.Name}
		if component.Name == nil {
			c.MatchType = kmsg.QuotasMatchTypeDefault
		}
		// Brokers disagree about what "any name" matches, so such components are filtered below instead.
		if !component.anyName {
			components = append(components, c)
		}
	}
	connect.AskSeedNext(s.Kgo)
	got, err := kadm.NewClient(s.Kgo).DescribeClientQuotas(ctx, false, components)
	if control.Unsupported(ctx, s.Kgo, kmsg.DescribeClientQuotas, err) {
		return nil, errNoQuotas
	}
	if err != nil {
		return nil, fmt.Errorf("quotas: %w", err)
	}
	out := []configEntry{}
	for _, q := range got {
		var e configEntity
		for _, c := range q.Entity {
			e = append(e, entityComponent{Type: c.Type, Name: c.Name})
		}
		slices.SortFunc(e, compareComponents)
		for _, v := range q.Values {
			if entity.matches(e) {
				out = append(out, configEntry{Entity: e, Key: v.Key, Value: new(formatQuota(v.Value)), Source: sourceQuota})
			}
		}
	}
	return out, nil
}

// ownQuotas returns the quotas of exactly the entity. A user or a client ID also matches each pair that contains it.
func (s session) ownQuotas(ctx context.Context, entity configEntity) ([]configEntry, error) {
	all, err := s.describeQuotas(ctx, entity)
	return slices.DeleteFunc(all, func(e configEntry) bool { return len(e.Entity) != len(entity) }), err
}

func (s session) alterQuotas(ctx context.Context, entity configEntity, changes []keyChange, validateOnly bool) error {
	var entry kmsg.AlterClientQuotasRequestEntry
	for _, c := range entity {
		entry.Entity = append(entry.Entity, kmsg.AlterClientQuotasRequestEntryEntity{Type: c.Type, Name: c.Name})
	}
	for _, c := range changes {
		op := kmsg.AlterClientQuotasRequestEntryOp{Key: c.Key, Remove: c.Value == nil}
		if !op.Remove {
			op.Value, _ = strconv.ParseFloat(*c.Value, 64) // validateChanges has checked the value
		}
		entry.Ops = append(entry.Ops, op)
	}
	req := kmsg.NewPtrAlterClientQuotasRequest()
	req.Entries, req.ValidateOnly = []kmsg.AlterClientQuotasRequestEntry{entry}, validateOnly
	resp, err := req.RequestWith(ctx, s.Brokers)
	switch {
	case err != nil:
		return err
	case len(resp.Entries) != 1:
		return errors.New(`the broker's response omits the entity; run "kcfg describe" to check whether the quota changed`)
	case resp.Entries[0].ErrorCode != 0:
		return fmt.Errorf("%w %s", kerr.ErrorForCode(resp.Entries[0].ErrorCode), *cmp.Or(resp.Entries[0].ErrorMessage, new("")))
	case validateOnly:
		return nil
	}
	return change.ReadBack(ctx, func() (missing []string, err error) {
		stored, err := s.ownQuotas(ctx, entity)
		for _, op := range entry.Ops {
			i := slices.IndexFunc(stored, func(e configEntry) bool { return e.Key == op.Key })
			if isShown := op.Remove && i < 0 || i >= 0 && !op.Remove && *stored[i].Value == formatQuota(op.Value); !isShown {
				missing = append(missing, op.Key)
			}
		}
		return missing, err
	})
}

func formatQuota(value float64) string { return strconv.FormatFloat(value, 'f', -1, 64) }

func (e configEntity) quotaEntity() kadm.ClientQuotaEntity {
	var entity kadm.ClientQuotaEntity
	for _, c := range e {
		entity = append(entity, kadm.ClientQuotaEntityComponent{Type: c.Type, Name: c.Name})
	}
	return entity
}

// checkMaxClientsForQuotas enforces --max-clients for a change that includes quotas.
func (alt *alteration) checkMaxClientsForQuotas(ctx context.Context, s session, maxClients int) error {
	if maxClients < 0 || len(alt.brokerSide) == 0 || !alt.entity.isQuotaEntity() {
		return nil
	}
	clients, err := alt.countQuotaClients(ctx, s)
	if err != nil {
		return change.CountError(err)
	}
	return change.CheckMaxClients(clients, maxClients)
}

// countQuotaClients counts the affected clients, and the members of their groups that do not report.
func (alt *alteration) countQuotaClients(ctx context.Context, s session) (int, error) {
	reports, err := s.Reports(ctx)
	if err != nil {
		return 0, err
	}
	connect.AskSeedNext(s.Kgo)
	quotas, err := kadm.NewClient(s.Kgo).DescribeClientQuotas(ctx, false, nil)
	if err != nil {
		return 0, err
	}
	var keys []string
	// QuotaReaches skips a client if a more specific quota already sets every key. Include the override keys,
	// which no quota sets, so that such a client still counts if the command also changes an override.
	for _, c := range slices.Concat(alt.brokerSide, alt.overrides) {
		keys = append(keys, c.Key)
	}
	index := plan.NewQuotaIndex(quotas)
	var groupNames []string // one for each affected client
	for i := range reports.Clients {
		if c := &reports.Clients[i]; plan.QuotaReaches(c, alt.entity.quotaEntity(), keys, index.Candidates(c)) {
			groupNames = append(groupNames, c.Group)
		}
	}
	described, err := s.DescribeGroups(ctx, groupNames)
	return len(groupNames) + fleet.CountUnreported(described, reports.Clients), err
}
