//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type describedConfig = kmsg.DescribeConfigsResponseResourceConfig

// showConfigs makes the broker describe every resource with the given configs for a while.
func (fx *fixture) showConfigs(d time.Duration, configs ...describedConfig) {
	end := time.Now().Add(d)
	intercept(fx, kmsg.DescribeConfigs, func(req *kmsg.DescribeConfigsRequest) kmsg.Response {
		if time.Now().After(end) {
			return nil
		}
		resp := &kmsg.DescribeConfigsResponse{Version: req.Version}
		for _, r := range req.Resources {
			resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName, Configs: configs})
		}
		return resp
	})
}

func topicValue(key, value string) describedConfig {
	return describedConfig{Name: key, Value: &value, Source: kmsg.ConfigSourceDynamicTopicConfig}
}

func TestAlterWaitsUntilABrokerShowsTheChange(t *testing.T) {
	for _, change := range []string{"--set retention.ms=5", "--delete retention.ms"} {
		for lag, want := range map[time.Duration]int{20 * time.Second: exitOK, time.Hour: exitTimedOut} {
			withCluster(t, func(fx *fixture) {
				fx.showConfigs(lag, topicValue("retention.ms", "4"))
				start := time.Now()
				r := fx.runLine("alter -y --topic orders " + change)
				assert.Equal(fx, want, r.code, r.err)
				assert.GreaterOrEqual(fx, time.Since(start), 20*time.Second)
				if want != exitOK {
					assert.Contains(fx, r.err, "may be stored, but the brokers do not show it for retention.ms")
					assert.NotContains(fx, r.out, "Completed")
				}
			})
		}
	}
}

func TestAlterRecognizesAValueInTheBrokersSpelling(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.showConfigs(time.Hour, topicValue("retention.ms", "10"), topicValue("cleanup.policy", "compact,delete"), topicValue("compression.type", "none"))
		fx.mustRun("alter", "-y", "--topic", "orders", "set", "retention.ms=010", "cleanup.policy=delete, compact", "compression.type=uncompressed")
	})
}

func TestAlterExitsWith4IfItCannotReadAChangeBack(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		intercept(fx, kmsg.AlterClientQuotas, func(req *kmsg.AlterClientQuotasRequest) kmsg.Response {
			return &kmsg.AlterClientQuotasResponse{Version: req.Version, Entries: make([]kmsg.AlterClientQuotasResponseEntry, 1)}
		})
		const quota = " --set producer_byte_rate=5"
		for _, line := range []string{"alter -y --topic orders --set retention.ms=5", "alter -y --user alice" + quota, alterHeartbeat + quota} {
			r := fx.runLine(line)
			assert.Equal(fx, exitTimedOut, r.code, line)
			assert.Contains(fx, r.err, "may be stored", line)
		}
	})
}

func TestAlterFailsForATopicConfigThatRedpandaIgnores(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.showConfigs(time.Hour, topicValue("retention.ms", "5"))
		r := fx.runLine("alter -y --topic orders set retention.ms=5 min.insync.replicas=1")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "the change of min.insync.replicas has no effect")
	}, kfake.ClusterID("redpanda.1"))
}

func TestUnknownKeyStopsOnlyAKeyThatKafkaDoesNotList(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("alter --broker 0 --set plugin.limit=1 --dry-run") // kfake lists a selection of its keys
		fx.showConfigs(time.Hour, describedConfig{Name: "background.threads"}, describedConfig{Name: "plugin.size"})
		for change, want := range map[string]int{
			"--broker-defaults --set background.threads=5":               exitOK,
			"--broker 0 --set plugin.size=1":                             exitOK,
			"--broker 0 --set listener.name.tls.ssl.keystore.location=a": exitOK,
			"--broker 0 --set leader.replication.throttled.rate=1":       exitOK,
			"--broker-defaults --set plugin.limit=1 --force unknown-key": exitOK,
			"--broker-defaults --set backgrund.threads=5":                exitFailed,
			"--broker 0 --delete backgrund.threads":                      exitFailed,
			"--topic orders --delete retention.mss":                      exitFailed,
		} {
			r := fx.runLine("alter --dry-run " + change)
			assert.Equal(fx, want, r.code, "%s: %s", change, r.err)
			if want != exitOK {
				assert.Regexp(fx, "--force unknown-key: .* does not list the key", r.out)
				assert.NotContains(fx, r.out, "no effect")
			}
		}
	})
}

func TestSetupWaitsForASettingThatReachesTheBrokersLate(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --reports-only")
		fx.showConfigs(8*time.Second, topicValue("cleanup.policy", "compact"))
		r := fx.runLine("setup --reports-only")
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Contains(fx, r.out, "cleanup.policy")
		assert.NotContains(fx, r.out, "ignores")
	})
}

func TestTheFormOfKafkaConfigsDescribesOwnValuesAsKeyAndValue(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("--alter --user User:User:alice --add-config producer_byte_rate=7")
		assert.Contains(fx, fx.mustRunLine("--describe --entity-type users --all"), "Configs for user User:alice are:\n  producer_byte_rate=7 ")
		fx.showConfigs(time.Hour, topicValue("retention.ms", "5"), describedConfig{Name: "segment.ms", Value: new("6"), Source: kmsg.ConfigSourceStaticBrokerConfig})
		const own = "Configs for topic orders are:\n  retention.ms=5 sensitive=false\n"
		assert.Equal(fx, own, fx.mustRunLine("--describe --topic orders"))
		assert.Equal(fx, own+"  segment.ms=6 sensitive=false\n", fx.mustRunLine("--describe --topic orders --all"))
	})
}
