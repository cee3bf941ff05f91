package fleet

import (
	"iter"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// OverrideIndex finds the overrides that may target a client, without a scan of those for other clients.
type OverrideIndex struct {
	all      []dynconfig.Override
	byUser   map[string][]int // positions in all
	byEntity map[dynconfig.Entity][]int
}

// NewOverrideIndex indexes overrides, which must not change afterwards.
func NewOverrideIndex(all []dynconfig.Override) *OverrideIndex {
	x := &OverrideIndex{all: all, byUser: make(map[string][]int), byEntity: make(map[dynconfig.Entity][]int)}
	for i := range all {
		e := all[i].Entity
		x.byUser[e.User()] = append(x.byUser[e.User()], i)
		x.byEntity[e] = append(x.byEntity[e], i)
	}
	return x
}

// of returns the overrides of exactly these entities.
func (x *OverrideIndex) of(entities ...dynconfig.Entity) (found []dynconfig.Override) {
	for _, e := range entities {
		for _, i := range x.byEntity[e] {
			found = append(found, x.all[i])
		}
	}
	return found
}

// MayTarget yields each override for which [MayTarget] is true, with its position, in no particular order. A client that
// withholds its user can match every override, so only such a client needs a scan.
func (x *OverrideIndex) MayTarget(r *pushconfig.Report) iter.Seq2[int, *dynconfig.Override] {
	return func(yield func(int, *dynconfig.Override) bool) {
		var positions [2][]int
		switch user := dynconfig.User(r.User); {
		case WithholdsUser(r):
			for i := range x.all {
				if o := &x.all[i]; MayTarget(o.Entity, r) && !yield(i, o) {
					return
				}
			}
		case r.Withheld.ClientID != "":
			positions[0] = x.byUser[r.User]
		default:
			positions = [2][]int{x.byEntity[user.Client(r.ClientID)], x.byEntity[user]}
		}
		for _, list := range positions {
			for _, i := range list {
				if !yield(i, &x.all[i]) {
					return
				}
			}
		}
	}
}

// ContainsFunc reports whether any override that may target a client satisfies match.
func (x *OverrideIndex) ContainsFunc(r *pushconfig.Report, match func(*dynconfig.Override) bool) bool {
	for _, o := range x.MayTarget(r) {
		if match(o) {
			return true
		}
	}
	return false
}
