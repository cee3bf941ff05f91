//go:build synctests

package cli

import (
	"context"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/internal/kgox"
)

func TestRetentionResetStopsOnlyAChangeThatShortensTheRetention(t *testing.T) {
	const (
		defaults            = "--broker-defaults --set message.max.bytes=5"
		static, clusterWide = kmsg.ConfigSourceStaticBrokerConfig, kmsg.ConfigSourceDynamicDefaultBrokerConfig
	)
	type config = kmsg.DescribeConfigsResponseResourceConfig
	has := func(key, value string, source kmsg.ConfigSource) config {
		return config{Name: key, Value: &value, Source: source}
	}
	month := has("log.retention.hours", "720", static)
	// masked is how Kafka describes a broker that has a dynamic log.retention.ms, and the given key in its properties file.
	masked := func(key, value string) []config {
		configs := []config{has("log.retention.hours", "168", clusterWide), has("log.retention.ms", "5", clusterWide)}
		for i := range configs {
			configs[i].ConfigSynonyms = []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{
				{Name: "log.retention.ms", Value: new("5"), Source: clusterWide},
				{Name: key, Value: &value, Source: static},
				{Name: "log.retention.hours", Value: new("168"), Source: kmsg.ConfigSourceDefaultConfig},
			}
		}
		return configs
	}
	const deletion = "--broker-defaults --delete log.retention.ms"
	old := kversion.V3_6_0()
	for name, tt := range map[string]struct {
		versions   *kversion.Versions
		configs    []config
		args, want string
	}{
		"the default retention":      {old, []config{has("log.retention.hours", "168", static)}, defaults, ""},
		"minutes that are shorter":   {old, []config{month, has("log.retention.minutes", "60", static)}, defaults, ""},
		"milliseconds":               {old, []config{month, has("log.retention.ms", "5", static)}, defaults, ""},
		"milliseconds in the change": {old, []config{month}, defaults + " --set log.retention.ms=5", ""},
		"no default of topics":       {old, []config{month}, "--broker-defaults --set num.io.threads=9", ""},
		"a repeated change":          {old, []config{month, has("message.max.bytes", "5", clusterWide)}, defaults, ""},
		"a fixed release":            {kversion.V3_9_0(), []config{month}, defaults, ""},
		"forced":                     {old, []config{month}, defaults + " --force retention-reset", ""},
		"hours":                      {old, []config{month}, defaults, "log.retention.ms=2592000000"},
		"one broker":                 {old, []config{month}, "--broker 0 --set compression.type=lz4", "log.retention.ms=2592000000"},
		"no limit":                   {old, []config{has("log.retention.hours", "-1", static)}, defaults, "log.retention.ms=-1"},
		"masked hours":               {old, masked("log.retention.hours", "720"), deletion, "replace the deletion with --set log.retention.ms=2592000000"},
		"masked minutes":             {old, masked("log.retention.minutes", "43200 "), deletion, "log.retention.ms=2592000000"},
		"masked by a variable":       {old, masked("log.retention.hours", "${env:HOURS}"), deletion, "log.retention.ms=-1"},
		"masked hours that are few":  {old, masked("log.retention.hours", "24"), deletion, ""},
		"unreadable":                 {old, nil, defaults, "could not check"},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				intercept(fx, kmsg.DescribeConfigs, func(r *kmsg.DescribeConfigsRequest) kmsg.Response {
					described := kmsg.DescribeConfigsResponseResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "0", Configs: tt.configs}
					if tt.configs == nil {
						described.ErrorCode = kerr.ClusterAuthorizationFailed.Code
					}
					return &kmsg.DescribeConfigsResponse{Version: r.Version, Resources: []kmsg.DescribeConfigsResponseResource{described}}
				})
				isSent := false
				intercept(fx, kmsg.IncrementalAlterConfigs, func(*kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
					isSent = true
					return nil
				})
				r := fx.runLine("alter -y " + tt.args)
				assert.Equal(fx, tt.want == "", isSent, r.err)
				assert.Contains(fx, r.out+r.err, tt.want)
			}, kfake.MaxVersions(tt.versions))
		})
	}
}

func TestSetupCreatesTopicsOnFewBrokersOnlyIfTransactionsWork(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		var down atomic.Bool
		fx.failRequests(kmsg.InitProducerID, kerr.CoordinatorNotAvailable, &down)
		fx.mustRunLine("setup --topics-prefix healthy.")
		down.Store(true)
		assert.Contains(fx, fx.runLine("setup").err, "transactions need 3 brokers")
		assert.Nil(fx, fx.kfake.TopicInfo("_kcfg_dynamic_configs"))
		assert.Nil(fx, fx.kfake.TopicInfo("_kcfg_clients"))

		fx.dropTopic("healthy._kcfg_clients")
		assert.NotEqual(fx, exitOK, fx.runLine("setup --topics-prefix healthy.").code)
		assert.Nil(fx, fx.kfake.TopicInfo("healthy._kcfg_clients"))
		fx.mustRunLine("setup --reports-only") // needs no transactions
	})
}

