//go:build synctests

package cli

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestCommandsReadThePastOfADistantClusterInTime(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.Cleanup(func() { time.Sleep(time.Minute) }) // lets the delayed requests end
		fx.mustRunLine("setup")
		for partition := range int32(reportPartitions) {
			fx.repeatReport(producerReport(fmt.Sprint(partition), nil), partition, 5*time.Minute)
		}
		fx.produceReports(producerReport("job", func(r *pushconfig.Report) { r.ClientID, r.Closed = "nightly", true }))
		time.Sleep(10 * time.Hour)
		distant := fx.withRoundTrip(250 * time.Millisecond)
		for line, code := range map[string]int{"check": exitViolation, "clients": exitOK, "alter --client-id nightly --set acks=all --dry-run": exitOK} {
			r := distant.runLine(line)
			assert.Equal(fx, code, r.code, "%s\n%s", line, r.err)
			assert.Contains(fx, r.out, "nightly", line)
			assert.NotContains(fx, r.err, "missing", line)
		}
	})
}
