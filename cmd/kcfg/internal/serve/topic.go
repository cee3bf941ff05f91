package serve

import (
	"cmp"
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/probe"
	"github.com/kcfg-go/kcfg/sensitive"
)

// weakTopic is a topic whose leader may acknowledge an acks=all write before any other replica has it.
type weakTopic struct {
	Name      string `json:"topic"`
	Replicas  int    `json:"replicas"` // the lowest replica count of any partition
	MinInSync int    `json:"minInSyncReplicas"`
}

// topicCheck is the result of checking the replication of the applications' topics.
type topicCheck struct {
	Weak    []weakTopic `json:"-"` // topics that need only a higher min.insync.replicas come first
	Checked int         `json:"judged"`
	Denied  int         `json:"denied"`            // topics for which the user lacks DescribeConfigs
	Problem string      `json:"problem,omitempty"` // why the last check failed
	// Warnings describes the reports topics that need more than one replica or are too large to read, and the overrides
	// topics whose records expire.
	Warnings []string `json:"warnings,omitempty"`
}

// checkTopics finds the weak topics of the cluster.
func checkTopics(ctx context.Context, cl *kgo.Client) (topicCheck, error) {
	found, err := probe.CheckReplication(ctx, cl)
	out := topicCheck{Checked: found.Checked, Denied: found.Denied}
	for _, topic := range found.Weak {
		withhold(sensitive.CheckIdentity, &topic.Name)
		out.Weak = append(out.Weak, weakTopic(topic))
	}
	// Three replicas are enough to raise min.insync.replicas to 2, so higher counts sort like 3.
	slices.SortFunc(out.Weak, func(a, b weakTopic) int {
		return cmp.Or(min(3, b.Replicas)-min(3, a.Replicas), cmp.Compare(a.Name, b.Name))
	})
	return out, err
}
