package fleet

import (
	"reflect"
	"slices"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// NewUsers finds the overrides that an application may have lost by changing its user. For each override of a client ID that
// matches no running client, it returns the sorted users who run that ID without the override. Applications can share an ID, so
// the result only justifies a warning.
func (s *Scope) NewUsers(clients []*Client) map[dynconfig.Target][]string {
	isMatched := make([]bool, len(s.active.all))
	for _, c := range clients {
		if !c.Silent && !c.Closed {
			for i := range s.active.MayTarget(&c.Report) {
				isMatched[i] = true
			}
		}
	}
	unmatched := make(map[string][]*dynconfig.Override) // by client ID
	for i := range s.active.all {
		o := &s.active.all[i]
		if id, hasID := o.Entity.ClientID(); hasID && !isMatched[i] && s.mainValue(o) != nil {
			unmatched[id] = append(unmatched[id], o)
		}
	}
	users := make(map[dynconfig.Target][]string)
	isChecked := make(map[dynconfig.Entity]bool)
	for _, c := range clients {
		entity := dynconfig.User(c.User).Client(c.ClientID)
		if c.Silent || c.Closed || !hasBothNames(&c.Report) || len(unmatched[c.ClientID]) == 0 || isChecked[entity] {
			continue
		}
		isChecked[entity] = true
		for _, o := range unmatched[c.ClientID] {
			if !reflect.DeepEqual(s.valueFor(c, o.Key), s.mainValue(o)) {
				users[o.Target()] = append(users[o.Target()], c.User)
			}
		}
	}
	for _, names := range users {
		slices.Sort(names)
	}
	return users
}

// valueFor returns the mainValue of the first override of key that addresses a client and has one, or nil.
func (s *Scope) valueFor(c *Client, key string) *string {
	for _, o := range s.addressedTo(&c.Report) {
		if value := s.mainValue(&o); o.Key == key && value != nil {
			return value
		}
	}
	return nil
}

// mainValue returns the permanent value of an override, or else the value of its running trial, or nil.
func (s *Scope) mainValue(o *dynconfig.Override) *string {
	if o.Standing == nil && o.Trial.Running(s.Now) {
		return o.Trial.Value
	}
	return o.Standing
}
