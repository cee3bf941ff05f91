package change

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// ErrUnproven ends the watch of a change for which no client is pending, but which is not known to work.
var ErrUnproven = errors.New("the change is stored")

// uptake follows whether clients use the values that a change has set. It asks nothing of a removal, an undo or a
// suspension, which must also succeed while clients are idle or have crashed.
type uptake struct {
	values      map[dynconfig.Target][]string // the new values
	needsClient bool                          // a client has to apply one of them
	needsResume bool                          // the command fails during a suspension

	hasApplied bool
	// isSilent has the instances that should get a new value, and were live at some read. It keeps a silent client
	// whose report has expired since.
	isSilent map[string]bool
}

// newUptake returns the uptake of a change. named has the overrides that its command names.
func newUptake(c *Change, named []*fleet.Rollout) *uptake {
	u := &uptake{values: make(map[dynconfig.Target][]string), isSilent: make(map[string]bool)}
	if c.IsUndo || c.goal == suspends {
		return u
	}
	for _, o := range c.Overrides {
		if values := newValues(o, c.State.Now); len(values) > 0 {
			u.values[o.Target()] = values
			u.needsClient = u.needsClient || !fleet.IsOutsideCanary(o)
		}
	}
	removes := func(o dynconfig.Override) bool {
		return !setsValue(o.Setting) || o.Trial == nil && o.Before.Trial != nil
	}
	namesValue := slices.ContainsFunc(named, func(r *fleet.Rollout) bool { return setsValue(r.Setting) })
	u.needsResume = len(u.values) > 0 || namesValue && !slices.ContainsFunc(c.Overrides, removes)
	return u
}

// setsValue is false for a removal, and for the trial of one.
func setsValue(s dynconfig.Setting) bool {
	if s.Trial != nil {
		return s.Trial.Value != nil
	}
	return s.Standing != nil
}

// newValues returns the values that a changed override brings to more clients. Ending, narrowing or extending a trial
// brings none, and neither does a new reason.
func newValues(o dynconfig.Override, now time.Time) (values []string) {
	if o.Standing != nil && !reflect.DeepEqual(o.Standing, o.Before.Standing) {
		values = append(values, *o.Standing)
	}
	next, old := o.Trial, o.Before.Trial
	if next == nil || next.Value == nil {
		return values
	}
	if !old.Running(now) || !reflect.DeepEqual(next.Value, old.Value) || cmp.Or(next.Percent, 100) > cmp.Or(old.Percent, 100) {
		values = append(values, *next.Value)
	}
	return values
}

// note records the clients of one read.
func (u *uptake) note(clients []*fleet.Client) {
	for _, c := range clients {
		for i := range c.Keys {
			k := &c.Keys[i]
			isNew := slices.Contains(u.values[dynconfig.Target{Entity: k.Source, Key: k.Key}], k.Value)
			if !isNew || k.State == pushconfig.NotApplicable || !slices.Contains(c.Accepts, k.Key) {
				continue
			}
			if _, wasLive := u.isSilent[c.Instance]; wasLive || !c.Silent {
				u.isSilent[c.Instance] = c.Silent
			}
			u.hasApplied = u.hasApplied || !c.Silent && k.State == pushconfig.Applied
		}
	}
}

// check returns ErrUnproven with its cause, or nil. The watch calls it once no client is pending.
func (u *uptake) check(isSuspended bool) error {
	silent := slices.DeleteFunc(slices.Sorted(maps.Keys(u.isSilent)), func(instance string) bool { return !u.isSilent[instance] })
	switch {
	case isSuspended && u.needsResume:
		return fmt.Errorf(`%w, but overrides are suspended, so no client uses it; run "kcfg resume" once the cause of the suspension is gone`, ErrUnproven)
	case len(silent) > 0:
		return fmt.Errorf(`%w, but %s fell silent during the watch, such as instance %s; `+
			`check the application, and run "kcfg undo" if the change has stopped it`, ErrUnproven, output.Plural(len(silent), "client"), output.Quote(silent[0]))
	case u.needsClient && !u.hasApplied:
		return fmt.Errorf(`%w, but no client has applied it, so it is untested; run "kcfg status" after a client has sent a request that uses it`, ErrUnproven)
	}
	return nil
}
