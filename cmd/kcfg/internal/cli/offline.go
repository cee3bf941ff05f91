package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/internal/control"
)

// offlinePartitionGuard is not in plan.Guards, because it applies to no change of overrides.
const offlinePartitionGuard = "offline-partition"

const offlineManual = `"A partition has no leader" (docs/recovery.md#a-partition-has-no-leader)`

// checkOfflinePartitions implements offlinePartitionGuard. If the check fails, the error does not advise --force,
// because a timeout is a sign of the very outage in which the change does harm.
func (a *app) checkOfflinePartitions(ctx context.Context, s session, alt *alteration, force []string) error {
	changesKey := slices.ContainsFunc(alt.brokerSide, func(c keyChange) bool { return c.Key == control.MinInSyncKey })
	if !changesKey || slices.Contains(force, offlinePartitionGuard) {
		return nil
	}
	var topics []string // none stands for all
	resource := alt.entity.resource()
	switch {
	case resource.Type == kmsg.ConfigResourceTypeTopic:
		topics = []string{resource.Name}
	case resource != admin.Resource{Type: kmsg.ConfigResourceTypeBroker}:
		return nil // with eligible leader replicas, Kafka refuses the key for a single broker
	}
	atRisk, denied, err := control.TopicsAtRisk(ctx, seedRequestor{s.cl}, topics...)
	switch {
	case err != nil:
		return fmt.Errorf("nothing was changed: could not check whether every partition has a leader: %w", err)
	case len(atRisk) > 0:
		return offlinePartitionError(atRisk)
	case denied:
		a.warn("could not check whether every partition has a leader, because you lack Describe on the topic; "+
			"changing %s can keep a partition without a leader offline; see %s", control.MinInSyncKey, offlineManual)
	}
	return nil
}

func offlinePartitionError(topics []string) error {
	subject := "topic " + output.Quote(topics[0]) + " has"
	if len(topics) > 1 {
		subject = pluralize(len(topics), "topic") + " have"
	}
	return fmt.Errorf("nothing was changed: %s a partition without a leader. Changing %s now can keep such a partition offline "+
		"after its brokers return, and lose its records. Bring the brokers back, and then repeat the command; see %s. "+
		"Add --force %s only if you can afford to lose every such partition", subject, control.MinInSyncKey, offlineManual, offlinePartitionGuard)
}

// seedRequestor sends each request to the bootstrap server that has answered, because a random broker may be silent.
type seedRequestor struct{ cl *kgo.Client }

func (r seedRequestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	connect.AskSeedNext(r.cl)
	return r.cl.Request(ctx, req)
}
