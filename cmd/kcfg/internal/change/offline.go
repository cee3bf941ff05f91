package change

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/internal/control"
)

const offlineManual = `"A partition has no leader" (docs/recovery.md#a-partition-has-no-leader)`

// offlinePartitions implements the guard plan.OfflinePartition. If the check fails, the error does not advise --force,
// because a timeout is a sign of the very outage in which the change does harm.
func (s *Session) offlinePartitions(ctx context.Context, alt admin.ConfigAlteration) (out plan.Findings, err error) {
	if !slices.ContainsFunc(alt.Ops, func(op kadm.AlterConfig) bool { return op.Name == control.MinInSyncKey }) {
		return nil, nil
	}
	var topics []string // none stands for all
	switch {
	case alt.Resource.Type == kmsg.ConfigResourceTypeTopic:
		topics = []string{alt.Resource.Name}
	case alt.Resource != admin.Resource{Type: kmsg.ConfigResourceTypeBroker}:
		return nil, nil // with eligible leader replicas, Kafka refuses the key for a single broker
	}
	atRisk, denied, err := control.TopicsAtRisk(ctx, seedRequestor{s.Kgo}, topics...)
	switch {
	case err != nil:
		return nil, fmt.Errorf("could not check whether every partition has a leader: %w", err)
	case len(atRisk) > 0:
		subject := "topic " + output.Quote(atRisk[0]) + " has"
		if len(atRisk) > 1 {
			subject = output.Plural(len(atRisk), "topic") + " have"
		}
		out.Block(plan.OfflinePartition, fmt.Sprintf("%s a partition without a leader. Changing %s now can keep such a partition offline "+
			"after its brokers return, and lose its records. Bring the brokers back, and then repeat the command; see %s. "+
			"Add --force %s only if you can afford to lose every such partition", subject, control.MinInSyncKey, offlineManual, plan.OfflinePartition))
	case denied:
		out.Block(plan.OfflinePartition, fmt.Sprintf("could not check whether every partition has a leader, because you lack Describe on the topic. "+
			"Changing %s can keep a partition without a leader offline; see %s. "+
			"Add --force %s only if you know that every partition has a leader", control.MinInSyncKey, offlineManual, plan.OfflinePartition))
	}
	return out, nil
}

// seedRequestor sends each request to the bootstrap server that has answered, because a random broker may be silent.
type seedRequestor struct{ cl *kgo.Client }

func (r seedRequestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	connect.AskSeedNext(r.cl)
	return r.cl.Request(ctx, req)
}
