package admin

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestConflictPauseIsRandomAndSparesOrdinaryConflicts(t *testing.T) {
	const attempt = 20 * time.Second
	assert.Zero(t, conflictPause(2, time.Hour, attempt), "one other change on a slow link")
	assert.Zero(t, conflictPause(9, 29*time.Second, attempt), "many operators on a fast link")
	assert.Zero(t, conflictPause(3, time.Hour, 0))
	first, second := conflictPause(3, 30*time.Second, attempt), conflictPause(3, 30*time.Second, attempt)
	assert.NotEqual(t, first, second)
	assert.LessOrEqual(t, max(first, second), attempt)
}
