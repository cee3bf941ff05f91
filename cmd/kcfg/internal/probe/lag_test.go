package probe

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestGroupLagIsUnknownIfAnyPartitionLagIsUnknown(t *testing.T) {
	lags := make(groupLags)
	for _, known := range []bool{true, false, true} {
		lags.add("partly", 2, known)
		lags.add("whole", 2, true)
	}
	assert.Equal(t, groupLags{"partly": -1, "whole": 6}, lags)
}
