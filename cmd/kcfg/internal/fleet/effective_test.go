package fleet

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRolloutCountsNoEffectiveValueThatAnAllowListOmits(t *testing.T) {
	reports := consumersWith("user 5 applied 5", "user 5 applied 5")
	partial := &reports[1]
	partial.Partial = true
	partial.Configs = nil
	partial.Overrides[0].InForce = ""
	partial.Overrides[0].Own = ""
	scope := scopeOf(nil, minBytes(alice, "5"))

	rollouts := scope.Rollouts(scope.Clients(reports, nil))
	require.Len(t, rollouts, 1)
	assert.Equal(t, 2, rollouts[0].Clients)
	assert.Equal(t, []Count{{"5", 1}}, rollouts[0].Effective())
}
