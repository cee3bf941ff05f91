//go:build synctests

package cli

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const blocksDeletion = "Blocked unless you add --force deletes-records"

func TestALongerRetentionPassesAndItsRevertIsGuarded(t *testing.T) {
	for _, change := range []string{"--topic orders --set retention.ms=30d", "--broker-defaults --set log.retention.ms=30d"} {
		withCluster(t, func(fx *fixture) {
			assert.Contains(fx, fx.mustRunLine("alter --dry-run -o json "+change), `"then": "2592000000"`)
			out := fx.mustRunLine("alter -y " + change)
			assert.Regexp(fx, `^On kfake \(localhost:\d+\):\n.*\n.* 604800000 \(1w\) \[inherited\] +2592000000 \(30d\)\n`, out)
			assert.Contains(fx, out, "it will meet the guard deletes-records")
			assert.NotContains(fx, out, "--force")
			r := fx.runLine(revertLine.FindStringSubmatch(out)[1] + " -y")
			assert.Equal(fx, exitFailed, r.code)
			assert.Contains(fx, r.out, blocksDeletion)
			assert.Contains(fx, fx.mustRunLine("alter -y -o json "+strings.Replace(change, "30d", "-1", 1)), `"revertGuard": "deletes-records"`)
		})
	}
}

func TestADeleteShowsTheRetentionThatABrokerHasInHours(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		intercept(fx, kmsg.DescribeConfigs, func(req *kmsg.DescribeConfigsRequest) kmsg.Response {
			r := req.Resources[0]
			configs := []describedConfig{topicValue("retention.ms", "-1"), topicValue("cleanup.policy", "delete")}
			if r.ResourceType == kmsg.ConfigResourceTypeBroker {
				configs = []describedConfig{{Name: "log.retention.ms"}, {Name: "log.retention.hours", Value: new("720"), Source: kmsg.ConfigSourceStaticBrokerConfig}}
			}
			return &kmsg.DescribeConfigsResponse{Version: req.Version, Resources: []kmsg.DescribeConfigsResponseResource{{ResourceType: r.ResourceType, ResourceName: r.ResourceName, Configs: configs}}}
		})
		out := fx.blockedPlan("alter --topic orders --delete retention.ms")
		assert.Regexp(fx, `retention.ms +-1 +2592000000 \(30d\) \[inherited\]\n`, out)
		assert.Contains(fx, out, blocksDeletion)
	})
}

func TestATopicIsComparedWithWhatItInheritsOnEachBroker(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		_, _, err := fx.kfake.AddNode(1, 9093)
		require.NoError(fx, err)
		intercept(fx, kmsg.DescribeConfigs, func(req *kmsg.DescribeConfigsRequest) kmsg.Response { // kfake's brokers share their configs
			if req.Resources[0].ResourceName != "1" {
				return nil
			}
			described := kmsg.DescribeConfigsResponseResource{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1", Configs: []describedConfig{
				{Name: "log.retention.hours", Value: new("720"), Source: kmsg.ConfigSourceStaticBrokerConfig},
				{Name: "log.retention.bytes", Value: new("5"), Source: kmsg.ConfigSourceDynamicBrokerConfig},
			}}
			return &kmsg.DescribeConfigsResponse{Version: req.Version, Resources: []kmsg.DescribeConfigsResponseResource{described}}
		})
		assert.Contains(fx, fx.blockedPlan("alter --topic orders --set retention.ms=14d"), "on broker 1 falls from 2592000000 (30d)")
		fx.mustRunLine("alter --topic orders --set retention.ms=30d --dry-run")

		fx.mustRunLine("alter -y --topic orders --set retention.bytes=-1")
		out := fx.blockedPlan("alter --topic orders --delete retention.bytes")
		assert.Regexp(fx, `retention.bytes +-1 +\[inherited\]\n`, out)
		assert.Contains(fx, out, "on broker 1 falls from -1 to 5")
	})
}

