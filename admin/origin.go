package admin

import (
	"cmp"
	"reflect"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// withOrigins sets the origins of the record o, which replaces previous. A value that the change does not
// touch keeps its origin.
func withOrigins(o, previous dynconfig.Override) dynconfig.Override {
	change := dynconfig.Origin{By: o.By, Reason: o.Reason, At: o.At}
	oldStanding, oldTrial := previous.Origins()
	requested := o
	o.StandingOrigin = nil
	o.TrialOrigin = nil
	o.ReasonEdited = false

	if o.Standing != nil {
		origin := change
		unchanged := reflect.DeepEqual(o.Standing, previous.Standing)
		if unchanged {
			origin = oldStanding
		}
		origin = chooseOrigin(requested.StandingOrigin, oldStanding, origin)
		o.ReasonEdited = unchanged && origin.Reason != oldStanding.Reason
		if unchanged || origin != change {
			o.StandingOrigin = &origin
		}
	}
	if o.Trial != nil {
		origin := change
		unchanged := reflect.DeepEqual(o.Trial, previous.Trial)
		if unchanged {
			origin = oldTrial
		} else if previous.Trial.Running(o.At) && reflect.DeepEqual(o.Trial.Value, previous.Trial.Value) {
			origin = oldTrial // resized or extended, but still the same trial
			origin.Reason = cmp.Or(change.Reason, oldTrial.Reason)
		}
		origin = chooseOrigin(requested.TrialOrigin, oldTrial, origin)
		if unchanged && origin.Reason != oldTrial.Reason {
			o.ReasonEdited = true
		}
		if origin != change {
			o.TrialOrigin = &origin
		}
	}
	return o
}

// chooseOrigin applies the caller's request to a default origin. Passing back the stored origin
// requests nothing, and an origin without a time requests only its reason.
func chooseOrigin(requested *dynconfig.Origin, stored, origin dynconfig.Origin) dynconfig.Origin {
	switch {
	case requested == nil:
	case requested.At.IsZero():
		origin.Reason = requested.Reason
	case *requested != stored:
		origin = *requested
	}
	return origin
}

// revertedOverride returns the override that undoes o, with the origins from the earlier history.
func revertedOverride(o dynconfig.Override, earlier []dynconfig.Event) dynconfig.Override {
	out := dynconfig.Override{Entity: o.Entity, Key: o.Key, Setting: o.Before}
	if event := lastChange(earlier, o); event != nil {
		previous := findOverride(event.Overrides, o.Entity, o.Key)
		standing, trial := previous.Origins()
		out.StandingOrigin = &standing
		out.TrialOrigin = &trial
	}
	return out
}

// isNoOp reports whether writing o would store nothing new. The RPCs store no reason or fallback.
func isNoOp(o dynconfig.Override, overRPC bool) bool {
	if overRPC {
		return o.Trial == nil && reflect.DeepEqual(o.Standing, o.Before.Standing)
	}
	return !o.ReasonEdited && reflect.DeepEqual(o.Setting, o.Before)
}
