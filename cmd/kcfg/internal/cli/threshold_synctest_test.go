//go:build synctests

package cli

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestTextNamesTheGroupsOfACanaryAndOnlyDataHasItsThreshold(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		for _, group := range []string{"billing", "mail"} {
			fx.produceReports(newReport(group, func(r *pushconfig.Report) { r.Group = group }))
		}
		plan := fx.mustRunLine("alter --client-id orders --set session.timeout.ms=60000 --percent 50 --for 1h -y")
		trial := fx.storedOverrides().All[0].Trial
		require.NotEqual(fx, trial.Covers("billing"), trial.Covers("mail"))
		group := map[bool]string{true: "billing", false: "mail"}[trial.Covers("billing")]
		assert.Contains(fx, plan, "The canary takes whole groups: 1 of 2 clients, in the group "+group+".")
		assert.NotContains(fx, plan, "%")

		for line, want := range map[string]string{
			"status":                           dynconfig.SessionTimeout + "=60000 for the group " + group + " until",
			"history":                          "60000 for a canary (started)",
			"describe --entity-type overrides": "trial of 60000 for a canary",
			"undo LAST --dry-run":              "for a canary",
			"confirm --dry-run":                "for a canary",
			"show " + group:                    "60000",
			"clients":                          "60000",
		} {
			r := fx.runLine(line)
			assert.Contains(fx, r.out, want, line)
			assert.NotContains(fx, r.out+r.err, "%", line)
		}
		assert.Contains(fx, fx.exportedYAML(), fmt.Sprint("percent: ", trial.Percent))
		assert.Contains(fx, fx.runLine("status -o json").out, fmt.Sprintf("60000 for %d%%", trial.Percent))
	})
}

func TestAPlanTellsTheCanaryOfAFileFromTheStoredOne(t *testing.T) {
	withFetchingClient(t, func(fx *fixture, merge func(string) string) {
		fx.runSteps(merge, "value: 5, "+halfEntry, "value: 5", "undo LAST -y") // the trial is back, by hand
		out := fx.mustRunLine(merge("value: 5, trial: {value: 9, percent: 90}"))
		assert.Contains(fx, out, "the cluster has 9 for a canary, else 5, and the file has 9 for a canary (percent: 90), else 5.")
	})
}
