//go:build synctests

package cli

import (
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestNoWaitNoticeInterruptsAPrompt(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		fx.mustRun("setup")
		fx.produceReports(newReport("1", nil))
		in, keyboard := io.Pipe()
		time.AfterFunc(time.Minute, func() { _, _ = io.WriteString(keyboard, "yes\n") })
		r := fx.runInteractive(in, splitArgs("alter --user alice --set heartbeat.interval.ms=2000")...)
		assert.Equal(t, "Apply this change? Type yes: ", r.err)
	})
}
