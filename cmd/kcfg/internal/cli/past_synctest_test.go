//go:build synctests

package cli

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/pushconfig"
)

const oneDay = 24 * time.Hour

// withDays calls fn with a cluster that is set up, and on which days can pass. Unlike Kafka's cleaner, that of kfake
// would delete overrides after a week.
func withDays(t *testing.T, fn func(*fixture)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fn(fx)
	}, kfake.BrokerConfigs(map[string]string{"log.cleaner.backoff.ms": "31536000000"}))
}

func TestANightlyJobGoesFromCheckThroughCIToItsRetirementWithoutForce(t *testing.T) {
	withDays(t, func(fx *fixture) {
		file := func(entry string) string {
			return fx.writeTempFile("{version: 1, cluster: kfake, users: [alice], overrides: [" + entry + "]}")
		}
		// The manual's three jobs.
		ci := func(path, rules string) {
			fx.Helper()
			fx.assertPrints(exitOK, "apply "+path+" --prune --dry-run"+rules, `job +2000-01-\S+ +acks`)
			fx.assertPrints(exitOK, "apply "+path+" --prune --yes --watch --reason c1"+rules, `(?i)no client has`)
			fx.assertPrints(exitOK, "apply "+path+" --prune --dry-run --output json"+rules, `"changes": \[\]`)
		}
		fx.runNightlyJob(false)
		fx.assertPrints(exitViolation, "check", `job .*1 stopped, last run 2000-01-01T00:00:0`)

		ci(file("{user: alice, clientId: job, key: acks, value: all}"), "")
		fx.assertPrints(exitOK, "check", "It includes the last run of job")
		fx.assertPrints(exitOK, "show job", "The last run used acks=1, and the next run gets acks=all.")
		fx.assertPrints(exitOK, "show job", `acks +all .* applies to the next run`)
		fx.assertPrints(exitOK, "clients", "acks=all applies to the next run")
		fx.assertPrints(exitOK, "show job --output json", `"key": "acks",\s+"lastRun": "1",\s+"nextRun": "all"`)
		time.Sleep(12 * time.Hour)
		fx.runNightlyJob(false)
		fx.assertPrints(exitOK, "show job", `The last run used the same values.(?s:.*)acks +override +all`)

		fx.waitBesideService(2 * oneDay) // the job is retired
		empty := file("")
		fx.assertPrints(exitFailed, "apply "+empty+" --prune --dry-run", `retired or renamed, pass --rules with an exception(?s:.*)--force violation`)
		rules := " --rules " + fx.writeTempFile("exceptions: [{rule: durable-writes, clients: [job], reason: retired, until: 2000-01-10}]")
		ci(empty, rules)
		assert.Empty(fx, fx.storedValues())
		fx.assertPrints(exitOK, "check"+rules, "job: durable-writes is excused")
		for _, format := range []string{"table", "junit"} {
			fx.assertPrints(exitViolation, "check --output "+format, `retired, renamed or ran only once, .*until: 2000-01-10`)
		}

		fx.waitBesideService(time.Until(time.Date(2000, 1, 11, 0, 0, 0, 0, time.UTC))) // the exception has just ended
		assert.NotContains(fx, fx.mustRunLine("check"+rules), "job")
	})
}

func TestAForgottenJobKeepsItsOverrideUnlessForced(t *testing.T) {
	withDays(t, func(fx *fixture) {
		fx.runNightlyJob(false)
		fx.mustRunLine("alter --client-id job --set acks=all --yes")
		fx.waitBesideService(7 * oneDay)
		fx.assertRefused(unfixJob, exitFailed, "add --force violation\n")
		fx.waitBesideService(oneDay)
		rules := " --rules " + fx.writeTempFile("exceptions: [{rule: durable-writes, clients: [job], reason: retired, until: 2000-02-01}]")
		fx.assertRefused(unfixJob+rules, exitFailed, "add --force unknown-target\n")
		fx.mustRunLine(unfixJob + forceTarget)
	})
}

func TestANewServerKnowsAJobThatRanBeforeItsStart(t *testing.T) {
	withDays(t, func(fx *fixture) {
		fx.runNightlyJob(false)
		cl, err := kgo.NewClient(fx.clientOpts...)
		require.NoError(fx, err)
		fx.Cleanup(cl.Close)
		server := &liveFleet{fixture: fx}
		fx.Cleanup(server.running.Wait)
		server.startWebUI(cl)
		time.Sleep(5 * time.Second)
		assert.Contains(fx, server.get("/metrics"), `kcfg_error_violations{application="job",owner="alice",rule="durable-writes"} 1`)
		const command = "alter --user alice --client-id job --set acks=all"
		assert.Contains(fx, server.get("/api/application?id=job"), `"kcfg `+command+`"`)
		fx.mustRunLine(command + " --yes")
		time.Sleep(5 * time.Second)
		assert.NotContains(fx, server.get("/metrics"), `application="job"`)
	})
}

