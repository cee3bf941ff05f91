package spelling

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestClosestOrdersNamesByTheirEdits(t *testing.T) {
	names := []string{"order", "borders", "billing", "orders", "others"}
	assert.Equal(t, []string{"orders", "order", "borders"}, Closest("ordrs", names, 2))
	assert.Empty(t, Closest("ordrs", names, 0))
}
