package client

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// maxUpdateWait limits an update of the session timeout, and thus how long the update can delay a rejoin.
const maxUpdateWait = 10 * time.Second

// startSessionUpdate starts a goroutine that changes the session timeout without a rebalance, if the client
// uses the RPCs and an update is due.
func (a *agent) startSessionUpdate() {
	if a.control.Transport() != TransportRPC {
		return
	}
	timeout := a.overrider.ClaimUpdate()
	if timeout == 0 {
		return
	}
	a.workers.Go(func() {
		err := a.onPanic.Call("a session timeout update", func() error { return a.sendSessionUpdate(timeout) })
		a.overrider.Group.FinishUpdate(err)
		a.wakeLoop()
		if err != nil && !a.isClosed() {
			a.log(kgo.LogLevelInfo, "kcfg: could not change the session timeout without a rebalance", "err", err)
		}
	})
}

func (a *agent) sendSessionUpdate(timeout int32) error {
	sender, err := a.control.NewClient()
	if err != nil {
		return err
	}
	defer sender.Close()
	ctx, cancel := context.WithTimeout(a.ctx, maxUpdateWait)
	defer cancel()
	return a.overrider.SendUpdate(ctx, timeout, a.cl, sender)
}
