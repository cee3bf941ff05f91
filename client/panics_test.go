package client

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestAPanicInOurOwnCodeReleasesTheLockAndTheFirstJoin(t *testing.T) {
	cl, err := kgo.NewClient() // never connects
	require.NoError(t, err)
	defer cl.Close()
	o, err := newOptions(nil)
	require.NoError(t, err)
	a := newAgent(cl, o)
	released := false
	a.releaseJoin = func() { released = true }
	a.src = nil // describe panics while it holds the lock

	a.visit(a.parts())
	require.ErrorContains(t, a.current().Err, "nil pointer dereference")
	require.True(t, released)
	require.True(t, a.mu.TryLock())
	require.NotZero(t, a.reportPart.next, "the next sync is scheduled")
}
