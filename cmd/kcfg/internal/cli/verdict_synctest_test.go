//go:build synctests

package cli

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/change"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// These tests show that the commands get the evidence that the verdict needs. Package change tests its rules.

// withTwoProducers calls fn on a cluster with an interval of one minute, on which two producers have just reported.
func withTwoProducers(t *testing.T, fn func(fx *fixture, first, second pushconfig.Report)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		first, second := producerReport("first", nil), producerReport("second", func(r *pushconfig.Report) { r.Host = "host-2" })
		fx.produceReports(first, second)
		time.Sleep(time.Second)
		fn(fx, first, second)
	})
}

func usingAcksAll(r pushconfig.Report) pushconfig.Report {
	withAcksAll("")(&r)
	return r
}

func closingNow(r pushconfig.Report) pushconfig.Report {
	r.Closed, r.ClosedAt = true, time.Now()
	return r
}

func TestAWatchFailsIfItsValueHasEndedEveryClient(t *testing.T) {
	withTwoProducers(t, func(fx *fixture, first, second pushconfig.Report) {
		const ended = "orders on host-1 closed after it got acks for user alice"
		result := fx.start(setAcksAll + " -y --watch")
		time.Sleep(5 * time.Second)
		fx.produceReports(closingNow(usingAcksAll(first)))
		time.Sleep(5 * time.Second)
		fx.produceReports(closingNow(second)) // the recent reports have only this one
		assertWatchEnds(fx, <-result, ended)
		for _, line := range []string{setAcksAll + " -y --watch", "status", "status --watch"} {
			fx.assertExit(line, exitTimedOut, ended)
		}
		time.Sleep(4 * time.Minute)
		for _, line := range []string{setAcksAll + " -y --watch", "status"} {
			fx.assertPrints(exitOK, line, unconfirmed)
		}
	})
}

func TestARollbackFailsItsWatchIfItsClientsHaveStoppedReporting(t *testing.T) {
	for _, rollback := range []string{"undo LAST", "suspend", "alter --user alice --delete acks --force violation"} {
		for outage, cause := range map[time.Duration]string{150 * time.Second: "are silent", time.Hour: "have stopped reporting"} {
			t.Run(fmt.Sprint(rollback, " after ", outage), func(t *testing.T) {
				withTwoProducers(t, func(fx *fixture, first, second pushconfig.Report) {
					fx.mustRunLine(setAcksAll + " -y")
					fx.produceReports(usingAcksAll(first), usingAcksAll(second))
					time.Sleep(outage)
					fx.assertExit(rollback+" -y --watch", exitTimedOut, "the change is stored, but no client has reported the rollback.*"+cause+", such as orders on host-")
					stored := fx.storedOverrides()
					assert.True(fx, stored.Header.Suspended || len(stored.All) == 0)
				})
			})
		}
	}
}

func TestARollbackSucceedsIfOneClientIsLiveOrTheNewestHasClosed(t *testing.T) {
	withTwoProducers(t, func(fx *fixture, _, second pushconfig.Report) {
		fx.mustRunLine(setAcksAll + " -y")
		time.Sleep(150 * time.Second)
		fx.produceReports(second)
		assert.Contains(fx, fx.mustRunLine("suspend -y --watch"), "applied by 1 of 2 clients; 1 silent")
		fx.produceReports(closingNow(second))
		time.Sleep(time.Hour)
		fx.assertPrints(exitOK, "undo LAST -y --watch", unconfirmed)
	})
}

func TestARollbackWithoutAClientIsStoredEvenIfThePastCannotBeRead(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.mustRunLine(setAcksAll + unguarded)
		fx.breakOldReports()
		fx.assertExit("undo LAST -y --watch", exitTimedOut, "the change is stored, but .*past reports cannot be read")
		assert.Empty(fx, fx.storedValues())
	})
}