func TestATopicsOwnDescriptionDecidesIfBrokersDoNotTellTheirValues(t *testing.T) {
	for name, configs := range map[string][]describedConfig{
		"denied": nil, "silent": nil, "empty": nil,
		"other values": {{Name: "log.retention.hours", Value: new("1"), Source: kmsg.ConfigSourceStaticBrokerConfig}},
	} {
		withCluster(t, func(fx *fixture) {
			fx.kfake.ControlKey(kmsg.DescribeConfigs.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				fx.kfake.KeepControl()
				asked := r.(*kmsg.DescribeConfigsRequest).Resources[0]
				if isBroker := asked.ResourceType == kmsg.ConfigResourceTypeBroker; !isBroker || name == "silent" {
					return nil, nil, isBroker
				}
				described := kmsg.DescribeConfigsResponseResource{ResourceType: asked.ResourceType, ResourceName: asked.ResourceName, Configs: configs}
				if name == "denied" {
					described.ErrorCode = kerr.ClusterAuthorizationFailed.Code
				}
				return &kmsg.DescribeConfigsResponse{Version: r.GetVersion(), Resources: []kmsg.DescribeConfigsResponseResource{described}}, nil, true
			})
			assert.Contains(fx, fx.blockedPlan("alter --topic orders --set retention.ms=1d"), "falls from 604800000 (1w)", name)
			start := time.Now()
			fx.mustRunLine("alter -y --topic orders --set retention.ms=30d")
			assert.Less(fx, time.Since(start), 4*time.Second, name)
		})
	}
}

func TestDeletesRecordsCountsOlderRecordsIfItCanInTime(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		const line = "alter --topic orders --set retention.ms=86400"
		assert.Contains(fx, fx.blockedPlan(line), "about 0 older records")
		for range 3 {
			time.Sleep(time.Hour)
			require.NoError(fx, cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
		}
		assert.Regexp(fx, `falls from 604800000 \(1w\) to 86400 \(1m26s400ms\).* about 2 older records`, fx.blockedPlan(line))

		fx.ignoreRequests(kmsg.ListOffsets)
		start := time.Now()
		assert.NotContains(fx, fx.blockedPlan(line), "older")
		assert.InDelta(fx, 2, time.Since(start).Seconds(), 0.2)
		assert.NotContains(fx, fx.mustRunLine(line+" -y --force deletes-records"), "will meet the guard")
	})
}

func TestTheFormOfKafkaConfigsOnlyWarnsOfAValueThatItSets(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		r := fx.runLine("--alter --topic orders --add-config retention.ms=1")
		assert.Equal(fx, exitOK, r.code)
		assert.Equal(fx, "Completed updating config for topic orders.\n", r.out)
		assert.Contains(fx, r.err, "Warning: retention.ms of topic orders falls")
		fx.mustRunLine("--alter --topic orders --delete-config retention.ms")

		fx.mustRunLine("--alter --topic orders --add-config retention.ms=-1")
		r = fx.runLine("--alter --topic orders --delete-config retention.ms")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, blocksDeletion)
	})
}

func TestDeletesRecordsBlocksIfItCannotReadTheValues(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		assert.Contains(fx, fx.blockedPlan("alter --topic orders --set retention.ms=30d"), "may delete records")
		assert.Equal(fx, exitOK, fx.runLine("alter --topic orders --set retention.ms=-1 --dry-run").code)
	})
}

func TestAlterKeepsTheConfigsThatAnOverridesTopicNeeds(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const topic = "team._kcfg_dynamic_configs"
		const alter = "alter -y --topic " + topic
		fx.mustRunLine("setup --topics-prefix team.")
		fx.mustRunLine(alter + " --set min.insync.replicas=1 --set retention.ms=1 --set message.timestamp.type=LogAppendTime")
		for _, change := range []string{
			"--set cleanup.policy=delete --force deletes-records", "--alter --add-config cleanup.policy=[compact,delete]", "--delete cleanup.policy",
			"--set message.timestamp.type=CreateTime", "--alter --delete-config message.timestamp.type",
		} {
			r := fx.runLine(alter + " " + change)
			assert.Equal(fx, exitUsage, r.code, change)
			assert.Contains(fx, r.err, "holds kcfg's overrides", change)
		}
		fx.setTopicConfigs(topic, "cleanup.policy=delete")
		assert.NotContains(fx, fx.mustRunLine(alter+" --set cleanup.policy=compact"), "To revert")
	})
}

func TestARefusedOverrideGetsNoAdviceAboutQuotas(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.produceReports(newReport("one", nil))
		fx.mustRunLine("alter -y --user-defaults --set consumer_byte_rate=5000")
		r := fx.runLine("alter -y --user alice --set session.timeout.ms=5000")
		assert.Contains(fx, r.err, "Force refused-by-all only if the value is for clients that start later.")
		assert.NotContains(fx, r.out+r.err, "quota")

		assert.Contains(fx, fx.mustRunLine("alter --dry-run --user alice --set session.timeout.ms=30000"), "alice has a quota")
		r = fx.runLine("alter -y --client-id orders --set consumer_byte_rate=1000")
		assert.Contains(fx, r.out+r.err, "only if you are about to delete that quota")
	})
}

