package fleet

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/kcfg-go/kcfg/dynconfig"
)

func TestAStoppedClientHasTheStoredOverridesUnlessItCouldNotPoll(t *testing.T) {
	for name, tc := range map[string]struct {
		scope             *Scope
		pollProblem, want string
	}{
		"replaced":          {scopeOf(nil, minBytes(alice, "5")), "", "5"},
		"removed":           {scopeOf(nil), "", "1"},
		"cannot poll":       {scopeOf(nil, minBytes(alice, "5")), "denied", "7"},
		"unknown overrides": {new(Scope), "", "7"},
	} {
		r := consumerReport("user 7 applied 7")
		r.Closed, r.PollProblem, r.Overrides[0].Problem = true, tc.pollProblem, "NOT_ENOUGH_REPLICAS"
		c := tc.scope.StoppedClient(r, nil)
		got, _ := c.Report.Effective(dynconfig.FetchMinBytes)
		assert.Equal(t, tc.want, got, name)
		assert.Empty(t, FailuresOf([]*Client{c}), name)
	}
}

func TestAStoppedClientKnowsWhatItsLastRunUsedInstead(t *testing.T) {
	r := consumerReport("user 7 applied 7")
	r.Closed = true
	differences := func(overrides ...dynconfig.Override) []RunDifference {
		return scopeOf(nil, overrides...).StoppedClient(r, nil).RunDifferences()
	}
	assert.Empty(t, differences(minBytes(alice, "7")))
	assert.Equal(t, []RunDifference{{dynconfig.FetchMinBytes, "7", "5"}}, differences(minBytes(alice, "5")))
	assert.Equal(t, []RunDifference{{dynconfig.FetchMinBytes, "7", "1"}}, differences())
}
