package override

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestNewSessionTimeoutsClearTheRefusals(t *testing.T) {
	g := &newOverrides().Group
	refused := func() []int64 { return g.Limits(pushconfig.Limits{}).RefusedSessionMillis }
	g.SetOverrides([]int32{90_000}, time.Now())
	g.recordJoin(45_000, "", 0, sinceKafka35)
	g.recordRefusal()
	g.SetOverrides([]int32{90_000}, time.Now())
	assert.Equal(t, []int64{90_000}, refused())

	g.SetOverrides([]int32{60_000, 90_000}, time.Now())
	assert.Empty(t, refused())
}

// This test takes real time, because a clock that stands still hides a second reading of it.
func TestAnAddedHeartbeatForcesNoRejoinRightAfterOneOfKgo(t *testing.T) {
	for range 1000 {
		g := &newOverrides().Group
		g.recordJoin(45_000, "", 0, sinceKafka35)
		g.Synced()
		g.recordHeartbeat()
		require.False(t, g.claimRejoin(g.snapshot()))
	}
}
