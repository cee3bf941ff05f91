package serve

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// weakTopic is one whose leader may acknowledge acks=all alone.
type weakTopic struct {
	Name      string `json:"topic"`
	Replicas  int    `json:"replicas"` // of the partition with the fewest
	MinInSync int    `json:"minInSyncReplicas"`
}

// topics is what is known about those of applications.
type topics struct {
	Weak    []weakTopic `json:"-"` // those that one command repairs come first
	Judged  int         `json:"judged"`
	Denied  int         `json:"denied"`            // the user lacks DescribeConfigs
	Problem string      `json:"problem,omitempty"` // why the last look failed
}

const minInSync = "min.insync.replicas"

func judgeTopics(ctx context.Context, cl *kgo.Client) (out topics, err error) {
	all, err := kadm.NewClient(cl).ListTopics(ctx)
	if err != nil {
		return out, err
	}
	names := slices.DeleteFunc(all.Names(), func(name string) bool { return strings.Contains(name, "_kcfg_") || len(all[name].Partitions) == 0 })
	for some := range slices.Chunk(names, 1000) {
		req := kmsg.NewPtrDescribeConfigsRequest() // kadm would ask for every key
		for _, name := range some {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: []string{minInSync}})
		}
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return out, err
		}
		for _, r := range resp.Resources {
			if errors.Is(kerr.ErrorForCode(r.ErrorCode), kerr.TopicAuthorizationFailed) {
				out.Denied++
			}
			for _, c := range r.Configs {
				if c.Name == minInSync && c.Value != nil {
					out.add(all[r.ResourceName], *c.Value)
				}
			}
		}
	}
	slices.SortFunc(out.Weak, func(a, b weakTopic) int {
		return cmp.Or(min(3, b.Replicas)-min(3, a.Replicas), cmp.Compare(a.Name, b.Name))
	})
	return out, nil
}

func (t *topics) add(d kadm.TopicDetail, least string) {
	one := weakTopic{Name: d.Topic, Replicas: d.Partitions.NumReplicas()}
	one.MinInSync, _ = strconv.Atoi(least)
	for _, p := range d.Partitions {
		one.Replicas = min(one.Replicas, len(p.Replicas))
	}
	if t.Judged++; min(one.MinInSync, one.Replicas) < 2 {
		t.Weak = append(t.Weak, one)
	}
}
