package serve

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/probe"
	"github.com/kcfg-go/kcfg/internal/control"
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

// checkTopics finds the weak topics of the cluster. It ignores kcfg's own topics.
func checkTopics(ctx context.Context, cl *kgo.Client) (out topicCheck, err error) {
	all, err := kadm.NewClient(cl).ListTopics(ctx)
	if err == nil && len(all) == 0 {
		// kgo caches the empty answer of a broker that is still starting. Asking for operations bypasses that cache.
		all, err = kadm.NewClient(cl).ListTopics(kadm.WithAuthorizedOps(ctx))
		err = cmp.Or(err, control.CheckListing(cl))
	}
	if err != nil {
		return out, err
	}
	names := slices.DeleteFunc(all.Names(), func(name string) bool { return strings.Contains(name, "_kcfg_") || len(all[name].Partitions) == 0 })
	for batch := range slices.Chunk(names, 1000) {
		values, denied, err := probe.MinInSync(ctx, cl, batch...)
		if err != nil {
			return out, err
		}
		out.Denied += len(denied)
		for _, name := range batch { // withheld names are equal, so sorting does not fix their order
			if minInSync, ok := values[name]; ok {
				out.add(all[name], minInSync)
			}
		}
	}
	// Three replicas are enough to raise min.insync.replicas to 2, so higher counts sort like 3.
	slices.SortFunc(out.Weak, func(a, b weakTopic) int {
		return cmp.Or(min(3, b.Replicas)-min(3, a.Replicas), cmp.Compare(a.Name, b.Name))
	})
	return out, nil
}

func (t *topicCheck) add(d kadm.TopicDetail, minInSync int) {
	topic := weakTopic{Name: d.Topic, Replicas: d.Partitions.NumReplicas(), MinInSync: minInSync}
	for _, p := range d.Partitions {
		topic.Replicas = min(topic.Replicas, len(p.Replicas))
	}
	t.Checked++
	if min(topic.MinInSync, topic.Replicas) < 2 {
		withhold(sensitive.CheckIdentity, &topic.Name)
		t.Weak = append(t.Weak, topic)
	}
}
