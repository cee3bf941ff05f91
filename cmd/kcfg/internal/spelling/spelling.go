// Package spelling finds the names that a mistyped name may stand for.
package spelling

import (
	"cmp"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
)

// maxCompared bounds the cost of a comparison, which is the product of two lengths.
const maxCompared = 256

// typoEdits is how many edits a slip of the fingers usually needs.
const typoEdits = 2

// Closest returns the names that differ from wrong by at most maxEdits characters, the closest first. Names that are
// equally close keep their order. A name that only adds or omits one piece, as search-indexer does for search, is closer
// than every name that differs by more than a typo.
func Closest(wrong string, names []string, maxEdits int) []string {
	edits, rank := make(map[string]int), make(map[string]int)
	var found []string
	for _, name := range names {
		if n := levenshtein.ComputeDistance(start(wrong), start(name)); n <= maxEdits {
			edits[name], rank[name] = n, n
			if differByOnePiece(wrong, name) {
				rank[name] = min(n, typoEdits)
			}
			found = append(found, name)
		}
	}
	slices.SortStableFunc(found, func(a, b string) int { return cmp.Or(rank[a]-rank[b], edits[a]-edits[b]) })
	return found
}

// Resembles reports whether one of two names may have been typed for the other: about half of their characters agree, or
// one only adds a piece.
func Resembles(a, b string) bool {
	a, b = start(a), start(b)
	return differByOnePiece(a, b) || levenshtein.ComputeDistance(a, b) <= (max(len(a), len(b))+1)/2
}

func start(s string) string { return s[:min(len(s), maxCompared)] }

// differByOnePiece reports whether inserting characters at one place turns the shorter string into the longer.
func differByOnePiece(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	return strings.HasSuffix(a, b) || strings.HasSuffix(b, a)
}
