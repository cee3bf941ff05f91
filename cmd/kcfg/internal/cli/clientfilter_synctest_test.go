//go:build synctests

package cli

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAGroupFilterCountsTheMembersThatDoNotReport(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		for range 3 {
			cl, err := kgo.NewClient(slices.Concat(fx.clientOpts, []kgo.Opt{kgo.ClientID("orders"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("payments")})...)
			require.NoError(fx, err)
			fx.Cleanup(cl.Close)
		}
		time.Sleep(time.Minute)
		fx.assertExit("clients --group billing", exitOK, "group billing has 3 members without a report, out of 3")
		fx.assertExit("check --group billing", exitFailed, "3 members without a report")
		fx.mustRunLine("clients --group other")

		fx.produceReports(newReport("one", nil), newReport("two", nil))
		fx.assertExit("clients --group billing --where nothing -o json", exitOK, "1 member without a report")
		fx.produceReports(newReport("three", nil))
		fx.mustRunLine("clients --group billing")

		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeGroups, kmsg.ConsumerGroupDescribe}, Err: kerr.GroupAuthorizationFailed, Count: -1})
		fx.mustRunLine("clients --group billing")
		fx.assertExit("clients --group other", exitOK, "may have members that do not report")
	})
}

func TestASearchForAnUnknownStateOrRuleIsAnError(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		own := fx.writeTempFile("rules: [{name: own, require: producer}]")
		for search, want := range map[string]string{`"faling" in overrides`: "did you mean failing?", `"own" in violations`: `unknown rule "own"`} {
			r := fx.run("clients", "--where", search)
			assert.Equal(fx, exitUsage, r.code, search)
			assert.Contains(fx, r.err, want)
		}
		fx.mustRun("clients", "--where", `"own" in violations`, "--rules", own)
	})
}

func TestCheckHasNoVerdictIfAnAllowListMayHideThatARuleApplies(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		check := "check --rules " + fx.writeTempFile("rules: [{name: own, severity: error, when: fetch.max.bytes > 9, require: fetch.min.bytes > 1}]")
		fx.produceReports(newReport("one", nil))
		fx.mustRunLine(check)
		fx.produceReports(newReport("one", func(r *pushconfig.Report) { r.Partial = true }))
		fx.assertExit(check, exitFailed, "own has no verdict without fetch.max.bytes")
	})
}
