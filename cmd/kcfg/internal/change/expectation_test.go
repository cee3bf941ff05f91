package change

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestAReadWithoutTheWatchedChangeIsAReasonToWait(t *testing.T) {
	change := dynconfig.Override{Entity: dynconfig.User("alice"), Key: "acks"}
	change.Standing = new("all")
	expected := expectation{plannedAt: 4, hasWritten: true, overrides: []*fleet.Rollout{{Override: change}}}
	history := []dynconfig.Event{
		{ID: 2, Overrides: []dynconfig.Override{change}},
		{ID: 4, Overrides: []dynconfig.Override{{Key: "acks"}}},
	}
	check := func(seen int64, stored ...dynconfig.Override) error {
		scope := fleet.NewScope("", admin.Overrides{Seen: seen, All: stored}, nil, time.Now())
		return expected.check(scope, func() []dynconfig.Event { return history })
	}
	require.ErrorIs(t, check(4, change), ErrNotVisible, "an old setting can look like a wider trial")
	require.ErrorIs(t, check(6), ErrNotVisible, "only an unrelated change has followed the plan")
	history[0].ID = 6
	require.NoError(t, check(8, change))
	require.ErrorIs(t, check(10), ErrReplaced)
}
