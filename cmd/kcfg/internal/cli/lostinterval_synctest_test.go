//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// loseHourlyOverrides deletes the overrides topic when the report of a client with acks=all has the given age. It returns
// an export that lacks that override.
func (fx *fixture) loseHourlyOverrides(age time.Duration) (export string) {
	fx.mustRunLine("setup --interval 1h")
	fx.mustRunLine("alter --user bob --set acks=all --force unknown-target --yes")
	export = fx.writeTempFile(fx.mustRunLine("describe --entity-type overrides -o yaml"))
	hourly := producerReport("hourly", withAcksAll(""))
	hourly.IntervalMillis = time.Hour.Milliseconds()
	fx.produceReports(hourly)
	time.Sleep(age)
	fx.dropTopic("_kcfg_dynamic_configs")
	fx.produceReports(producerReport("restarted", nil))
	return export
}

func TestSetupFindsALiveClientThatKeepsALongInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.loseHourlyOverrides(50 * time.Minute)
		r := fx.run("setup")
		assert.Equal(fx, exitFailed, r.code)
		assert.Contains(fx, r.err, "--force lost-overrides")
		time.Sleep(2 * time.Hour) // the client is silent now
		fx.mustRun("setup")
	})
}

func TestSetupAddsTheOverridesTopicOnlyIfItCanReadTheReports(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --reports-only")
		fx.produceReports(producerReport("one", nil))
		fx.mustRunLine("setup")
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "_kcfg_clients", Err: kerr.NotLeaderForPartition, Count: -1})
		fx.mustRunLine("setup") // nothing is lost

		fx.dropTopic("_kcfg_dynamic_configs")
		r := fx.runLine("setup --timeout 12s")
		assert.Equal(fx, exitTimedOut, r.code, r.err)
		assert.Contains(fx, r.err, "could not check whether running clients would drop")
		assert.Nil(fx, fx.kfake.TopicInfo("_kcfg_dynamic_configs"))
		fx.mustRunLine("setup --force lost-overrides")
	})
}

func TestRestoreReadsTheReportsForTheLostInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		export := fx.loseHourlyOverrides(0)
		noInterval := fx.writeTempFile("version: 1\ncluster: kfake\noverrides: []\n")
		assert.Contains(fx, fx.run("restore", "--dry-run", noInterval, "--interval", "5m").err, "some clients may be missing")
		time.Sleep(50 * time.Minute)
		assert.Contains(fx, fx.run("restore", "--yes", noInterval).err, "--force lost-overrides")
		for _, args := range []string{export, export + " --interval 1m", noInterval + " --interval 1h"} {
			assert.Regexp(fx, `1 +acks +all +1 `, fx.runLine("restore --dry-run "+args).out, args)
		}
	})
}

func TestRestoreShowsRecentReportsIfItCannotReadTheOldOnes(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		export := fx.loseHourlyOverrides(time.Minute)
		isOld := func(r kmsg.Request) bool {
			at := r.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp
			return at > 0 && time.Since(time.UnixMilli(at)) > time.Hour
		}
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, When: isOld, Err: kerr.NotLeaderForPartition, Count: -1})
		r := fx.runLine("restore --dry-run -o json " + export)
		assert.Contains(fx, r.out, `"hourly"`)
		assert.Contains(fx, r.err, "some clients are missing from the plan")

		time.Sleep(30 * time.Minute)
		empty := fx.writeTempFile("version: 1\ncluster: kfake\noverrides: []\n")
		assert.Contains(fx, fx.runLine("restore --dry-run --interval 1h "+empty).out, "The plan is incomplete")
		r = fx.runLine("restore --yes --interval 1h " + empty)
		assert.Equal(fx, exitFailed, r.code, r.err)
		assert.Contains(fx, r.out+r.err, "could not check whether clients would drop")
		assert.Equal(fx, exitOK, fx.runLine("restore --yes --force lost-overrides --interval 1h "+empty).code)
	})
}

func TestListingsWarnOfAnIntervalThatTheyDoNotCover(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		export := fx.loseHourlyOverrides(time.Minute)
		for _, command := range []string{"clients", "show", "check", "drift"} {
			assert.Contains(fx, fx.run(command).err, "reports of the last 20 minutes", command)
		}
		fx.mustRun("restore", "--yes", "--force", "lost-overrides", export) // the export is for another user
		fx.mustRun("clients")
	})
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --reports-only")
		fx.produceReports(newReport("covered", func(r *pushconfig.Report) { r.IntervalMillis = 20 * 60_000 }))
		fx.mustRun("clients")
	})
}

func TestSetupAdvisesARestoreBeforeItGuardsTheInterval(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 6h")
		slow := producerReport("slow", withAcksAll(""))
		slow.IntervalMillis = 6 * time.Hour.Milliseconds()
		fx.produceReports(slow)
		fx.dropTopic("_kcfg_dynamic_configs")
		assertAdvice := func(code int) {
			for _, line := range []string{"setup", "setup --interval 5m"} {
				assert.NotContains(fx, fx.assertExit(line, code, "kcfg restore FILE").err, "hidden-clients")
			}
			fx.assertExit("setup --force lost-overrides", code, "--force hidden-clients")
			assert.Nil(fx, fx.kfake.TopicInfo("_kcfg_dynamic_configs"))
		}
		assertAdvice(exitFailed)
		fx.kfake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "_kcfg_clients", Err: kerr.NotLeaderForPartition, Count: -1})
		assertAdvice(exitTimedOut)
	})
}
