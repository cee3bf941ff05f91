package admin

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestAnAlterationFixesOnlyACanaryOfSingleClients(t *testing.T) {
	now := time.Date(2030, time.January, 1, 1, 0, 0, 5, time.FixedZone("", 3600))
	alt := Alteration{
		Entity: dynconfig.User("alice"), Set: map[string]string{dynconfig.Acks: "all", dynconfig.SessionTimeout: "60000"},
		Percent: 10, StartedBy: now,
	}
	changed, err := alt.overrides(newOverrideIndex(nil), now)
	require.NoError(t, err)
	require.Len(t, changed, 2)
	assert.Equal(t, now.UTC(), changed[0].Trial.StartedBy)
	assert.Zero(t, changed[1].Trial.StartedBy, "a group setting")

	alt.Percent = 0
	_, err = alt.overrides(newOverrideIndex(nil), now)
	require.ErrorContains(t, err, "set Percent too", "the value must not become permanent")
}