func TestBothProducersOfOneProcessCountUntilALaterRun(t *testing.T) {
	for _, pause := range []time.Duration{time.Second, 3 * time.Minute} {
		for _, isSafeFirst := range []bool{true, false} {
			withDays(t, func(fx *fixture) {
				fx.runJobClient(isSafeFirst)
				time.Sleep(pause)
				fx.runJobClient(!isSafeFirst)
				fx.assertPrints(exitViolation, "check job", "1 of 2")
				fx.waitBesideService(10 * time.Hour)
				fx.assertPrints(exitViolation, "check job", "1 of 2")
				fx.runNightlyJob(true)
				fx.assertPrints(exitOK, "check job", "0 of 1 clients")
				fx.runNightlyJob(false)
				fx.assertPrints(exitViolation, "check job", "1 of 1 clients")
			})
		}
	}
}

func TestOnlyCommandsThatCanConcernAJobReadThePast(t *testing.T) {
	withDays(t, func(fx *fixture) {
		var fetches atomic.Int32
		fx.onFetchOfPast(func() bool { fetches.Add(1); return false })
		time.Sleep(2 * oneDay)
		fx.produceReports(jobReport("service", func(r *pushconfig.Report) { r.ClientID, r.Closed = "api", false }))
		file := fx.writeTempFile("{version: 1, cluster: kfake, overrides: [{user: alice, clientId: job, key: acks, value: all}]}")
		for _, step := range []struct {
			line      string
			readsPast bool
		}{
			{"check", true},
			{"clients", true},
			{"show api", true},
			{"apply --dry-run " + file, true},
			{"alter --client-id job --set acks=all --dry-run", true},
			{"alter --user bob --client-id api --set acks=all --dry-run", true},
			{"alter --user alice --set acks=all --dry-run", true},
			{"alter --client-id api --set acks=1 --dry-run", true},
			{"alter --client-id api --delete acks --dry-run", true},
			{"alter --client-id api --set compression.type=lz4 --dry-run", false},
			{"alter --client-id api --set acks=all --yes --watch --timeout 5s", false},
			{"status", false},
			{"status --watch --timeout 5s", false},
			{"suspend --yes", false},
			{"resume --yes", false},
			{"undo LAST --yes --watch --timeout 5s", false},
			{"alter --client-id api --set acks=all --for 1h --yes", false},
			{"confirm --dry-run", false},
			{"undo LAST --yes", false},
			{"alter --client-id api --set acks=1 --for 1h --yes --force violation", true},
			{"confirm --dry-run", true},
		} {
			r := fx.runLine(step.line)
			assert.NotEqual(fx, exitUsage, r.code, "%s: %s", step.line, r.err)
			assert.Equal(fx, step.readsPast, fetches.Swap(0) > 0, "%s\n%s%s", step.line, r.out, r.err)
		}
	})
}

func TestTheLostOverrideOfAJobStopsSetupAndRestore(t *testing.T) {
	const finding = `the next run of job would lack the override "?acks=all(?s:.*)--force lost-overrides`
	withDays(t, func(fx *fixture) {
		stale, current := fx.loseOverrideOfJob(false)
		fx.assertPrints(exitFailed, "setup", finding)
		fx.assertPrints(exitFailed, "restore --yes "+stale, finding)
		fx.mustRunLine("restore --yes " + current)
		fx.mustRunLine("check")
	})
	withDays(t, func(fx *fixture) {
		fx.loseOverrideOfJob(true)
		fx.mustRunLine("setup")
	})
	withDays(t, func(fx *fixture) {
		fx.produceReports(jobReport("killed", func(r *pushconfig.Report) {
			r.Closed = false
			r.Overrides = []pushconfig.Override{{Key: "acks", Value: "all", State: pushconfig.Applied, InForce: "all", Own: "1"}}
		}))
		fx.dropTopic("_kcfg_dynamic_configs")
		fx.assertPrints(exitFailed, "setup", "running clients would drop")
		for range 2 { // while it is silent, and afterward
			time.Sleep(3 * time.Minute)
			fx.assertPrints(exitFailed, "setup", finding)
		}
	})
}

func TestAnUnreadPastStopsASetupAfterALossButNoRestore(t *testing.T) {
	withDays(t, func(fx *fixture) {
		fx.onFetchOfPast(func() bool { return true })
		fx.waitBesideService(12 * time.Hour)
		fx.mustRunLine("setup") // nothing is lost yet
		fx.dropTopic("_kcfg_dynamic_configs")
		fx.assertPrints(exitFailed, "setup", `whether a job relies on a lost override(?s:.*)--force lost-overrides`)
		fx.assertPrints(exitOK, "restore --yes "+fx.writeTempFile(emptyBackup), "whether the file lacks the override of a job")
		fx.dropTopic("_kcfg_dynamic_configs")
		fx.mustRunLine("setup --force lost-overrides")
	})
}

