// Package spelling finds the names that a mistyped name may stand for.
package spelling

import (
	"slices"

	"github.com/agnivade/levenshtein"
)

// maxCompared bounds the cost of a comparison, which is the product of two lengths.
const maxCompared = 256

// Closest returns the names that differ from wrong by at most maxEdits characters, the closest first. Names that are
// equally close keep their order.
func Closest(wrong string, names []string, maxEdits int) []string {
	start := func(s string) string { return s[:min(len(s), maxCompared)] }
	edits := make(map[string]int)
	var found []string
	for _, name := range names {
		if n := levenshtein.ComputeDistance(start(wrong), start(name)); n <= maxEdits {
			edits[name] = n
			found = append(found, name)
		}
	}
	slices.SortStableFunc(found, func(a, b string) int { return edits[a] - edits[b] })
	return found
}