func TestOnlyTheWatchOfAlterOrApplyFailsForAValueThatIsApplicableToNoClient(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const inapplicable = "acks for user alice is not applicable to its clients"
		fx.mustRunLine("setup")
		fx.produceReports(producerReport("one", func(r *pushconfig.Report) { r.Accepts = nil }))
		for _, line := range []string{setAcksAll, setAcksAll, "apply " + fx.writeTempFile(acksAllFile)} {
			fx.assertExit(line+" -y --watch --force refused-by-all", exitTimedOut, inapplicable)
		}
		for _, line := range []string{"status", "suspend -y", "resume -y", "alter --all-users --set acks=all -y --force refused-by-all"} {
			fx.assertExit(line+" --watch", exitOK, "")
		}
	})
}

func TestAWatchFailsIfAReportExpiresBetweenTwoReads(t *testing.T) {
	for isKilled, wantErr := range map[bool]string{true: "1 client fell silent during the watch, such as orders on host-1", false: ""} {
		withTwoProducers(t, func(fx *fixture, first, second pushconfig.Report) {
			fx.mustRunLine(setAcksAll + " -y")
			first.IntervalMillis = change.MinWatchPause.Milliseconds() / control.MissedIntervals
			fx.produceReports(first, usingAcksAll(second))
			result := fx.start("status --watch")
			time.Sleep(change.MinWatchPause / 2)
			if !isKilled {
				fx.produceReports(closingNow(first))
			}
			r := <-result
			assert.Contains(fx, r.out, "1 pending")
			assert.NotContains(fx, r.out, "silent")
			assertWatchEnds(fx, r, wantErr)
		})
	}
}

func TestStatusAndWatchesNameTheHostThatATrialHasLost(t *testing.T) {
	withPods(t, []decile{1, 2, 7, 8}, func(p *pods) {
		const lost = "has lost 1 of 2 clients.*host1 ended without a last report"
		p.mustRunLine(canaryOfHalf)
		p.live(time.Minute)
		p.mustRunLine("status")
		p.kill()
		p.live(30 * time.Minute) // the pod is no longer listed
		for _, line := range []string{"status", "status --watch"} {
			assert.Contains(p, p.assertExit(line, exitTimedOut, lost).out, "acks=all", "the table comes first")
		}
		p.assertPrints(exitFailed, confirmYes, lost)

		p.mustRunLine("suspend -y")
		p.close()
		p.mustRunLine("status")
	})
}

func TestStatusWaitsWhileAnotherProcessMayHaveReplacedAClientOfATrial(t *testing.T) {
	for isKilled, want := range map[bool]int{true: exitTimedOut, false: exitOK} {
		withTwoProducers(t, func(fx *fixture, first, second pushconfig.Report) {
			fx.mustRunLine(setAcksAll + " -y --for 1h")
			fx.produceReports(usingAcksAll(first), usingAcksAll(second))
			time.Sleep(5 * time.Second)
			next := producerReport("next", func(r *pushconfig.Report) { r.ProcessStart = time.Now() })
			fx.produceReports(usingAcksAll(next))
			fx.assertExit("status", exitTimedOut, "may have lost orders on host-1, where another process has started")
			result := fx.start("status --watch")
			for range 3 {
				time.Sleep(50 * time.Second)
				fx.produceReports(usingAcksAll(next), usingAcksAll(second))
				if !isKilled { // it is a neighbor
					fx.produceReports(usingAcksAll(first))
				}
			}
			r := <-result
			assert.Equal(fx, want, r.code, r.err)
		})
	}
}

func TestStatusPrintsItsTableAndFailsIfTheReportsSinceATrialCannotBeRead(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		fx.mustRunLine(setAcksAll + " --for 5h" + unguarded)
		fx.breakOldReports()
		r := fx.assertExit("status", exitTimedOut, "cannot read the reports that show whether clients were lost")
		assert.Contains(fx, r.out, "acks=all")
		fx.mustRunLine("suspend -y")
		fx.mustRunLine("status")
	})
}
