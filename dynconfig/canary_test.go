package dynconfig_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

func TestAFixedCanaryLeavesOutTheLaterClientsThatObeyIt(t *testing.T) {
	chosen := time.Date(2030, time.January, 1, 0, 0, 0, 5, time.UTC)
	later := chosen.Add(time.Nanosecond)
	for name, tt := range map[string]struct {
		key              string
		startedBy, since time.Time
		obeys, want      bool
	}{
		"an earlier client":           {dynconfig.Acks, chosen, chosen.Add(-time.Hour), true, true},
		"the last chosen client":      {dynconfig.Acks, chosen, chosen, true, true},
		"a later client":              {dynconfig.Acks, chosen, later, true, false},
		"a later one of an old build": {dynconfig.Acks, chosen, later, false, true},
		"a canary that is not fixed":  {dynconfig.Acks, time.Time{}, later, true, true},
		"a later member of a group":   {dynconfig.SessionTimeout, chosen, later, true, true},
	} {
		o := dynconfig.Override{Key: tt.key, Setting: dynconfig.Setting{Trial: &dynconfig.Trial{Percent: 99, StartedBy: tt.startedBy}}}
		r := &pushconfig.Report{Instance: "a", Group: "a", Since: tt.since, Limits: pushconfig.Limits{FixedCanary: tt.obeys}}
		assert.Equal(t, tt.want, o.InTrial(r, later), name)
		o.Trial.Percent = 1
		assert.False(t, o.InTrial(r, later), "%s, above the threshold", name)
	}
}

func TestNormalKeepsStartedByOnlyForACanaryOfSingleClients(t *testing.T) {
	at := time.Date(2030, time.January, 1, 1, 0, 0, 5, time.FixedZone("", 3600))
	normal, err := dynconfig.Setting{Trial: &dynconfig.Trial{Percent: 10, StartedBy: at}}.Normal(dynconfig.Acks)
	require.NoError(t, err)
	assert.Equal(t, at.UTC(), normal.Trial.StartedBy)

	_, err = normal.Normal(dynconfig.HeartbeatInterval)
	require.ErrorContains(t, err, "startedBy")
	_, err = dynconfig.Setting{Trial: &dynconfig.Trial{Until: at, StartedBy: at}}.Normal(dynconfig.Acks)
	require.ErrorContains(t, err, "startedBy")
}
