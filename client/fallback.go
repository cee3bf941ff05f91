package client

import (
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// fallback is the mode for a franz-go version that fails kgox.Check. Clients keep their own dialer,
// hooks and retry timeout, and only report.
type fallback struct {
	err     error
	warning sync.Once
}

// newFallback returns nil if the self-test passed.
func newFallback(selfTest error) *fallback {
	if selfTest == nil {
		return nil
	}
	return &fallback{err: fmt.Errorf("kcfg: overrides are off: unsupported franz-go version: %w; upgrade kcfg or downgrade franz-go", selfTest)}
}

// warn logs one warning for all clients of a Reporter or Plugin.
func (f *fallback) warn(a *agent) {
	f.warning.Do(func() {
		a.log(kgo.LogLevelWarn, "kcfg: unsupported franz-go version; this client only reports", "err", f.err)
	})
}

// disableOverrides records why the client only reports. Call it before start.
func (a *agent) disableOverrides(reason error) {
	a.offReason = reason
	a.change(func(s *Status) { s.Err = reason })
}
