package client

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/internal/control"
)

func TestPanicInASyncReleasesTheLockAndTheFirstJoin(t *testing.T) {
	cl, err := kgo.NewClient() // never connects
	require.NoError(t, err)
	defer cl.Close()
	o, err := newOptions(nil)
	require.NoError(t, err)
	a := newAgent(cl, o)
	released := false
	a.releaseJoin = func() { released = true }
	a.configSource = nil // describe panics while it holds the lock

	a.runSync(a.tasks(), control.QueryAll)
	require.ErrorContains(t, a.currentStatus().Err, "nil pointer dereference")
	require.True(t, released)
	require.True(t, a.mu.TryLock())
	require.NotZero(t, a.reportTask.nextRun, "the next sync is scheduled")
}
