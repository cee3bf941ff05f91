//go:build synctests && unix

package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/internal/testenv"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestTheCanaryScriptConfirmsNothingWhileTheReportsOfItsTrialCannotBeRead(t *testing.T) {
	testenv.Parallel(t)
	script := readScript(t, "examples/canary/canary.sh")
	withCluster(t, func(fx *fixture) {
		const runs = 50
		ofBob := func(i int) pushconfig.Report {
			return jobReport(fmt.Sprint("run-", i), func(r *pushconfig.Report) { r.User = "bob" })
		}
		fx.mustRunLine("setup --interval 1m")
		fx.startCanaryFleet()
		minutes := 0
		code := fx.runScript(script, []string{anonymous, "orders", "acks=all", "50"}, func(step string) {
			if !strings.HasPrefix(step, "sleep") {
				return
			}
			switch minutes++; minutes {
			case 1:
				fx.produceToFirstPartition(runs, ofBob)
			case 12: // only the reads that reach back to the trial's start fail
				fx.produceToFirstPartition(1, ofBob)
				fx.kfake.Fault(kfake.Fault{
					Keys: []kmsg.Key{kmsg.Fetch}, Topic: "_kcfg_clients", Err: kerr.UnknownServerError, Count: -1,
					When: func(r kmsg.Request) bool {
						partition := r.(*kmsg.FetchRequest).Topics[0].Partitions[0]
						return partition.Partition == 0 && partition.FetchOffset < runs-1
					},
				})
			}
		})
		assert.Equal(fx, exitUnreliablePlan, code)
		assert.Empty(fx, fx.storedValues())
	})
}
