package admin_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/internal/testcluster"
)

// memoryConfigs are the reports topic's cleanup.policy, retention.ms, retention.bytes and min.compaction.lag.ms.
type memoryConfigs [4]string

func memoryConfigsOf(c *testcluster.Cluster) (values memoryConfigs) {
	for i, key := range []string{"cleanup.policy", "retention.ms", "retention.bytes", "min.compaction.lag.ms"} {
		values[i] = setting(c, reportsTopic, key)
	}
	return values
}

// refuseValue makes the cluster reject the requests of the given kinds that set a topic config to value.
func refuseValue(c *testcluster.Cluster, value string, keys ...kmsg.Key) {
	for _, key := range keys {
		c.ControlKey(key.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			switch r := req.(type) {
			case *kmsg.CreateTopicsRequest:
				refused := kmsg.CreateTopicsResponseTopic{Topic: r.Topics[0].Topic, ErrorCode: kerr.PolicyViolation.Code}
				return &kmsg.CreateTopicsResponse{Version: r.Version, Topics: []kmsg.CreateTopicsResponseTopic{refused}}, nil,
					slices.ContainsFunc(r.Topics[0].Configs, func(config kmsg.CreateTopicsRequestTopicConfig) bool { return *config.Value == value })
			case *kmsg.IncrementalAlterConfigsRequest:
				asked := r.Resources[0]
				refused := kmsg.IncrementalAlterConfigsResponseResource{ResourceType: asked.ResourceType, ResourceName: asked.ResourceName, ErrorCode: kerr.InvalidConfig.Code}
				return &kmsg.IncrementalAlterConfigsResponse{Version: r.Version, Resources: []kmsg.IncrementalAlterConfigsResponseResource{refused}}, nil,
					*asked.Configs[0].Value == value
			}
			return nil, nil, false
		})
	}
}

func TestSetupKeepsReportsForDaysOnlyInACompactedTopic(t *testing.T) {
	const policy, hour, days, size, lag = "compact,delete", "3600000", "691200000", "268435456", "1200000"
	remembers, forgets := memoryConfigs{policy, days, size, lag}, memoryConfigs{"delete", hour}
	altering, always := []kmsg.Key{kmsg.IncrementalAlterConfigs}, []kmsg.Key{kmsg.IncrementalAlterConfigs, kmsg.CreateTopics}
	for name, tt := range map[string]struct {
		before    []string // cleanup.policy and retention.ms, if the topic exists
		refused   string
		refusedBy []kmsg.Key
		interval  time.Duration
		want      memoryConfigs
		wantSkip  bool // of the refused value
	}{
		"new":                          {want: remembers},
		"short interval":               {interval: time.Second, want: memoryConfigs{policy, days, size, "300000"}},
		"long interval":                {interval: 24 * time.Hour, want: memoryConfigs{policy, days, size, "345600000"}},
		"upgrade":                      {before: []string{"delete", hour}, want: remembers},
		"other order":                  {before: []string{"delete,compact", hour}, want: memoryConfigs{"delete,compact", days, size, lag}},
		"tiered storage":               {refused: policy, refusedBy: always, want: forgets, wantSkip: true},
		"only at creation, new":        {refused: policy, refusedBy: altering, want: remembers},
		"only at creation, upgrade":    {before: []string{"delete", hour}, refused: policy, refusedBy: altering, want: forgets, wantSkip: true},
		"only later":                   {refused: policy, refusedBy: []kmsg.Key{kmsg.CreateTopics}, want: remembers},
		"lost compaction":              {before: []string{"delete", days}, want: remembers},
		"lost compaction for good":     {before: []string{"delete", days}, refused: policy, refusedBy: always, want: forgets, wantSkip: true},
		"compacts but never deletes":   {before: []string{"compact", hour}, refused: policy, refusedBy: always, want: forgets, wantSkip: true},
		"limited retention":            {before: []string{policy, "604800000"}, refused: days, refusedBy: always, want: memoryConfigs{policy, "604800000", size, lag}, wantSkip: true},
		"limited retention, too short": {before: []string{policy, hour}, refused: days, refusedBy: always, interval: time.Hour, want: memoryConfigs{policy, "14400000", size, "14400000"}, wantSkip: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := testcluster.New(t)
			if tt.before != nil {
				require.NoError(t, c.CreateTopic(reportsTopic, 12, map[string]string{"cleanup.policy": tt.before[0], "retention.ms": tt.before[1]}))
			}
			refuseValue(c, tt.refused, tt.refusedBy...)
			for i := range 2 {
				result, err := adminOf(t, c.PlainClient()).Setup(t.Context(), admin.Setup{Interval: tt.interval})
				require.NoError(t, err)
				got := memoryConfigsOf(c)
				if got[0] == "" {
					got[0] = "delete" // the default
				}
				assert.Equal(t, tt.want, got)
				topic := result.Topics[0]
				if tt.wantSkip {
					require.Len(t, topic.LeftOut, 1)
					assert.Equal(t, tt.refused, topic.LeftOut[0].Value)
				} else {
					assert.Empty(t, topic.LeftOut)
				}
				assert.True(t, i == 0 || len(topic.Settings) == 0, "a repeated setup changes nothing")
			}
		})
	}
}

func TestSetupLetsOldReportsExpireOrSaysWhatARefusalCosts(t *testing.T) {
	settings := map[string]string{"segment.bytes": "4194304", "min.cleanable.dirty.ratio": "0.1", "segment.ms": "900000"}
	for refused, cost := range map[string]string{"segment.bytes": "killed clients", "min.cleanable.dirty.ratio": "time out", "segment.ms": "time out"} {
		c := testcluster.New(t)
		refuseValue(c, settings[refused], kmsg.IncrementalAlterConfigs, kmsg.CreateTopics)
		result, err := adminOf(t, c.PlainClient()).Setup(t.Context(), admin.Setup{})
		require.NoError(t, err)
		require.Len(t, result.Topics[0].LeftOut, 1)
		assert.Contains(t, result.Topics[0].LeftOut[0].Cost, cost)
		for key, value := range settings {
			assert.Equal(t, key != refused, setting(c, reportsTopic, key) == value, "%s, if %s is refused", key, refused)
		}
		assert.Equal(t, "691200000", setting(c, reportsTopic, "retention.ms"))
	}
}

func TestSetupDoesNotCompactReportsIfTheLagCannotFollow(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.DescribeConfigs, kmsg.IncrementalAlterConfigs} {
		c := clusterWithout(t, key)
		result, err := adminOf(t, c.PlainClient()).Setup(t.Context(), admin.Setup{ReportsOnly: true})
		require.NoError(t, err)
		assert.Equal(t, memoryConfigs{"delete", "3600000"}, memoryConfigsOf(c))
		assert.Equal(t, "compact,delete", result.Topics[0].LeftOut[0].Value)
		assert.Contains(t, result.Topics[0].LeftOut[0].Why, key.Name())
	}
}
