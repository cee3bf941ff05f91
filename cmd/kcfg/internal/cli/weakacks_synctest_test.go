//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAnOverrideFixesWeakAcksBeforeTheFirstRecord(t *testing.T) {
	for name, opts := range map[string][]kgo.Opt{"producer": nil, "consumer": {kgo.ConsumeTopics("payments")}} {
		t.Run(name, func(t *testing.T) {
			withCluster(t, func(fx *fixture) {
				start := func() {
					require.NoError(fx, fx.newLeaderAckProducer(opts...).Ping(fx.Context()))
					time.Sleep(5 * time.Second)
				}
				fx.mustRunLine("setup --interval 1m")
				start()
				assert.Contains(fx, fx.runLine("check").out, "error: durable-writes")
				assert.Regexp(fx, `acks +1 +all +applied`, fx.mustRunLine("alter --client-id orders --set acks=all -y"))
				fx.assertExit("check", exitViolation, "") // the client has yet to poll
				assert.Contains(fx, fx.mustRunLine("status --watch"), "1 idle")
				fx.mustRunLine("check")

				start()
				assert.Contains(fx, fx.mustRunLine("check"), "of 2 clients")
				fx.assertExit("alter --client-id orders --delete acks -y", exitFailed, "--force violation")
				fx.mustRunLine("undo LAST -y --watch")
				fx.assertExit("check", exitViolation, "")
			})
		})
	}
}

func TestAWatchWaitsForNoRecordOfAConsumer(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		const alter = "alter --client-id orders --set acks=all -y --watch"
		start := func(opts ...kgo.Opt) {
			require.NoError(fx, fx.newLeaderAckProducer(opts...).Ping(fx.Context()))
			time.Sleep(5 * time.Second)
		}
		fx.mustRunLine("setup --interval 1m")
		start(kgo.ConsumeTopics("payments"))
		fx.assertExit(alter+" --for 1h", exitTimedOut, "no client has applied it") // a trial is there to test the value
		fx.mustRunLine("undo LAST -y --watch")
		time.Sleep(2 * time.Minute)
		assert.Contains(fx, fx.mustRunLine(alter), "applied by 0 of 1 client; 1 idle")

		fx.mustRunLine("undo LAST -y --watch")
		start()
		fx.assertExit(alter, exitTimedOut, "no client has applied it")
	})
}

func TestAConsumerThatCannotRaiseItsAcksFailsTheCheckButNoRollout(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("a", func(r *pushconfig.Report) { r.Configs = configs("acks=1") }))
		assert.Regexp(fx, `orders +consumer +acks +1 +application`, fx.runLine("drift --from-defaults").out)
		assert.Regexp(fx, `acks +1 +1 +not applicable .*does not accept`, fx.mustRunLine("alter --user alice --set acks=all -y --force refused-by-all"))
		fx.mustRunLine("status")
		fx.assertExit("check", exitViolation, "")
	})
}
