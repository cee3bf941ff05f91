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

func TestClosestPrefersAnIncompleteNameToAShortOne(t *testing.T) {
	names := []string{"id kgo", "id search-indexer", "id starch"}
	assert.Equal(t, []string{"id starch", "id search-indexer", "id kgo"}, Closest("id search", names, 99))
	for _, wrong := range []string{"id indexer", "id search-indexer-7d9f8b6c5-x2x4k-eu-west"} {
		assert.Equal(t, "id search-indexer", Closest(wrong, names, 99)[0], wrong)
	}
}

func TestResemblesRejectsUnrelatedNames(t *testing.T) {
	for _, name := range []string{"nihgtly-job", "nightly_jobs", "nightly", "nightly-job-7d9f8b6c5-x2x4k"} {
		assert.True(t, Resembles("nightly-job", name), name)
	}
	assert.False(t, Resembles("nightly-job", "orders-api"))
}
