//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDescribeListsSCRAMCredentials(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer cl.Close()
		_, err = kadm.NewClient(cl).AlterUserSCRAMs(fx.Context(), nil, []kadm.UpsertSCRAM{{User: "alice", Mechanism: kadm.ScramSha512, Iterations: 8192, Password: "hunter2"}})
		require.NoError(fx, err)
		for _, entity := range []string{"--user alice", "--entity-type users"} {
			assert.Contains(fx, fx.mustRunLine("--describe "+entity), "user alice are:\n  SCRAM-SHA-512=iterations=8192 ")
		}
		for _, entity := range []string{"--user bob", "--user-defaults", "--user alice --client-id orders"} {
			assert.Equal(fx, "Nothing is set.\n", fx.mustRunLine("--describe "+entity))
		}
	})
}

func TestDescribeWarnsSoonIfItCannotReadSCRAMCredentials(t *testing.T) {
	for _, isSilent := range []bool{false, true} {
		withCluster(t, func(fx *fixture) {
			fx.mustRunLine("setup")
			fx.kfake.ControlKey(kmsg.DescribeUserSCRAMCredentials.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				fx.kfake.KeepControl()
				if isSilent {
					return nil, nil, true
				}
				return &kmsg.DescribeUserSCRAMCredentialsResponse{Version: r.GetVersion(), ErrorCode: kerr.ClusterAuthorizationFailed.Code}, nil, true
			})
			start := time.Now()
			r := fx.runLine("--describe --user alice")
			assert.Equal(fx, exitOK, r.code, r.err)
			assert.Contains(fx, r.err, "SCRAM credentials are not shown")
			assert.LessOrEqual(fx, time.Since(start), 2*time.Second)
		})
	}
}

func TestDescribeWorksWithoutTheQuotaAPI(t *testing.T) {
	for _, offered := range []bool{false, true} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			fx.produceReports(newReport("one", nil))
			require.Equal(t, exitOK, fx.runLine(alterHeartbeat).code)
			want := fx.mustRun("describe", "--entity-type", "users")
			if offered {
				intercept(fx, kmsg.DescribeClientQuotas, func(r *kmsg.DescribeClientQuotasRequest) kmsg.Response {
					return &kmsg.DescribeClientQuotasResponse{Version: r.Version, ErrorCode: kerr.UnsupportedVersion.Code}
				})
			} else {
				fx.disableRequest(kmsg.DescribeClientQuotas)
			}
			r := fx.runLine("describe --entity-type users")
			assert.Equal(t, exitOK, r.code, r.err)
			assert.Equal(t, want, r.out)
			assert.Contains(t, r.err, "quotas are not shown")
			assert.Equal(t, exitFailed, fx.runLine("describe --entity-type ips").code)
		})
	}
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

func TestDescribeDoesNotTakeAStartingBrokerForAnEmptyCluster(t *testing.T) {
	for _, entityType := range []string{"topics", "groups"} {
		withCluster(t, func(fx *fixture) {
			answerAsStarting(fx.kfake, 2, 2)
			r := fx.run("describe", "--entity-type", entityType)
			assert.Equal(fx, exitFailed, r.code, entityType)
			assert.Contains(fx, r.err, "still starting", entityType)
		})
	}
}

func TestDescribeWarnsOfAMissingOverridesTopicInEveryFormat(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("describe --user alice -o json")
		fx.dropTopic("_kcfg_dynamic_configs")
		assert.Contains(fx, fx.mustRunLine("describe --user alice"), "overrides topic was not found")
		for _, format := range []string{"json", "yaml"} {
			r := fx.runLine("describe --user alice -o " + format)
			assert.Equal(fx, exitOK, r.code)
			assert.Contains(fx, r.err, "overrides topic was not found")
		}
	})
}
