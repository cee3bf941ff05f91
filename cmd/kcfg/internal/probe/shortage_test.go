package probe

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// scriptedCluster has topics with five replicas and min.insync.replicas=3. kfake cannot take a replica out of sync.
type scriptedCluster struct {
	partitions map[string][]kmsg.MetadataResponseTopicPartition
	failsAt    int // the number of the request that fails
	requests   int
	denials    int
}

func (c *scriptedCluster) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	if c.requests++; c.requests == c.failsAt {
		return nil, io.EOF
	}
	if req, ok := req.(*kmsg.MetadataRequest); ok {
		resp := new(kmsg.MetadataResponse)
		for _, t := range req.Topics {
			described := kmsg.MetadataResponseTopic{Topic: t.Topic, Partitions: c.partitions[*t.Topic]}
			if *t.Topic == "hidden" {
				c.denials++
				described.ErrorCode = kerr.TopicAuthorizationFailed.Code
			}
			resp.Topics = append(resp.Topics, described)
		}
		return resp, nil
	}
	resp := new(kmsg.DescribeConfigsResponse)
	for _, r := range req.(*kmsg.DescribeConfigsRequest).Resources {
		described := kmsg.DescribeConfigsResponseResource{ResourceName: r.ResourceName}
		if r.ResourceName == "denied" {
			c.denials++
			described.ErrorCode = kerr.TopicAuthorizationFailed.Code
		} else {
			described.Configs = []kmsg.DescribeConfigsResponseResourceConfig{{Name: r.ConfigNames[0], Value: new("3")}}
		}
		resp.Resources = append(resp.Resources, described)
	}
	return resp, nil
}

func failuresOn(problem string, topics ...string) []fleet.Failure {
	r := &pushconfig.Report{RejectedTopics: map[string][]string{"acks": topics}}
	return []fleet.Failure{fleet.FailureOf(r, &fleet.KeyState{Override: pushconfig.Override{Key: "acks", Problem: problem}})}
}

func TestShortagesAreThoseThatALowerSettingEnds(t *testing.T) {
	partition := func(leader int32, inSync int) kmsg.MetadataResponseTopicPartition {
		return kmsg.MetadataResponseTopicPartition{Leader: leader, Replicas: make([]int32, 5), ISR: make([]int32, inSync)}
	}
	partitions := map[string][]kmsg.MetadataResponseTopicPartition{
		"enough":     {partition(0, 5), partition(0, 3)},
		"short":      {partition(0, 5), partition(0, 2), partition(0, 3)},
		"leaderless": {partition(0, 3), partition(-1, 1)},
		"both":       {partition(0, 2), partition(-1, 1)},
		"denied":     {partition(0, 1)},
	}
	failures := failuresOn("NOT_ENOUGH_REPLICAS", "enough", "short", "leaderless", "both", "denied", "deleted")
	c := &scriptedCluster{partitions: partitions}
	short := fleet.Shortage{InSync: 2, Replicas: 5, Needed: 3}
	found := Shortages(t.Context(), c, failures, nil)
	denied := fleet.Shortage{MissingACL: "DescribeConfigs", DeniedAt: found["denied"].DeniedAt}
	assert.Equal(t, fleet.Shortages{"short": short, "both": short, "denied": denied}, found)
	assert.Equal(t, 2, c.requests)

	Shortages(t.Context(), c, failuresOn("CORRUPT_MESSAGE", "short"), nil)
	assert.Equal(t, 2, c.requests, "no client reports missing replicas")
	for _, failsAt := range []int{1, 2} {
		assert.Empty(t, Shortages(t.Context(), &scriptedCluster{partitions: partitions, failsAt: failsAt}, failures, nil))
	}
}

func TestReportsOutageNeedsAPartitionThatRejectsWrites(t *testing.T) {
	type partitions = []kmsg.MetadataResponseTopicPartition
	partition := func(leader int32, inSync, replicas int) kmsg.MetadataResponseTopicPartition {
		return kmsg.MetadataResponseTopicPartition{Leader: leader, Replicas: make([]int32, replicas), ISR: make([]int32, inSync)}
	}
	for name, tt := range map[string]struct {
		partitions   partitions
		failsAt      int
		want         string
		wantRequests int
	}{
		"healthy":                  {partitions{partition(0, 5, 5)}, 0, "^$", 1},
		"a rolling restart":        {partitions{partition(0, 3, 5), partition(0, 4, 5)}, 0, "^$", 2},
		"fewer replicas in all":    {partitions{partition(0, 1, 1)}, 0, "^$", 1},
		"no leader":                {partitions{partition(-1, 1, 5)}, 0, "^$", 1}, // the read of the reports fails instead
		"no topic":                 {nil, 0, "^$", 1},
		"one partition is short":   {partitions{partition(0, 4, 5), partition(0, 2, 5), partition(0, 1, 1)}, 0, "^topic a._kcfg_clients has 2 of 5 replicas in sync and needs 3", 2},
		"the metadata are unknown": {partitions{partition(0, 2, 5)}, 1, "^$", 1},
		"unknown during a restart": {partitions{partition(0, 4, 5)}, 2, "^$", 2},
		"the setting is unknown":   {partitions{partition(0, 2, 5)}, 2, "2 of 5 replicas in sync, .* may be unable to report", 2},
	} {
		c := &scriptedCluster{partitions: map[string]partitions{"a._kcfg_clients": tt.partitions}, failsAt: tt.failsAt}
		assert.Regexp(t, tt.want, ReportsOutage(t.Context(), c, "a."), name)
		assert.Equal(t, tt.wantRequests, c.requests, name)
	}
}
