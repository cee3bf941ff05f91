package client

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/kgox"
)

// addHeartbeats sends the heartbeats that an override wants besides those of kgo. They
// travel on a connection of ours, which stays open meanwhile.
func (a *agent) addHeartbeats() {
	if !a.ov.NeedsHeartbeats() || a.addsHeartbeats.Swap(true) {
		return
	}
	a.workers.Go(func() {
		if err := a.onPanic.Call("an extra heartbeat", a.beat); err != nil { // the next session has the brokers and credentials of its time
			a.log(kgo.LogLevelDebug, "kcfg: could not send an extra heartbeat", "err", err)
			sleep(a.life, kgox.Option[time.Duration](a.cl, kgo.HeartbeatInterval))
		}
		a.addsHeartbeats.Store(false)
		a.notify()
	})
}

// beat adds heartbeats until one fails or none is needed.
func (a *agent) beat() error {
	session, err := a.ctl.NewClient()
	if err != nil {
		return err
	}
	defer session.Close()
	for err == nil && !a.isClosed() && a.ov.NeedsHeartbeats() {
		if wait := a.ov.UntilHeartbeat(); wait > 0 {
			sleep(a.life, wait)
		} else {
			err = a.ov.AddHeartbeat(a.life, a.cl, session)
		}
	}
	return err
}

// sleep returns early if ctx is canceled.
func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
