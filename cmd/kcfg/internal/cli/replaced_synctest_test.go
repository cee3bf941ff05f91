//go:build synctests

package cli

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	unguarded  = " -y --force violation,unknown-target,refused-by-all,unlisted-user,short-trial,untested-trial,endless-trial,silent-client"
	setAcksAll = "alter --user alice --set acks=all"
	setAcksOne = "alter --user alice --set acks=1"
)

// start runs kcfg in the background.
func (fx *fixture) start(line string) <-chan runResult {
	result := make(chan runResult, 1)
	go func() { result <- fx.runLine(line) }()
	return result
}

func TestAWatchStopsOnlyIfALaterChangeReplacesIt(t *testing.T) {
	const (
		replaced  = "a later change replaced or removed the override of acks for user alice"
		suspended = "a later change suspended the override"
		resumed   = "a later change resumed the overrides"
		continues = "still pending"
		remove    = "alter --user alice --delete acks"
		canary    = setAcksAll + " --percent 98"
		timed     = setAcksAll + " --for 1h"
	)
	for _, tt := range []struct {
		before, watched, later, want string
		usesAll                      bool // the client, which stays pending
	}{
		{watched: setAcksAll, later: setAcksOne, want: replaced},
		{watched: setAcksAll, later: "undo LAST", want: replaced},
		{watched: setAcksAll, later: "apply --prune EMPTY", want: replaced},
		{watched: setAcksAll, later: setAcksOne + " --percent 98", want: replaced},
		{watched: setAcksAll, later: "suspend", want: suspended + " of acks for user alice"},
		{watched: canary, later: setAcksAll + " --percent 97", want: replaced},
		{watched: "restore FILE", later: setAcksOne, want: replaced},
		{watched: "restore --suspended FILE", later: "resume", want: resumed, usesAll: true},
		{before: canary, watched: "confirm", later: "undo LAST", want: replaced},
		{before: timed, watched: "confirm", later: "undo LAST", want: replaced},
		{before: setAcksAll, watched: setAcksAll, later: remove, want: replaced},
		{before: setAcksAll, watched: "apply FILE", later: remove, want: replaced},
		{before: setAcksAll, watched: "undo LAST", later: setAcksAll, want: replaced, usesAll: true},
		{before: setAcksAll + ";undo LAST", watched: "apply --prune EMPTY", later: setAcksAll, want: replaced, usesAll: true},
		{before: setAcksAll, watched: "suspend", later: "resume", want: resumed, usesAll: true},
		{before: setAcksAll + ";suspend", watched: "suspend", later: "resume", want: resumed, usesAll: true},
		{before: setAcksAll + ";suspend", watched: "resume", later: "suspend", want: suspended},
		{before: setAcksAll, watched: "resume", later: "suspend", want: suspended},

		{watched: canary, later: setAcksAll + " --percent 99", want: continues},
		{watched: canary, later: timed, want: continues},
		{watched: timed, later: "confirm", want: continues},
		{watched: setAcksAll, later: "apply REASON", want: continues},
		{watched: setAcksAll, later: "alter --user alice --set compression.type=zstd", want: continues},
		{watched: setAcksAll, later: setAcksOne + " --client-id other", want: continues},
		{before: setAcksAll, watched: "suspend", later: setAcksOne, want: continues, usesAll: true},
		{before: "suspend", watched: setAcksAll, later: setAcksOne, want: continues, usesAll: true},
		{
			before:  setAcksAll + ";alter --user bob --set acks=1;suspend",
			watched: "resume", later: "alter --user bob --delete acks", want: continues,
		},
	} {
		withCluster(t, func(fx *fixture) {
			withFiles := strings.NewReplacer(
				"EMPTY", fx.writeTempFile(emptyBackup),
				"FILE", fx.writeTempFile(acksAllFile),
				"REASON", fx.writeTempFile(strings.Replace(acksAllFile, "}", ", reason: durable}", 1))).Replace
			fx.mustRun("setup")
			report := producerReport("one", nil)
			if tt.usesAll {
				withAcksAll("")(&report)
			}
			fx.produceReports(report)
			for line := range strings.FieldsFuncSeq(tt.before, func(r rune) bool { return r == ';' }) {
				fx.mustRunLine(line + unguarded)
			}
			result := fx.start(withFiles(tt.watched) + unguarded + " --watch --timeout 20s -o json")
			time.Sleep(5 * time.Second)
			fx.mustRunLine(withFiles(tt.later) + unguarded)
			r := <-result
			assert.Equal(fx, exitTimedOut, r.code, "%+v", tt)
			assert.Contains(fx, r.err, tt.want, "%+v", tt)
			assert.Equal(fx, tt.want != continues, strings.Contains(r.err, "kcfg history"), "%+v", tt)
			assert.Contains(fx, r.out, `"pending": 1`, "the last progress: %+v", tt)
		})
	}
}

func TestAWatchFailsIfItsTrialEndsFirst(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("one", nil))
		trial := "trial: {value: all, until: " + formatTime(time.Now().Add(10*time.Second)) + "}"
		r := fx.runLine("apply -y --watch --force short-trial " + fx.writeTempFile(strings.Replace(acksAllFile, "value: all", trial, 1)))
		assert.Equal(fx, exitTimedOut, r.code)
		assert.Contains(fx, r.err, "the trial of acks for user alice ended before the rollout did")
	})
}

func TestAWatchAcceptsTheChangeOfAnIdenticalJob(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(producerReport("one", withAcksAll("")))
		var hasPaused atomic.Bool
		// The retention check comes between the read and the write.
		intercept(fx, kmsg.DescribeConfigs, func(*kmsg.DescribeConfigsRequest) kmsg.Response {
			if !hasPaused.Swap(true) {
				fx.kfake.SleepControl(func() { time.Sleep(900 * time.Millisecond) })
			}
			return nil
		})
		result := fx.start(setAcksAll + " -y --watch")
		time.Sleep(100 * time.Millisecond)
		fx.mustRunLine(setAcksAll + " -y")
		r := <-result
		assert.Equal(fx, exitOK, r.code, r.err)
		assert.Regexp(fx, "acks=all: applied by 1 of 1", r.out)
		assert.NotContains(fx, r.out, "This is change")
	})
}
