//go:build synctests

package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

const lacksReadACL = "the user needs Read on topic _kcfg_dynamic_configs"

// keepingAcksAll returns the report of a producer that uses acks=all, but cannot poll.
func keepingAcksAll(instance, user, cause string) pushconfig.Report {
	r := producerReport(instance, withAcksAll(""))
	r.User, r.PollProblem = user, cause
	return r
}

func TestStatusFailsForLiveClientsThatUseAnOverrideButCannotPoll(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --force unknown-target -y")
		withoutOverride := keepingAcksAll("plain", "bob", lacksReadACL)
		withoutOverride.Overrides = nil
		fx.produceReports(keepingAcksAll("one", "alice", lacksReadACL), producerReport("healthy", withAcksAll("")), withoutOverride)
		const warning = "1 client with an override cannot poll.*" + lacksReadACL
		assert.Regexp(fx, warning, fx.assertExit("status", exitTimedOut, "fix the cause").out)
		assert.Regexp(fx, warning, fx.assertExit("status --watch --timeout 5s", exitTimedOut, "fix the cause").out)
		assert.NotContains(fx, fx.mustRunLine("status --user bob"), "cannot poll")
		for _, format := range []string{"json", "yaml"} {
			r := fx.run("status", "-o", format)
			assert.Equal(fx, exitTimedOut, r.code)
			assert.Regexp(fx, warning, r.err)
			assert.NotContains(fx, r.out, "cannot poll")
		}

		for i := range 7 {
			fx.produceReports(keepingAcksAll(fmt.Sprint(i), "alice", fmt.Sprint("two\nlines ", i)))
		}
		r := fx.runLine("status -o json")
		assert.True(fx, json.Valid([]byte(r.out)))
		assert.Equal(fx, 7, strings.Count(r.err, "\n"), r.err)
		assert.Contains(fx, r.err, "3 other reasons")

		time.Sleep(3 * time.Minute)
		out := fx.mustRun("status")
		assert.Contains(fx, out, "9 silent")
		assert.NotContains(fx, out, "cannot poll")
	})
}

func TestAWatchedSuspendWaitsForAClientThatKeepsItsPreviousUsersOverride(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.mustRunLine("alter --user alice --set acks=all --force unknown-target -y")
		rotated := keepingAcksAll("rotated", "bob", lacksReadACL)
		fx.produceReports(rotated)
		r := fx.runLine("suspend -y --watch --timeout 10s")
		assert.Equal(fx, exitTimedOut, r.code, r.err)
		assert.Regexp(fx, "user bob, acks .* 1 pending: .*"+lacksReadACL, r.out)

		fx.mustRunLine("resume -y")
		fx.produceReports(keepingAcksAll("behind on an earlier removal", "carol", ""))
		start := time.Now()
		go func() {
			time.Sleep(10 * time.Second)
			rotated.PollProblem = ""
			fx.produceReports(rotated)
			time.Sleep(10 * time.Second)
			rotated.Overrides = nil
			fx.produceReports(rotated)
		}()
		assert.Contains(fx, fx.mustRunLine("suspend -y --watch"), "user bob, acks back to the configured value: applied by 1 of 1 client")
		assert.InDelta(fx, 23, time.Since(start).Seconds(), 3, "the watch ends when the client has dropped the value")
	})
}