func TestASlowPastEndsCheckAndRestoreInTime(t *testing.T) {
	withDays(t, func(fx *fixture) {
		fx.Cleanup(func() { time.Sleep(time.Minute) }) // lets the delayed requests end
		fx.produceToFirstPartition(1, func(int) pushconfig.Report { return jobReport("run", nil) })
		fx.waitBesideService(12 * time.Hour)
		reportsID := fx.kfake.TopicInfo("_kcfg_clients").TopicID
		fx.kfake.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fx.kfake.KeepControl()
			if topic := r.(*kmsg.FetchRequest).Topics[0]; topic.TopicID == reportsID && topic.Partitions[0].Partition == 0 && topic.Partitions[0].FetchOffset == 0 {
				fx.kfake.SleepControl(func() { time.Sleep(45 * time.Second) })
			}
			return nil, nil, false
		})
		fx.assertPrints(exitFailed, "check", "raise --timeout, and check whether a broker's log cleaner is dead")
		fx.dropTopic("_kcfg_dynamic_configs")
		began := time.Now()
		fx.assertPrints(exitOK, "restore --yes "+fx.writeTempFile(emptyBackup), "whether the file lacks the override of a job")
		assert.Less(fx, time.Since(began), 10*time.Second)
	})
}

func TestAnUnreadPastKeepsAcksAllExceptInARollback(t *testing.T) {
	withDays(t, func(fx *fixture) {
		fx.onFetchOfPast(func() bool { return true })
		time.Sleep(12 * time.Hour)
		fx.produceReports(jobReport("service", func(r *pushconfig.Report) {
			r.Closed, r.Configs = false, configs("acks=all", "enable.idempotence=false")
		}))
		const alter = "alter --client-id job --yes "
		for _, flags := range []string{"--set acks=all --for 1h", "--delete acks", "--set acks=all"} { // the second ends a trial
			fx.assertPrints(exitOK, alter+flags, "acks")
		}
		prune := "apply --prune --overwrite --yes " + fx.writeTempFile("{version: 1, cluster: kfake, users: [alice], overrides: []}")
		for _, line := range []string{alter + "--delete acks", alter + "--delete acks --for 1h", alter + "--set acks=1 --force violation", prune} {
			fx.assertPrints(exitUnreliablePlan, line, "nothing was changed: jobs may be missing")
		}
		fx.mustRunLine("undo LAST --yes")
		assert.Empty(fx, fx.storedValues())
	})
}

func TestAnUnreadablePastLeavesCheckWithoutAVerdictAndWarnsElsewhere(t *testing.T) {
	withDays(t, func(fx *fixture) {
		var isDenied atomic.Bool
		isDenied.Store(true)
		fx.onFetchOfPast(isDenied.Load)
		fx.waitBesideService(12 * time.Hour)
		const warning = "jobs may be missing, because their past reports could not be read"
		file := fx.writeTempFile("{version: 1, cluster: kfake, overrides: [{user: bob, key: heartbeat.interval.ms, value: 1000}]}")
		fx.assertPrints(exitFailed, "check", warning)
		fx.assertPrints(exitFailed, "check --output junit", `<error message="`+warning)
		for _, line := range []string{"clients", "show orders", "alter --user bob --set heartbeat.interval.ms=2000 --yes", "apply --yes --overwrite " + file} {
			fx.assertPrints(exitOK, line, warning)
		}
		isDenied.Store(false)
		fx.assertPrints(exitViolation, "check", "job")
	})
}

func TestCheckFindsAJobBehindReportsThatNobodyHasCompacted(t *testing.T) {
	withDays(t, func(fx *fixture) {
		fx.runJobClient(false)
		time.Sleep(oneDay)
		fx.produceToFirstPartition(2000, func(int) pushconfig.Report { return newReport("uncompacted", nil) })
		fx.waitBesideService(2 * oneDay)
		fx.assertPrints(exitViolation, "check", `job .*1 stopped`)
	})
}

func TestRandomClientIDsDoNotPushARunningServiceOutOfCheck(t *testing.T) {
	withDays(t, func(fx *fixture) {
		fx.produceToFirstPartition(1140, func(i int) pushconfig.Report {
			return jobReport(fmt.Sprint("run-", i), func(r *pushconfig.Report) {
				if r.ClientID = fmt.Sprintf("job-%08x", i*7919); i < 40 {
					r.Application = fmt.Sprint("example.com/job", i)
				}
			})
		})
		time.Sleep(12 * time.Hour)
		fx.produceReports(jobReport("service", func(r *pushconfig.Report) { r.ClientID, r.Closed = "webshop", false }))
		fx.assertPrints(exitViolation, "check", `CHANGE\nwebshop .*\ngithub.com/example/orders/v2 .* 1100 of 1100 (?s:.*)`+
			`stands for 1100 stopped client IDs.*client.ApplicationName(?s:.*)42 of 42 applications`)
	})
}
