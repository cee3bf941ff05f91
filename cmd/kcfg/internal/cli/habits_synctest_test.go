//go:build synctests

package cli

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestEveryFlagForATimeAcceptsDays(t *testing.T) {
	root := new(app).rootCommand()
	checked := 0
	for _, cmd := range append(root.Commands(), root) {
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() == "duration" {
				checked++
				require.NoError(t, f.Value.Set("1d"))
				assert.Equal(t, "24h0m0s", f.Value.String(), "%s --%s", cmd.Name(), f.Name)
			}
		})
	}
	assert.Greater(t, checked, 3)
	withCluster(t, func(fx *fixture) {
		const trial = alterHeartbeat + " --force unknown-target --dry-run --timeout 1d --for "
		fx.mustRun("setup")
		assert.Contains(fx, fx.mustRunLine(trial+"1d"), "At 2000-01-02T00:0")
		assert.Contains(fx, fx.mustRunLine(trial+"1.5h"), "At 2000-01-01T01:3")
		fx.assertRefused(trial+"0d", exitUsage, "greater than zero")
		fx.assertRefused(trial+"1D", exitUsage, "the units are")
	})
}

func TestAMistypedTimeGetsTheListOfUnits(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		file := fx.writeTempFile("{version: 1, cluster: kfake, overrides: [{user: a, key: session.timeout.ms, value: 1M}]}")
		for _, line := range []string{
			"alter --topic orders --set retention.ms=7D", "--alter --broker-defaults --add-config log.retention.ms=1.5h",
			"alter --user a --set session.timeout.ms=60S", "apply " + file,
		} {
			fx.assertRefused(line, exitUsage, "the units are ms, s, m for minutes, h, d, w and y")
		}
	})
}

func TestTheFormOfKafkaConfigsRefusesALossByATimeWithAUnit(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const alter = "--alter --topic orders "
		for _, line := range []string{
			alter + "--add-config retention.ms=6m", alter + "--add-config-file " + fx.writeTempFile("retention.ms=6m"),
			"--alter --broker-defaults --add-config log.retention.ms=6m",
		} {
			r := fx.runLine(line)
			assert.Equal(fx, exitFailed, r.code, line)
			assert.Regexp(fx, blocksDeletion+".* m means minutes", r.err, line)
		}
		fx.mustRunLine(alter + "--add-config retention.ms=30d")
		fx.mustRunLine(alter + "--add-config retention.ms=6m --force deletes-records")
	})
}

func TestALowerCompactionLagIsRefusedForACompactedTopic(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const lower = "alter --topic orders --set min.compaction.lag.ms=1h"
		fx.setTopicConfigs("orders", "min.compaction.lag.ms=86400000")
		fx.mustRunLine(lower + " --dry-run")
		fx.setTopicConfigs("orders", "cleanup.policy=compact")
		assert.Contains(fx, fx.blockedPlan(lower), blocksDeletion+": min.compaction.lag.ms of topic orders falls from 86400000 (1d)")
		assert.Contains(fx, fx.blockedPlan("alter --topic orders --delete min.compaction.lag.ms"), blocksDeletion)
		assert.Contains(fx, fx.mustRunLine("alter -y --topic orders --set min.compaction.lag.ms=2d"), "it will meet the guard")
	})
}

func TestThePlanNamesAHigherQuotaThatStopsApplying(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("alter -y --client-id orders --set producer_byte_rate=52428800")
		const line, want = "alter --user-defaults --set producer_byte_rate=1048576", "producer_byte_rate=52428800 of client-id orders, which stops applying"
		assert.Contains(fx, fx.mustRunLine(line+" --dry-run"), want)
		assert.Contains(fx, fx.runLine(line+" --alter").err, want)
	})
}

func TestThePlanShowsAnEmptyInheritedValue(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const key = "leader.replication.throttled.replicas"
		intercept(fx, kmsg.DescribeConfigs, func(req *kmsg.DescribeConfigsRequest) kmsg.Response {
			r := req.Resources[0]
			configs := []describedConfig{{Name: key, Value: new(""), Source: kmsg.ConfigSourceDefaultConfig}}
			return &kmsg.DescribeConfigsResponse{Version: req.Version, Resources: []kmsg.DescribeConfigsResponseResource{{ResourceType: r.ResourceType, ResourceName: r.ResourceName, Configs: configs}}}
		})
		assert.Contains(fx, fx.runLine("alter --dry-run --topic orders --set "+key+"=0:1").out, key+`  "" [inherited]  0:1`)
	})
}

func TestOnlyTheFlagBrokersGrantsAlterConfigsOnTheCluster(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const acls = "acls --if-no-acl deny "
		operator := fx.mustRunLine(acls + "--operator ci")
		assert.NotContains(fx, operator, "AlterConfigs")
		assert.Contains(fx, fx.mustRunLine(acls+"--operator ci --brokers"), "--operation AlterConfigs --cluster")

		var reads strings.Builder
		for line := range strings.Lines(operator) {
			if !strings.Contains(line, "--operation Write") {
				reads.WriteString(line)
			}
		}
		assert.Equal(fx, reads.String(), fx.mustRunLine(acls+"--viewer ci"))
		assert.NotRegexp(fx, "User:web.*(Write|Alter)", fx.mustRunLine(acls+"--viewer web --operator ci --brokers --topic orders"))
		assert.Equal(fx, exitUsage, fx.runLine(acls+"--viewer web --brokers").code)

		r := fx.runLine("acls --if-no-acl allow --viewer web") // the caller is anonymous
		assert.Equal(fx, exitFailed, r.code, "a viewer must not become the owner of the topics")
		assert.Empty(fx, r.out)
	})
}

func TestADeniedChangeOfTheClusterNamesTheFlagBrokers(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		denied := kerr.ClusterAuthorizationFailed.Code
		intercept(fx, kmsg.AlterClientQuotas, func(req *kmsg.AlterClientQuotasRequest) kmsg.Response {
			return &kmsg.AlterClientQuotasResponse{Version: req.Version, Entries: []kmsg.AlterClientQuotasResponseEntry{{ErrorCode: denied}}}
		})
		intercept(fx, kmsg.IncrementalAlterConfigs, func(req *kmsg.IncrementalAlterConfigsRequest) kmsg.Response {
			r := kmsg.IncrementalAlterConfigsResponseResource{ErrorCode: denied, ResourceType: req.Resources[0].ResourceType, ResourceName: req.Resources[0].ResourceName}
			return &kmsg.IncrementalAlterConfigsResponse{Version: req.Version, Resources: []kmsg.IncrementalAlterConfigsResponseResource{r}}
		})
		for line, want := range map[string]bool{
			"--user a --set producer_byte_rate=1": true, "--broker-defaults --set log.retention.ms=-1": true, "--topic orders --set segment.ms=1h": false,
		} {
			r := fx.runLine("alter -y " + line)
			assert.Equal(fx, exitNotAuthorized, r.code, line)
			assert.Equal(fx, want, strings.Contains(r.err, "--brokers"), r.err)
		}
	})
}

func TestAClientWithoutAReportMayLackItsACLs(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for _, target := range []string{"--client-id orders", "--all-users", "--user alice --client-id orders"} {
			r := fx.runLine("alter -y --set acks=all " + target)
			assert.Equal(fx, exitFailed, r.code, target)
			assert.Contains(fx, r.out+r.err, "whose user lacks kcfg's ACLs", target)
		}
	})
}