func TestReportsOnlySetupCountsTheBrokersThatAreDown(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		withFeature(fx, eligibleLeaders, 0).editMetadata(func(resp *kmsg.MetadataResponse) {
			if t := &resp.Topics[0]; *t.Topic == "__consumer_offsets" {
				t.Partitions = []kmsg.MetadataResponseTopicPartition{{Replicas: []int32{0, 1, 2}, ISR: []int32{0}}}
			}
		})
		assert.Contains(fx, fx.runLine("setup --reports-only").err, "INVALID_REPLICATION_FACTOR")
		assert.Nil(fx, fx.kfake.TopicInfo("_kcfg_clients"))
		fx.mustRunLine("setup --reports-only --replicas 1")
	}, kfake.SeedTopics(1, "__consumer_offsets"))
}

// The bootstrap server is in staging, but the address that its broker advertises leads to prod.
func TestNoChangeFollowsAnAdvertisedAddressIntoAnotherCluster(t *testing.T) {
	withCluster(t, func(prod *fixture) {
		var network kfake.VirtualNetwork
		staging := kfake.MustCluster(kfake.NumBrokers(1), kfake.ClusterID("staging"), kfake.ListenFn(network.Listen), kfake.SeedTopics(1, "orders"))
		defer staging.Close()
		toProd, err := kgo.NewClient(prod.clientOpts...)
		require.NoError(prod, err)
		defer toProd.Close()
		for _, key := range []kmsg.Key{kmsg.IncrementalAlterConfigs, kmsg.AlterClientQuotas, kmsg.DescribeACLs, kmsg.CreateACLs, kmsg.CreateTopics} {
			intercept(prod, key, func(kmsg.Request) kmsg.Response {
				assert.Fail(prod, "prod has received "+key.Name())
				return nil
			})
		}
		const seed = "localhost:1"
		fx := prod.withOpts(kgo.MaxVersions(kversion.V3_9_0()), kgo.SeedBrokers(seed), kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
			if addr == seed {
				return network.DialContext(ctx, "tcp", staging.ListenAddrs()[0])
			}
			return kgox.Dialer(toProd)(ctx, "tcp", prod.kfake.ListenAddrs()[0])
		}))
		for _, line := range []string{"--topic orders --set retention.ms=1", "--broker-defaults --set num.io.threads=9", "--user alice --set producer_byte_rate=9"} {
			fx.mustRunLine("alter -y " + line)
		}
		fx.mustRunLine("acls --application User:orders --if-no-acl deny --apply")
		for _, line := range []string{"alter -y --broker 0 --set num.io.threads=9", "setup", "setup --reports-only"} {
			r := fx.runLine(line + " --timeout 5s")
			assert.NotEqual(fx, exitOK, r.code, line)
			assert.Contains(fx, r.err, `leads to cluster "prod" instead of "staging"`, line)
		}
	}, kfake.ClusterID("prod"))
}

func TestAdminSetupDropsLostOverridesOnlyOnRequest(t *testing.T) {
	withCanary(t, "", func(fx *fixture, _ func()) {
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		adm, err := admin.New(cl)
		require.NoError(fx, err)
		setUp := func(s admin.Setup) error {
			_, err := adm.Setup(fx.Context(), s)
			return err
		}
		require.NoError(fx, setUp(admin.Setup{}))
		fx.dropTopic("_kcfg_dynamic_configs")
		require.NoError(fx, setUp(admin.Setup{ReportsOnly: true}))
		require.ErrorIs(fx, setUp(admin.Setup{}), admin.ErrLostOverrides)
		require.NoError(fx, setUp(admin.Setup{DropLostOverrides: true}))
	})
}

func TestTheManualListsEveryGuard(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/changes.md")
	require.NoError(t, err)
	for _, guard := range plan.Guards() {
		assert.Contains(t, string(page), "\n| `"+guard+"` | ")
	}
}

func TestAChangeFetchesTheOldOverridesOnce(t *testing.T) {
	withCanary(t, "", func(fx *fixture, report func()) {
		id := fx.kfake.TopicInfo("_kcfg_dynamic_configs").TopicID
		fromStart := 0
		intercept(fx, kmsg.Fetch, func(r *kmsg.FetchRequest) kmsg.Response {
			if topic := r.Topics[0]; topic.TopicID == id && topic.Partitions[0].FetchOffset == 0 {
				fromStart++
			}
			return nil
		})
		for i, line := range []string{setAcksAll + " --percent 60 -y", confirmYes, "undo 6 -y"} {
			fx.mustRunLine(line)
			assert.Equal(fx, i+1, fromStart, line)
			time.Sleep(2 * time.Minute)
			report()
		}
	})
}
