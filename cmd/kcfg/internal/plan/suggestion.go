package plan

import (
	"slices"
)

// maxSuggestions is the number of names that didYouMean suggests.
const maxSuggestions = 3

// nameTree finds the names that are most similar to a wrong name. A file can have thousands of wrong names, so they
// must not each be compared with every name.
//
// A node holds the names that have a certain prefix and a certain suffix. Its children have one more byte of either,
// and are created when a search first needs them.
type nameTree struct {
	names              []string // sorted
	prefix, suffix     int      // the lengths
	byPrefix, bySuffix map[byte]*nameTree
}

func newNameTree(names []string) *nameTree {
	slices.Sort(names)
	return &nameTree{names: slices.Compact(names)}
}

// candidates returns a few names, among which are those that didYouMean would choose from all names.
//
// Every name is in the node for the prefix and the suffix that it shares with the wrong name. The other names of that
// node are at least as similar, and ties go to the first name, so only the first names of each node can win.
func (t *nameTree) candidates(wrong string) (out []string) {
	for t != nil {
		next := t.withLongerPrefix(wrong)
		if !t.hasSameNames(next) {
			out = t.appendCandidatesBySuffix(out, wrong)
		}
		t = next
	}
	return out
}

func (t *nameTree) appendCandidatesBySuffix(out []string, wrong string) []string {
	for t != nil {
		next := t.withLongerSuffix(wrong)
		if !t.hasSameNames(next) {
			out = append(out, t.firstNames()...)
		}
		t = next
	}
	return out
}

func (t *nameTree) hasSameNames(child *nameTree) bool {
	return child != nil && len(child.names) == len(t.names)
}

// firstNames returns the names that no maxSuggestions others of the node precede. A name in which the prefix and the
// suffix overlap does not count as such another, because its length limits its similarity.
func (t *nameTree) firstNames() []string {
	found := 0
	for i, name := range t.names {
		if len(name) >= t.prefix+t.suffix {
			found++
		}
		if found == maxSuggestions {
			return t.names[:i+1]
		}
	}
	return t.names
}

// withLongerPrefix returns the child whose names share one more byte with the start of wrong, or nil.
func (t *nameTree) withLongerPrefix(wrong string) *nameTree {
	if t.prefix == len(wrong) || len(t.names) <= maxSuggestions {
		return nil
	}
	if t.byPrefix == nil {
		t.byPrefix = t.split(t.prefix+1, t.suffix, func(string) int { return t.prefix })
	}
	return t.byPrefix[wrong[t.prefix]]
}

// withLongerSuffix returns the child whose names share one more byte with the end of wrong, or nil.
func (t *nameTree) withLongerSuffix(wrong string) *nameTree {
	if t.suffix == len(wrong) || len(t.names) <= maxSuggestions {
		return nil
	}
	position := func(name string) int { return len(name) - 1 - t.suffix }
	if t.bySuffix == nil {
		t.bySuffix = t.split(t.prefix, t.suffix+1, position)
	}
	return t.bySuffix[wrong[position(wrong)]]
}

// split groups the names by the byte at a position, and omits those that are too short.
func (t *nameTree) split(prefix, suffix int, position func(name string) int) map[byte]*nameTree {
	children := make(map[byte]*nameTree)
	for _, name := range t.names {
		if len(name) < max(prefix, suffix) {
			continue
		}
		b := name[position(name)]
		if children[b] == nil {
			children[b] = &nameTree{prefix: prefix, suffix: suffix}
		}
		children[b].names = append(children[b].names, name)
	}
	for _, child := range children {
		if t.hasSameNames(child) {
			child.names = t.names // most names share a long prefix, and would be kept once for each of its bytes
		}
	}
	return children
}
