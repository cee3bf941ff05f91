package client

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
	"github.com/kcfg-go/kcfg/internal/timex"
)

// startHeartbeats starts a goroutine that sends heartbeats in addition to kgo's, if an override needs them
// and the goroutine is not running yet. The extra heartbeats use a separate connection, which stays open for
// as long as they are needed.
func (a *agent) startHeartbeats() {
	if !a.overrider.NeedsHeartbeats() || a.sendingHeartbeats.Swap(true) {
		return
	}
	a.workers.Go(func() {
		if err := a.onPanic.Call("an extra heartbeat", a.sendHeartbeats); err != nil {
			// After the pause, the loop starts over with a new client, which uses the brokers and credentials
			// that are current by then.
			a.log(kgo.LogLevelDebug, "kcfg: could not send an extra heartbeat", "err", err)
			timex.Sleep(a.ctx, kgox.Option[time.Duration](a.cl, kgo.HeartbeatInterval))
		}
		a.sendingHeartbeats.Store(false)
		a.wakeLoop()
	})
}

// sendHeartbeats sends extra heartbeats until one fails, they are no longer needed, or the client closes.
func (a *agent) sendHeartbeats() error {
	heartbeatClient, err := a.control.NewClient()
	if err != nil {
		return err
	}
	defer heartbeatClient.Close()
	for err == nil && !a.isClosed() && a.overrider.NeedsHeartbeats() {
		if wait := a.overrider.UntilHeartbeat(); wait > 0 {
			timex.Sleep(a.ctx, wait)
		} else {
			err = a.overrider.AddHeartbeat(a.ctx, a.cl, heartbeatClient)
		}
	}
	return err
}
