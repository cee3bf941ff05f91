package admin

import (
	"github.com/kcfg-go/kcfg/dynconfig"
)

// overrideIndex holds overrides by target, so that a change for many entities does not scan them for each entity.
type overrideIndex map[dynconfig.Target]*dynconfig.Override

func newOverrideIndex(all []dynconfig.Override) overrideIndex {
	x := make(overrideIndex, len(all))
	for i := range all {
		x[all[i].Target()] = &all[i]
	}
	return x
}

// find returns the override for an entity and key. If there is none, the result has an empty Setting.
func (x overrideIndex) find(e dynconfig.Entity, key string) dynconfig.Override {
	if o := x[dynconfig.Target{Entity: e, Key: key}]; o != nil {
		return *o
	}
	return dynconfig.Override{Entity: e, Key: key}
}

// record is one override that an event of the history has written.
type record struct {
	event    *dynconfig.Event
	override *dynconfig.Override
}

// historyIndex holds the records of some targets, oldest first.
type historyIndex map[dynconfig.Target][]record

// newHistoryIndex indexes only the targets of the given overrides, because most changes are far smaller than the history.
func newHistoryIndex(history []dynconfig.Event, overrides []dynconfig.Override) historyIndex {
	x := make(historyIndex, len(overrides))
	for i := range overrides {
		x[overrides[i].Target()] = nil
	}
	for i := range history {
		e := &history[i]
		for j := range e.Overrides {
			o := &e.Overrides[j]
			if records, isWanted := x[o.Target()]; isWanted {
				x[o.Target()] = append(records, record{e, o})
			}
		}
	}
	return x
}

// lastChange returns the latest record of the entity and key of o. Its fields are nil if there is none.
func (x historyIndex) lastChange(o dynconfig.Override) record {
	if records := x[o.Target()]; len(records) > 0 {
		return records[len(records)-1]
	}
	return record{}
}
