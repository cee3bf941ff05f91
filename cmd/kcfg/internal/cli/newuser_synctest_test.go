//go:build synctests

package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestStatusWarnsOfAClientIDThatRunsUnderANewUserWithoutItsOverride(t *testing.T) {
	const warning = "user bob runs client ID orders without the override of acks for user alice"
	withCluster(t, func(fx *fixture) {
		fx.mustRunLine("setup")
		fx.mustRunLine("alter --user alice --client-id orders --set acks=all" + unguarded)
		time.Sleep(time.Hour)
		fx.produceReports(producerReport("one", func(r *pushconfig.Report) { r.User = "bob" }))
		for _, line := range []string{"status", "status --user alice", "status --user bob", "status --client-id orders"} {
			assert.Contains(fx, fx.mustRunLine(line), "Warning: "+warning, line)
		}
		r := fx.runLine("status -o json")
		assert.Zero(fx, r.code)
		assert.Contains(fx, r.err, warning)
		assert.NotContains(fx, fx.runLine("status --client-id billing").out, "bob")

		fx.mustRunLine("alter --user bob --client-id orders --set acks=all" + unguarded)
		assert.NotContains(fx, fx.runLine("status").out, warning)
	})
}
