//go:build synctests

package cli

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/change"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// planForAlice returns the plan for overrides of the user alice. Each override is written as key=value, or as
// key=value/previous.
func planForAlice(state *change.State, overrides ...string) *planView {
	var changed []dynconfig.Override
	for _, text := range overrides {
		key, value, _ := strings.Cut(text, "=")
		value, before, _ := strings.Cut(value, "/")
		o := dynconfig.Override{Entity: dynconfig.User("alice"), Key: key}
		if value != "" {
			o.Standing = &value
		}
		if before != "" {
			o.Before.Standing = &before
		}
		changed = append(changed, o)
	}
	return newPlanView(change.New(state, changed))
}

func stateWith(reports ...pushconfig.Report) *change.State {
	state := &change.State{Cluster: plan.Cluster{Now: time.Now()}}
	state.Header = dynconfig.Header{Name: "prod-eu", IntervalMillis: 300_000}
	for _, r := range reports {
		state.Clients = append(state.Clients, admin.ClientReport{Report: r, At: time.Now()})
	}
	return state
}

func TestPlanCountsClientsAndGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var reports []pushconfig.Report
		for i := range 50 {
			reports = append(reports, newReport(fmt.Sprint(i), func(r *pushconfig.Report) {
				if i < 3 {
					r.Limits.MinSessionTimeoutMillis = 90_000
				}
				if i%10 == 0 {
					r.Group = fmt.Sprint("group-", i)
					r.Configs = append(r.Configs, configs("partition.assignment.strategy=cooperative-sticky")...)
				} else {
					r.Configs = append(r.Configs, configs("partition.assignment.strategy=range")...)
				}
			}))
		}
		fx := &fixture{T: t}
		var out bytes.Buffer
		printer := output.Printer{Out: &out, Format: output.Formats()[0]}
		require.NoError(t, printer.Print(nil, planForAlice(stateWith(reports...), "session.timeout.ms=60000/50000", "acks=1").table))
		fx.assertGolden("plan-groups", out.String())
	})
}

func TestPlanIsNotBlockedIfATrialClientAlreadyUsesTheValue(t *testing.T) {
	trial := dynconfig.Trial{Value: new("30000"), Percent: 1}
	for !trial.Covers("tried") {
		trial.Percent++
	}
	other := "other"
	for trial.Covers(other) {
		other += "-"
	}
	p := change.New(stateWith(
		newReport("1", func(r *pushconfig.Report) { r.Group = "tried" }),
		newReport("2", func(r *pushconfig.Report) {
			r.Group = other
			r.Limits.MinSessionTimeoutMillis = 90_000
		}),
	), []dynconfig.Override{{Entity: dynconfig.User("alice"), Key: "session.timeout.ms", Setting: dynconfig.Setting{Standing: trial.Value}, Before: dynconfig.Setting{Trial: &trial}}})
	require.Len(t, p.Clients, 1)
	assert.Equal(t, pushconfig.Refused, p.Clients[0].State)
	set, _, err := new(app).readRules("")
	require.NoError(t, err)
	p.Check(&p.State.Cluster, set)
	assert.NotContains(t, p.Findings.Blocking(nil), "refused-by-all")
}

func TestPlanWarnsOfAShorterSessionForAUserWithAQuota(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		plan := func(millis string) string {
			return fx.mustRun("alter", "--user", "alice", "--set", "session.timeout.ms="+millis, "--dry-run")
		}
		fx.mustRun("alter", "-y", "--user", "bob", "--set", "consumer_byte_rate=1000")
		for _, entity := range []string{"--user alice", "--entity-type users --entity-default", "--entity-type clients --entity-name orders"} {
			assert.NotContains(t, plan("30000"), "quota", entity)
			fx.mustRun(splitArgs("alter -y --set consumer_byte_rate=1000 " + entity)...)
			assert.Contains(t, plan("30000"), "user alice has a quota", entity)
			assert.NotContains(t, plan("60000"), "quota", entity)
			fx.mustRun(splitArgs("alter -y --delete consumer_byte_rate " + entity)...)
		}
	})
}

func TestSuspendProceedsWhileTheReportsHaveNoLeader(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		fx.mustRun(splitArgs("alter --user alice --set heartbeat.interval.ms=2005 --yes")...)
		fx.kfake.ControlKey(kmsg.ListOffsets.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fx.kfake.KeepControl()
			requestedTopic := r.(*kmsg.ListOffsetsRequest).Topics[0]
			failed := make([]kmsg.ListOffsetsResponseTopicPartition, len(requestedTopic.Partitions))
			for i := range failed {
				failed[i].Partition = requestedTopic.Partitions[i].Partition
				failed[i].ErrorCode = kerr.LeaderNotAvailable.Code
			}
			topics := []kmsg.ListOffsetsResponseTopic{{Topic: requestedTopic.Topic, Partitions: failed}}
			return &kmsg.ListOffsetsResponse{Version: r.GetVersion(), Topics: topics}, nil, requestedTopic.Topic == "_kcfg_clients"
		})
		assert.NotEqual(t, exitOK, fx.run("suspend", "--yes", "--max-clients", "5").code)
		r := fx.run("suspend", "--yes")
		assert.Equal(t, exitOK, r.code, r.err)
		assert.Contains(t, r.err, "some clients are missing")
		assert.Equal(t, exitOK, fx.run("resume", "--yes").code)
	})
}

func TestAPlanNotesThatItDropsAFallbackInUse(t *testing.T) {
	const set = "alter --user alice --set session.timeout.ms="
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("one", nil))
		for _, value := range []string{"120000", "900000", "600000 --dry-run"} {
			assert.NotContains(fx, fx.mustRunLine(set+value+" -y"), "fallback 120000")
		}
		refused := func(r *pushconfig.Report) {
			r.Limits.RefusedSessionMillis = append(r.Limits.RefusedSessionMillis, 900000)
		}
		fx.produceReports(newReport("one", refused), newReport("two", refused))
		for line, notes := range map[string]int{
			set + "600000":                    1,
			set + "9000000":                   1, // beyond the clients' limits
			set + "120000":                    0,
			set + "600000 --for 1h":           0,
			set + "600000 --client-id orders": 0,
			"alter --user alice --delete session.timeout.ms": 0,
			"undo LAST": 0,
		} {
			assert.Equal(fx, notes, strings.Count(fx.mustRunLine(line+" --dry-run"+unguarded), "fallback 120000"), line)
		}
	})
}
