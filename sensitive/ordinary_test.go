package sensitive

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOrdinaryKeysGetTheResultOfTheRules(t *testing.T) {
	require.True(t, ordinaryKeys["linger.ms"])
	for key := range ordinaryKeys {
		for typ := math.MinInt8; typ <= math.MaxInt8; typ++ {
			require.Equal(t, checkKey(key, Type(typ)), Check(key, Type(typ)), "%s, type %d", key, typ)
		}
	}
}
