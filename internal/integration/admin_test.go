package integration_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestSetupMakesBothTopicsAndRunAgainChangesNothing(t *testing.T) {
	t.Parallel()
	c := setUp(t, "setup.", admin.Setup{Interval: 2 * time.Second})
	before, err := c.admin.Overrides(t.Context())
	require.NoError(t, err)
	assert.Equal(t, 2*time.Second, before.Header.Interval())
	again, err := c.admin.Setup(t.Context(), admin.Setup{})
	require.NoError(t, err)
	assert.Equal(t, []admin.TopicResult{{Name: c.reports}, {Name: c.overrides}}, again.Topics, "Kafka has all settings as they were set")
	after, err := c.admin.Overrides(t.Context())
	require.NoError(t, err)
	assert.Equal(t, before, after)

	cl := c.client(c.opts(kgo.ClientID("clock")))
	require.NoError(t, cl.Refresh(t.Context()))
	told := fmt.Sprintf(`"logAppendTimeMs":%d,`, c.listed(t, "clock")[0].At.UnixMilli())
	await(t, func(t *assert.CollectT) { // Kafka writes its log after the answer
		all, err := c.Requests("clock")
		require.NoError(t, err)
		require.True(t, slices.ContainsFunc(all, func(r kafkatest.Request) bool { return strings.Contains(string(r.Response), told) }))
	})
}

// records returns what the topic of the overrides has from an offset on, at least one record.
func (c *cluster) records(t require.TestingT, from int64) []*kgo.Record {
	cl, err := kgo.NewClient(c.opts(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{c.overrides: {0: kgo.NewOffset().At(from)}}))...)
	require.NoError(t, err)
	defer cl.Close()
	fetches := cl.PollFetches(c.t.Context())
	require.NoError(t, fetches.Err())
	return fetches.Records()
}

func TestATopicOfOverridesThatWasMadeAgainChangesNoClient(t *testing.T) {
	t.Parallel()
	c := setUp(t, "again.", admin.Setup{Interval: time.Second})
	one := map[string]string{dynconfig.Acks: "1"}
	c.override(one)
	cl := c.client(c.opts(kgo.ClientID("app")))
	c.awaitApplied(one, cl)
	records := c.records(t, 0)
	removed := &dynconfig.Override{Entity: app, Key: dynconfig.Acks}
	key, value := removed.Encode(c.listed(t, "app")[0].Cluster)
	records = append(records, &kgo.Record{Topic: c.overrides, Key: key, Value: value})

	_, err := c.kafka.DeleteTopic(t.Context(), c.overrides)
	require.NoError(t, err)
	await(t, func(t *assert.CollectT) { // the name is free a little later
		_, err := c.kafka.CreateTopic(c.t.Context(), 1, 3, nil, c.overrides)
		require.NoError(t, err)
	})
	require.NoError(t, c.AwaitTopic(t.Context(), c.overrides))
	require.NoError(t, c.bare(c.opts(kgo.ProducerBatchCompression(kgo.NoCompression()))).ProduceSync(t.Context(), records...).FirstErr())
	await(t, func(t *assert.CollectT) { require.ErrorContains(t, cl.Refresh(c.t.Context()), "it was recreated") })
	o, _ := cl.Status().Override(dynconfig.Acks)
	assert.True(t, o.State == pushconfig.Applied && o.InForce == "1", o)
}

func TestCompactionKeepsOverrides(t *testing.T) {
	t.Parallel()
	c := setUp(t, "compact.", admin.Setup{})
	bytes := 2
	c.override(map[string]string{dynconfig.FetchMinBytes: strconv.Itoa(bytes)})
	first := c.records(t, 1)[0].Offset
	c.override(map[string]string{dynconfig.Acks: "1"})
	all := admin.Resource{Type: kmsg.ConfigResourceTypeBroker}
	c.alter(all, "log.cleaner.backoff.ms", new("100"))
	defer c.alter(all, "log.cleaner.backoff.ms", nil)
	for key, value := range map[string]string{"segment.ms": "100", "min.cleanable.dirty.ratio": "0.01", "min.compaction.lag.ms": "0"} {
		c.alter(topicConfigs(c.overrides), key, &value)
	}
	for c.records(t, first)[0].Offset == first {
		bytes++
		c.override(map[string]string{dynconfig.FetchMinBytes: strconv.Itoa(bytes)}) // begins a segment
	}
	cl := c.client(c.opts(kgo.ClientID("app"), kgo.ConsumeTopics(c.orders)))
	require.NoError(t, cl.Refresh(t.Context()))
	for key, want := range map[string]string{dynconfig.Acks: "1", dynconfig.FetchMinBytes: strconv.Itoa(bytes)} {
		o, _ := cl.Status().Override(key)
		assert.Equal(t, want, o.Value)
	}
}

