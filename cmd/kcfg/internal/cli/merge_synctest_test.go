//go:build synctests

package cli

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/pushconfig"
)

// mergedPod is a producer of alice with acks=1. It repeats its last report until it ends.
type mergedPod struct {
	fx     *fixture
	report atomic.Pointer[pushconfig.Report]
}

func (fx *fixture) startMergedPod(instance string) *mergedPod {
	p := &mergedPod{fx: fx}
	p.report.Store(new(producerReport(instance, func(r *pushconfig.Report) { r.Host = instance })))
	p.update(func(*pushconfig.Report) {})
	fx.repeat(func() {
		if r := p.report.Load(); r != nil {
			fx.produceReports(*r)
		}
	})
	time.Sleep(time.Second)
	return p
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

func TestAMergeWatchesAnUnchangedOverrideOnlyWhileItsRolloutIsUnfinished(t *testing.T) {
	const value, canary = "value: all", "trial: {value: all, percent: 50}"
	later := func() { time.Sleep(10 * time.Minute) }
	for name, tt := range map[string]struct {
		entry  string
		events func(*fixture, *mergedPod) // after the merge that stored the entry
		want   int
	}{
		"a new pod is pending":    {value, func(fx *fixture, p *mergedPod) { p.apply(); fx.startMergedPod("new") }, exitOK},
		"the only pod is silent":  {value, func(_ *fixture, p *mergedPod) { p.apply(); later(); p.kill(); time.Sleep(150 * time.Second) }, exitOK},
		"a scale-down to zero":    {value, func(_ *fixture, p *mergedPod) { p.apply(); later(); p.close() }, exitOK},
		"a canary was emptied":    {canary, func(_ *fixture, p *mergedPod) { p.apply(); later(); p.close(); later() }, exitOK},
		"a canary has lost a pod": {canary, func(_ *fixture, p *mergedPod) { p.apply(); later(); p.kill(); later() }, exitOK},

		"an old pod is pending":      {value, func(*fixture, *mergedPod) { later() }, exitTimedOut},
		"the value has ended a pod":  {value, func(_ *fixture, p *mergedPod) { p.apply(); p.close() }, exitTimedOut},
		"the canary has ended a pod": {canary, func(_ *fixture, p *mergedPod) { p.apply(); p.close() }, exitTimedOut},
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
				merge := "apply -y --prune " + fx.writeTempFile(strings.Replace(emptyFileOfAlice, "[]", "[{user: alice, key: acks, "+tt.entry+"}]", 1))
				fx.mustRunLine(merge)
				time.Sleep(time.Second)
				tt.events(fx, pod)
				r := fx.runLine(merge + " --watch")
				assert.Equal(fx, tt.want, r.code, r.out+r.err)
				if tt.want == exitOK {
					assert.Equal(fx, "There is nothing to change.\n", r.out+r.err)
				}
			})
		})
	}
}

func TestAMergeLeavesOutOnlyTheCanariesThatAreOlderThanTheReports(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const old = "{user: alice, key: acks, trial: {value: all, percent: 50}}"
		merge := func(entries string) string {
			return "apply " + fx.writeTempFile(strings.Replace(emptyFileOfAlice, "[]", "["+entries+"]", 1)) + unguarded
		}
		fx.mustRunLine("setup --interval 1m")
		inside := fx.startMergedPod(decile(0).name("inside"))
		fx.startMergedPod(decile(9).name("outside"))
		fx.mustRunLine(merge(old))
		time.Sleep(time.Second)
		inside.apply()
		inside.close()
		time.Sleep(10 * time.Minute)

		kafka, err := kadm.NewOptClient(fx.clientOpts...)
		require.NoError(fx, err)
		defer kafka.Close()
		ends, err := kafka.ListEndOffsets(fx.Context(), "_kcfg_clients")
		require.NoError(fx, err)
		_, err = kafka.DeleteRecords(fx.Context(), ends.Offsets())
		require.NoError(fx, err)
		time.Sleep(10 * time.Minute)
		fx.assertExit(merge(old)+" --watch", exitOK, "leaves out 1 unchanged trial")

		both := merge("{user: alice, clientId: orders, key: acks, trial: {value: all, percent: 10}}, " + old)
		fx.mustRunLine(both)
		time.Sleep(10 * time.Minute)
		fx.assertExit(both+" --watch", exitTimedOut, "leaves out 1 unchanged trial")
	})
}

func TestAMergeSaysWhyItWatchesACanaryWhoseReportsItCannotRead(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		merge := "apply " + fx.writeTempFile(strings.Replace(emptyFileOfAlice, "[]", "[{user: alice, key: acks, trial: {value: all, percent: 50}}]", 1)) + unguarded
		fx.mustRunLine(merge)
		fx.breakOldReports()
		r := fx.runLine(merge + " --watch")
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Regexp(fx, "includes 1 unchanged trial, .*cannot be read: .*UNKNOWN_SERVER_ERROR", r.err)
	})
}

func TestAMergeChecksOnlyTheTrialsThatItChangesForLostClients(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup --interval 1m")
		lost, slow := fx.startMergedPod(decile(0).name("lost")), fx.startMergedPod(decile(1).name("slow"))
		merge := func(percent string) string {
			entry := "[{user: alice, key: acks, trial: {value: all, percent: " + percent + "}}]"
			return "apply -y --prune " + fx.writeTempFile(strings.Replace(emptyFileOfAlice, "[]", entry, 1))
		}
		fx.mustRunLine(merge("50"))
		lost.apply()
		time.Sleep(time.Minute)
		lost.kill()
		time.Sleep(10 * time.Minute)
		time.AfterFunc(10*time.Second, slow.apply)
		assert.Contains(fx, fx.mustRunLine(merge("50")+" --watch"), "applied by 1 of 1")
		fx.assertExit("status", exitTimedOut, "has lost 1")
		fx.assertExit(merge("60")+" --watch --force silent-client", exitTimedOut, "has lost 1")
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
