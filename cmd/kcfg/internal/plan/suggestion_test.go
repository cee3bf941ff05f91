package plan

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestNameTreeGivesTheSameSuggestionsAsAllNames(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		newName := func() string { // with few letters, prefixes and suffixes often overlap
			name := make([]byte, random.IntN(9))
			for i := range name {
				name[i] = "aaab"[random.IntN(4)]
			}
			return string(name)
		}
		names := make([]string, random.IntN(100))
		for i := range names {
			names[i] = newName()
		}
		tree := newNameTree(slices.Clone(names))
		for range 30 {
			wrong := newName()
			require.Equal(t, didYouMean(wrong, slices.Clone(names)), didYouMean(wrong, tree.candidates(wrong)), "%q with seed %d", wrong, seed)
		}
	}
}

func TestNameTreeReturnsFewOfManyNames(t *testing.T) {
	var names []string
	for i := range 10_000 {
		names = append(names, fmt.Sprintf("service-%d-prod", i))
	}
	tree := newNameTree(names)
	for _, wrong := range []string{"service-12345-prod", "renamed-1234-prod", "service-1234-test", "other"} {
		assert.Less(t, len(tree.candidates(wrong)), 100, wrong)
	}
}
