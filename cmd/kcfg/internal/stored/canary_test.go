package stored

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

var canaryStart = time.Date(2027, time.January, 8, 9, 1, 0, 123456789, time.UTC)

// A rounded startedBy would drop the canary's last client, or admit a later one.
func TestStoredCanariesKeepTheirExactStart(t *testing.T) {
	want := &dynconfig.Trial{Value: new("all"), Percent: 61, Until: time.Date(2027, time.January, 8, 10, 0, 0, 0, time.UTC), StartedBy: canaryStart}
	_, overrides := readOverrides(t, "overrides-started")
	require.Len(t, overrides, 1)
	assert.Equal(t, want, overrides[0].Trial)
	assert.Equal(t, want, readOverridesFile(t, "overrides-started.yaml").Overrides[0].Trial)
}

func TestStoredReportsKeepTheirClosingTimeAndThatTheyObeyACanary(t *testing.T) {
	for _, r := range []pushconfig.Report{readReports(t, "reports-canary")[0], readSnapshot(t, "clients-canary.json").Clients[0].Report} {
		assert.Equal(t, canaryStart, r.Since)
		assert.Equal(t, time.Date(2027, time.January, 8, 9, 1, 30, 5e8, time.UTC), r.ClosedAt)
		assert.Equal(t, pushconfig.Limits{NoGroup: true, FixedCanary: true}, r.Limits)
	}
}
