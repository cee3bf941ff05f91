package client

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/panics"
)

// panicPause is how long the agent's loop waits before it repeats work that panicked.
const panicPause = time.Second

// panicState records an agent's panics. It does not use agent.mu, because the code that panicked
// may hold that lock.
type panicState struct {
	connection atomic.Pointer[panics.Error] // in a dialer, connection or SASL mechanism; a later sync clears it
	other      atomic.Pointer[panics.Error] // never cleared, because an event or log line was lost
	logged     sync.Map                     // the messages of panics that were logged as errors
}

// joinTo adds the recorded panics that err does not contain yet.
func (s *panicState) joinTo(err error) error {
	for _, recovered := range []*panics.Error{s.connection.Load(), s.other.Load()} {
		if recovered != nil && !errors.Is(err, recovered) {
			err = errors.Join(err, recovered)
		}
	}
	return err
}

// panicHandler returns a handler that stores panics in latest and logs them.
func (a *agent) panicHandler(latest *atomic.Pointer[panics.Error]) panics.Handler {
	return func(err *panics.Error) {
		latest.Store(err)
		level := kgo.LogLevelError
		if _, repeated := a.panics.logged.LoadOrStore(err.Error(), true); repeated {
			level = kgo.LogLevelDebug
		}
		loggerOf(a.opts, a.cl).PanicAt(level, err)
	}
}
