//go:build synctests

package cli

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// mergedPod is a producer of alice with acks=1. It repeats its last report until it ends.
type mergedPod struct {
	fx     *fixture
	report atomic.Pointer[pushconfig.Report]
}

func (p *mergedPod) update(modify func(*pushconfig.Report)) {
	r := *p.report.Load()
	modify(&r)
	p.report.Store(&r)
	p.fx.produceReports(r)
}

func (p *mergedPod) apply() { p.update(withAcksAll("")) }

func (p *mergedPod) kill() { p.report.Store(nil) }

func (p *mergedPod) close() {
	p.update(func(r *pushconfig.Report) { r.Closed = true })
	p.kill()
}

const (
	ordersValue  = "{user: alice, clientId: orders, key: acks, value: all}"
	ordersCanary = "{user: alice, clientId: orders, key: acks, trial: {value: all, percent: 50}}"
	searchValue  = "{user: alice, clientId: search, key: acks, value: all}"
)

func TestAMergeThatChangesNothingWatchesTheLastChange(t *testing.T) {
	const value, canary = "value: all", "trial: {value: all, percent: 50}"
	later := func() { time.Sleep(10 * time.Minute) }
	for name, tt := range map[string]struct {
		entry  string
		events func(*fixture, *mergedPod) // after the merge that stored the entry
		want   int
	}{
		"a new value":          {value, func(_ *fixture, p *mergedPod) { p.apply() }, exitOK},
		"a healthy canary":     {canary, func(_ *fixture, p *mergedPod) { p.apply(); later() }, exitOK},
		"a new pod is pending": {value, func(fx *fixture, p *mergedPod) { p.apply(); later(); fx.startMergedPod("new") }, exitOK},
		"a silent pod":         {value, func(_ *fixture, p *mergedPod) { p.apply(); later(); p.kill(); time.Sleep(150 * time.Second) }, exitOK},
		"a scale-down to zero": {value, func(_ *fixture, p *mergedPod) { p.apply(); later(); p.close() }, exitOK},

		"an old pod is pending":      {value, func(*fixture, *mergedPod) { later() }, exitTimedOut},
		"the value has ended a pod":  {value, func(_ *fixture, p *mergedPod) { p.apply(); p.close() }, exitTimedOut},
		"the canary has ended a pod": {canary, func(_ *fixture, p *mergedPod) { p.apply(); p.close() }, exitTimedOut},
		"a canary has lost a pod":    {canary, func(_ *fixture, p *mergedPod) { p.apply(); later(); p.kill(); later() }, exitTimedOut},
		"a canary was emptied":       {canary, func(_ *fixture, p *mergedPod) { p.apply(); later(); p.close(); later() }, exitTimedOut},
		"a canary was never applied": {canary, func(_ *fixture, p *mergedPod) { p.close(); later() }, exitTimedOut},
		"a suspension":               {value, func(fx *fixture, _ *mergedPod) { fx.mustRunLine("suspend -y"); later() }, exitTimedOut},
		"a pod is failing":           {value, func(_ *fixture, p *mergedPod) { later(); p.update(withAcksAll(missingReplicas)) }, exitFailed},
		"a pod refuses": {value, func(_ *fixture, p *mergedPod) {
			later()
			p.update(func(r *pushconfig.Report) { withAcksAll("")(r); r.Overrides[0].State = pushconfig.Refused })
		}, exitFailed},
	} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				fx.mustRunLine("setup --interval 1m")
				pod := fx.startMergedPod(decile(0).name("pod"))
				merge := fx.mergeOf("{user: alice, key: acks, " + tt.entry + "}")
				fx.mustRunLine(merge)
				time.Sleep(time.Second)
				tt.events(fx, pod)
				if r := fx.assertExit(merge+" --watch", tt.want, ""); tt.want == exitOK {
					assert.Equal(fx, "There is nothing to change.\n", r.out+r.err)
				}
			})
		})
	}
}

// applyForClientID reports that the pod uses the acks=all of its client ID.
func (p *mergedPod) applyForClientID() {
	p.update(func(r *pushconfig.Report) { withAcksAll("")(r); r.Overrides[0].Entity = "client-id" })
}

// withTwoApplications calls fn with a pod of orders that a canary selects, and a pod of search.
func withTwoApplications(t *testing.T, fn func(fx *fixture, orders, search *mergedPod)) {
	t.Helper()
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		orders, search := fx.startMergedPod(decile(0).name("orders")), fx.startMergedPod("search")
		search.update(func(r *pushconfig.Report) { r.ClientID, r.Application = "search", "example.com/search@v1.0.0" })
		fn(fx, orders, search)
	})
}