func TestAQuotaThatNoClientWouldGetIsRefused(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const quota = "alter --client-id orders --set producer_byte_rate=1000"
		fx.mustRunLine("setup")
		fx.produceReports(newReport("one", nil))
		fx.mustRunLine("alter -y --user-defaults --set consumer_byte_rate=5000")
		fx.mustRunLine(quota + " --dry-run")
		fx.mustRunLine("alter -y --user-defaults --set producer_byte_rate=5000")
		for _, flags := range []string{" -y", " --alter", " -y --set heartbeat.interval.ms=2000"} {
			r := fx.runLine(quota + flags)
			assert.Equal(fx, exitFailed, r.code, flags)
			assert.Regexp(fx, "refused-by-all: .*of user <default> takes precedence", r.out+r.err, flags)
		}
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeClientQuotas}, Err: kerr.ClusterAuthorizationFailed, Count: 1})
		r := fx.runLine(quota + " -y")
		assert.Equal(fx, exitOK, r.code)
		assert.Contains(fx, r.err, "could not check")
	})
}

func TestARevertOmitsAKeyThatKafkaHasRemoved(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		inherited := describedConfig{Name: "min.insync.replicas", Value: new("2"), Source: kmsg.ConfigSourceStaticBrokerConfig}
		fx.showConfigs(time.Minute, inherited, describedConfig{Name: "message.format.version", IsSensitive: true, Source: kmsg.ConfigSourceDynamicTopicConfig})
		intercept(fx, kmsg.IncrementalAlterConfigs, func(req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
			req.Resources[0].Configs = req.Resources[0].Configs[2:] // kfake knows neither of the removed keys
			return nil
		})
		r := fx.runLine(lowerOrders + " --delete message.format.version --delete message.downconversion.enable --timeout 2m")
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, r.out, "run:\n  kcfg alter --topic orders --delete min.insync.replicas\n")
	})
}

func TestApplyRefusesTheExportOfAClusterWithAnotherName(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --name staging")
		fx.produceReports(newReport("one", nil))
		fx.mustRunLine("alter -y --user alice --set session.timeout.ms=1m")
		export := fx.mustRunLine("export")
		assert.Equal(fx, fx.mustRunLine(exportOverrides), export)
		assert.Contains(fx, export, "60000")
		staging := fx.writeTempFile(export)
		fx.mustRunLine("apply -y " + staging)

		assert.Contains(fx, fx.runLine("setup --name production").err, `correct or remove "name"`)
		empty := fx.writeTempFile("{version: 1, cluster: kfake, name: production, overrides: []}")
		for _, files := range []string{staging, empty + " " + staging} {
			fx.assertRefused("apply -y "+files, exitFailed, `correct or remove its "name"`)
		}
		nameless := strings.NewReplacer("name:", "#", "60000", "90s").Replace(export)
		assert.Regexp(fx, `60000 \(1m\) +90000 \(1m30s\)`, fx.mustRunLine("apply -y "+fx.writeTempFile(nameless)))
		assert.Equal(fx, []string{"session.timeout.ms=90000"}, fx.storedValues())
	})
}

func TestCheckEndsWithTheTopicsThatAcknowledgeOneCopy(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.produceReports(newReport("one", nil))
		assert.Regexp(fx, `violate a rule.\nNote: (\d+) of \d+ topics can acknowledge acks=all with one copy.*\n$`, fx.mustRunLine("check"))
		assert.Contains(fx, fx.mustRunLine("check -o json"), "with one copy")

		fx.ignoreRequests(kmsg.DescribeConfigs)
		start := time.Now()
		assert.NotContains(fx, fx.mustRunLine("check"), "one copy")
		assert.InDelta(fx, 2, time.Since(start).Seconds(), 0.2)
	})
}

func TestCheckTakesRequiredAcksForAMisspelling(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, text := range []string{
			"linger.ms=5\nrequired-acks=1", "requiredAcks=1", "kafka.producer.required-acks=1", "app.kafka.linger.ms=5\napp.kafka.requiredAcks=1",
			"acks=all\nbilling.requiredAcks=1",
		} {
			r := fx.runLine("check " + fx.writeTempFile(text))
			assert.Equal(fx, exitUsage, r.code, text)
			assert.Contains(fx, r.err, "did you mean acks?", text)
		}
		fx.mustRunLine("check --own-key billing.requiredAcks " + fx.writeTempFile("acks=all\nbilling.requiredAcks=1"))
	})
}
