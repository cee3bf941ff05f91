//go:build synctests

package cli

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// dryRunChange returns the change of key in the JSON of "kcfg alter --dry-run".
func (fx *fixture) dryRunChange(args, key string) map[string]any {
	fx.Helper()
	var p struct{ Changes []map[string]any }
	require.NoError(fx, json.Unmarshal([]byte(fx.mustRun(splitArgs("alter --dry-run -o json "+args)...)), &p))
	i := slices.IndexFunc(p.Changes, func(c map[string]any) bool { return c["key"] == key })
	require.NotEqual(fx, -1, i, args)
	return p.Changes[i]
}

func TestDryRunOfBrokerDefaultsFailsOnRedpanda(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, change := range []string{"--set log.retention.ms=1000", "--delete log.retention.ms -o json"} {
			r := fx.runLine("alter --broker-defaults --dry-run " + change)
			assert.Equal(fx, exitFailed, r.code)
			assert.Contains(fx, r.out, "log.retention.ms")
			assert.Contains(fx, r.err, "rpk")
			assert.NotContains(fx, r.err, "setup")
		}
		fx.mustRunLine("alter --topic orders --set retention.ms=1000 --dry-run")
		fx.mustRunLine("alter -y --broker-defaults --set log.retention.ms=1000")
	}, kfake.ClusterID("redpanda.1"))
}

func TestDryRunShowsOnlyTheQuotaOfTheNamedEntity(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const key = "consumer_byte_rate"
		const change = " --set " + key + "=9000"
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		users, clientIDs := []string{"--user alice", "--user-defaults"}, []string{"--client-id orders", "--client-defaults"}
		quota := 1000
		for _, user := range users {
			for _, clientID := range clientIDs {
				quota++
				pair := user + " " + clientID
				fx.mustRunLine(fmt.Sprintf("alter -y %s --set %s=%d", pair, key, quota))
				assert.Equal(fx, fmt.Sprint(quota), fx.dryRunChange(pair+change, key)["now"], pair)
			}
		}
		for _, entity := range slices.Concat(users, clientIDs) {
			assert.Nil(fx, fx.dryRunChange(entity+change, key)["now"], entity)
			fx.mustRunLine("alter -y " + entity + " --set " + key + "=5000")
			planned := fx.dryRunChange(entity+change, key)
			assert.Equal(fx, "5000", planned["now"], entity)
			assert.NotContains(fx, planned, "inherited", entity)
			fx.mustRunLine("alter -y " + entity + " --delete " + key)
			assert.Regexp(fx, key+" +- +9000\n", fx.mustRun(splitArgs("alter --dry-run "+entity+change)...), entity)
		}
		for _, entity := range []string{"--user alice", "--client-id orders"} {
			assert.Nil(fx, fx.dryRunChange(entity+change+" --set heartbeat.interval.ms=2000", key)["now"], "with an override")
			assert.Equal(fx, 2, strings.Count(fx.mustRun(splitArgs("describe "+entity)...), key), "describe lists the pairs")
		}
	})
}

// kfake does not tell a broker's configs from the default entity's, so this test supplies the sources. Package e2e
// checks them on Kafka.
func TestDryRunMarksAValueAsInheritedByItsSource(t *testing.T) {
	const (
		builtIn        = kmsg.ConfigSourceDefaultConfig
		static         = kmsg.ConfigSourceStaticBrokerConfig
		brokerDefaults = kmsg.ConfigSourceDynamicDefaultBrokerConfig
		broker         = kmsg.ConfigSourceDynamicBrokerConfig
	)
	for _, tt := range []struct {
		entity, key string
		inherited   []kmsg.ConfigSource
	}{
		{"--topic orders", "retention.ms", []kmsg.ConfigSource{builtIn, static, brokerDefaults, broker}},
		{"--group billing", "consumer.session.timeout.ms", []kmsg.ConfigSource{builtIn, static, brokerDefaults, broker}},
		{"--client-metrics all", "interval.ms", []kmsg.ConfigSource{builtIn, static, brokerDefaults, broker}},
		{"--broker 0", "log.retention.ms", []kmsg.ConfigSource{builtIn, static, brokerDefaults}},
		{"--broker-defaults", "log.retention.ms", []kmsg.ConfigSource{builtIn}},
	} {
		for source := kmsg.ConfigSource(-1); source <= kmsg.ConfigSourceGroupConfig+1; source++ { // includes unknown sources
			withCluster(t, func(fx *fixture) {
				intercept(fx, kmsg.DescribeConfigs, func(req *kmsg.DescribeConfigsRequest) kmsg.Response {
					resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
					for _, r := range req.Resources {
						resp.Resources = append(resp.Resources, kmsg.DescribeConfigsResponseResource{
							ResourceType: r.ResourceType, ResourceName: r.ResourceName,
							Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: tt.key, Value: new("45000"), Source: source}},
						})
					}
					return resp
				})
				var want any
				if slices.Contains(tt.inherited, source) {
					want = true
				}
				planned := fx.dryRunChange(tt.entity+" --delete "+tt.key, tt.key)
				assert.Equal(fx, want, planned["inherited"], "%s, source %d", tt.entity, source)
				assert.Equal(fx, "45000", planned["now"])
			})
		}
	}
}

func TestDryRunSaysHowToInheritAKeyAgain(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const change = "alter --topic orders --set retention.ms=5 --set cleanup.policy=compact --delete retention.bytes --dry-run"
		fx.mustRunLine("alter -y --topic orders --set cleanup.policy=delete") // equals the default
		fx.runGolden("dry-run-inherited", splitArgs(change)...)

		assert.NotContains(fx, fx.mustRun(splitArgs("alter --topic orders --set retention.ms=5 --alter")...), "inherit")
		assert.NotContains(fx, fx.mustRun(splitArgs(change)...), "retention.ms is inherited")
		fx.mustRunLine("alter -y --topic orders --delete retention.ms")
		fx.runGolden("dry-run-inherited", splitArgs(change)...)
	})
}

func TestDryRunShowsLongAndEmptyValues(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const alter = "alter -y --client-metrics all --set metrics="
		long := strings.Repeat("org.apache.kafka.producer.,", 10) + "org.apache.kafka.consumer."
		assert.Contains(fx, fx.mustRun(splitArgs(alter+long+" --dry-run")...), "  "+long+"\n")
		fx.mustRunLine(alter + long)
		assert.Contains(fx, fx.mustRun(splitArgs(alter+" --dry-run")...), "  "+long+`  ""`+"\n", "an empty value is no delete")
		assert.Contains(fx, fx.mustRun(splitArgs(alter+strings.Repeat(long+",", 20)+long+" --dry-run")...), "...\n")
	})
}