func TestTheRetryOfAMergeAgreesWithStatusAboutItsTrial(t *testing.T) {
	for isKilled, want := range map[bool]int{true: exitTimedOut, false: exitOK} {
		withTwoApplications(t, func(fx *fixture, orders, _ *mergedPod) {
			survivor, merge := fx.startMergedPod(decile(1).name("survivor")), fx.mergeOf(ordersCanary)+" --watch"
			result := fx.start(merge)
			time.Sleep(5 * time.Second)
			survivor.applyForClientID()
			if isKilled {
				orders.kill()
			} else {
				orders.applyForClientID()
			}
			assert.Equal(fx, want, (<-result).code)
			for _, pause := range []time.Duration{time.Second, 10 * time.Minute} {
				time.Sleep(pause)
				fx.assertExit("status", want, "")
				fx.assertExit(merge, want, "")
			}
		})
	}
}

func TestAMergeWatchesOnlyWhatItChanges(t *testing.T) {
	for name, tt := range map[string]struct {
		earlier string
		events  func(*mergedPod)
	}{
		"a job has finished":     {ordersValue, func(p *mergedPod) { p.applyForClientID(); p.close() }},
		"a pod is pending":       {ordersValue, func(*mergedPod) {}},
		"a trial has lost a pod": {ordersCanary, func(p *mergedPod) { p.applyForClientID(); p.kill(); time.Sleep(3 * time.Minute) }},
	} {
		t.Run(name, func(t *testing.T) {
			withTwoApplications(t, func(fx *fixture, orders, search *mergedPod) {
				fx.mustRunLine(fx.mergeOf(tt.earlier))
				time.Sleep(time.Second)
				tt.events(orders)
				fx.assertExit(fx.mergeOf(tt.earlier)+" --watch --timeout 10s", exitTimedOut, "")

				merge := fx.mergeOf(tt.earlier, searchValue) + " --watch --timeout 10s"
				fx.assertExit(merge, exitTimedOut, "still pending")
				fx.assertExit(merge, exitTimedOut, "still pending")
				search.applyForClientID()
				assert.NotContains(fx, fx.mustRunLine(merge), "client-id orders")

				merge = fx.mergeOf(tt.earlier, strings.Replace(searchValue, "}", ", reason: edited}", 1)) + " --watch"
				assert.NotContains(fx, fx.mustRunLine(merge), "client-id orders")
			})
		})
	}
}

func TestTheLastChangeIsAnyonesButOnlyOfTheOverridesThatTheFileDecides(t *testing.T) {
	withTwoApplications(t, func(fx *fixture, orders, _ *mergedPod) {
		fx.mustRunLine(fx.mergeOf(ordersValue))
		merge := fx.mergeOf(ordersValue) + " --watch --timeout 10s"
		fx.mustRunLine("alter --user bob --set acks=all" + unguarded)
		fx.mustRunLine("alter --client-id search --set acks=all -y") // stays pending
		fx.assertExit(merge, exitTimedOut, "still pending")
		orders.applyForClientID()
		fx.mustRunLine(merge)
		fx.assertExit(fx.mergeOf(ordersValue, searchValue)+" --watch --timeout 10s", exitTimedOut, "still pending")
	})
}

func TestTheRetryOfAPruneFailsWhileItsOnlyClientIsSilent(t *testing.T) {
	withTwoApplications(t, func(fx *fixture, orders, _ *mergedPod) {
		fx.mustRunLine(fx.mergeOf(ordersValue))
		orders.applyForClientID()
		orders.kill()
		time.Sleep(150 * time.Second)
		prune := fx.mergeOf() + " --watch --force violation"
		for range 2 {
			fx.assertExit(prune, exitTimedOut, "silent")
		}
		time.Sleep(4 * time.Minute)
		fx.mustRunLine(prune)
	})
}

func TestTheRetryOfAPruneWaitsForItsClients(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		pod := fx.startMergedPod("pod")
		fx.mustRunLine("apply -y " + fx.writeTempFile(acksAllFile))
		pod.apply()
		prune := "apply -y --prune --watch --force violation " + fx.writeTempFile(emptyFileOfAlice)
		for range 2 {
			fx.assertExit(prune, exitTimedOut, "still pending")
		}
		pod.update(func(r *pushconfig.Report) { r.Overrides = nil })
		fx.mustRunLine(prune)
	})
}
