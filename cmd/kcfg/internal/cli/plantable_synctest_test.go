//go:build synctests

package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/demo"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const planSessionTimeout = "alter --user alice --set session.timeout.ms=60000 --dry-run"

func TestPlanSaysHowManyRebalancingGroupsItOmits(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		planWithGroups := func(n int) string {
			var reports []pushconfig.Report
			for i := range n {
				reports = append(reports, newReport(fmt.Sprint(i), func(r *pushconfig.Report) { r.Group = fmt.Sprint("group-", i) }))
			}
			fx.produceReports(reports...)
			out := fx.mustRun(splitArgs(planSessionTimeout)...)
			assert.Equal(fx, 20, strings.Count(out, "rebalances once"))
			return out
		}
		assert.NotContains(fx, planWithGroups(20), "that will also rebalance")
		assert.Contains(fx, planWithGroups(21), "Not shown: 1 group that will also rebalance.")
		assert.Contains(fx, planWithGroups(23), "Not shown: 3 groups that will also rebalance.")
	})
}

func TestPlanMentionsMembersWithoutAReport(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		assert.NotContains(fx, fx.mustRun(splitArgs(planSessionTimeout)...), "without a report")

		member, err := kgo.NewClient(append(fx.clientOpts, kgo.ConsumerGroup("billing"), kgo.ConsumeTopics(demo.Topics()[0]))...)
		require.NoError(fx, err)
		defer member.Close()
		time.Sleep(10 * time.Second)
		assert.Contains(fx, fx.mustRun(splitArgs(planSessionTimeout)...), "The change may also affect 1 member without a report in the same groups.")
	})
}