func topicConfigs(name string) admin.Resource {
	return admin.Resource{Type: kmsg.ConfigResourceTypeTopic, Name: name}
}

// config describes one key of a resource.
func (c *cluster) config(t require.TestingT, r admin.Resource, key string) admin.Config {
	described, err := c.admin.DescribeConfigs(c.t.Context(), r)
	require.NoError(t, err)
	if i := slices.IndexFunc(described[0].Configs, func(one admin.Config) bool { return one.Key == key }); i >= 0 {
		return described[0].Configs[i]
	}
	return admin.Config{} // the cluster has only what was set
}

func change(r admin.Resource, key string, value *string) admin.ConfigAlteration {
	op := kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: value}
	if value == nil {
		op.Op = kadm.DeleteConfig
	}
	return admin.ConfigAlteration{Resource: r, Ops: []kadm.AlterConfig{op}}
}

// alter sets a key, or without a value returns it to its default.
func (c *cluster) alter(r admin.Resource, key string, value *string) {
	c.t.Helper()
	_, err := c.admin.AlterConfigs(c.t.Context(), false, change(r, key, value))
	require.NoError(c.t, err)
}

func TestConfigurationsGoThereAndBack(t *testing.T) {
	t.Parallel()
	c := setUp(t, "configs.", admin.Setup{})
	for _, tt := range []struct {
		resource admin.Resource
		key      string
		source   kmsg.ConfigSource
	}{
		{topicConfigs(c.orders), "retention.ms", kmsg.ConfigSourceDynamicTopicConfig},
		{admin.Resource{Type: kmsg.ConfigResourceTypeBroker, Name: "2"}, "log.segment.delete.delay.ms", kmsg.ConfigSourceDynamicBrokerConfig},
		{admin.Resource{Type: kmsg.ConfigResourceTypeBroker}, "log.segment.delete.delay.ms", kmsg.ConfigSourceDynamicDefaultBrokerConfig},
		{admin.Resource{Type: kmsg.ConfigResourceTypeGroupConfig, Name: "configs"}, "consumer.session.timeout.ms", kmsg.ConfigSourceGroupConfig},
	} {
		if c.Version() < "4" && tt.resource.Type == kmsg.ConfigResourceTypeGroupConfig {
			continue // it has none
		}
		before := c.config(t, tt.resource, tt.key)
		_, err := c.admin.AlterConfigs(t.Context(), true, change(tt.resource, tt.key, new("51000")))
		require.NoError(t, err)
		c.alter(tt.resource, tt.key, new("52000"))
		await(t, func(t *assert.CollectT) { // brokers learn of changes one by one
			got := c.config(t, tt.resource, tt.key)
			require.NotNil(t, got.Value)
			require.Equal(t, "52000", *got.Value, tt.resource)
			require.Equal(t, tt.source, got.Source)
		})
		c.alter(tt.resource, tt.key, nil)
		await(t, func(t *assert.CollectT) { require.Equal(t, before, c.config(t, tt.resource, tt.key)) })
	}
}

func TestWhatKafkaRefusesChangesNothingAndIsExplained(t *testing.T) {
	t.Parallel()
	c := setUp(t, "refused.", admin.Setup{})
	broker := admin.Resource{Type: kmsg.ConfigResourceTypeBroker, Name: "1"}
	for _, validateOnly := range []bool{true, false} {
		got, err := c.admin.AlterConfigs(t.Context(), validateOnly,
			change(broker, "log.dirs", new("/other-place")),
			change(admin.Resource{Type: kmsg.ConfigResourceTypeBroker}, "node.id", new("4711")),
			change(topicConfigs(c.orders), "retention.ms", new("not-a-number")),
			change(topicConfigs("missing"), "retention.ms", new("52000")))
		require.Error(t, err)
		for i, key := range []string{"log.dirs", "node.id"} {
			readOnly, ok := errors.AsType[*cfgerrors.ReadOnlyConfigError](got[i].Err)
			require.True(t, ok, got[i].Err)
			assert.Equal(t, []string{key}, readOnly.Keys)
		}
		_, invalid := errors.AsType[*cfgerrors.InvalidConfigError](got[2].Err)
		assert.True(t, invalid, got[2].Err)
		assert.ErrorContains(t, got[3].Err, "UNKNOWN_TOPIC_OR_PARTITION")
		for _, value := range []string{"other-place", "4711", "not-a-number"} {
			assert.NotContains(t, err.Error(), value)
		}
	}
	secret := c.config(t, broker, "listener.name.sasl_plaintext.plain.sasl.jaas.config") // has the passwords
	assert.True(t, secret.Sensitive && secret.Value == nil)
}
