//go:build synctests

package cli

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAConsumerWithWeakAcksIsCheckedButNotOverridden(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("a", func(r *pushconfig.Report) {
			r.Accepts = []string{"acks"}
			r.Configs = configs("acks=1")
		}))
		assert.Contains(t, fx.runLine("check").out, "error: durable-writes")
		assert.Regexp(t, `orders +consumer +acks +1 +application`, fx.runLine("drift --from-defaults").out)
		assert.Regexp(t, `acks +1 +1 +not applicable`, fx.runLine("alter --user alice --set acks=all --dry-run").out)
	})
}
