package admin

import (
	"cmp"
	"reflect"

	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/utc"
)

// withOrigins returns o, which replaces previous, with its origins and ReasonEdited filled in. A value that
// the change does not touch keeps its origin. An origin that equals the change itself is left nil, because
// Override.Origins then derives it from By, Reason and At.
func withOrigins(o, previous dynconfig.Override, reasons reasonFilter) dynconfig.Override {
	changeOrigin := dynconfig.Origin{By: o.By, Reason: o.Reason, At: o.At}
	oldStandingOrigin, oldTrialOrigin := previous.Origins()
	requested := o
	o.StandingOrigin = nil
	o.TrialOrigin = nil
	o.ReasonEdited = false
	o.OutsideCanary = o.OutsideCanary && o.Trial != nil

	if o.Standing != nil {
		origin := changeOrigin
		unchanged := reflect.DeepEqual(o.Standing, previous.Standing)
		if unchanged {
			origin = oldStandingOrigin
		}
		origin = chooseOrigin(requested.StandingOrigin, oldStandingOrigin, origin, reasons)
		o.ReasonEdited = unchanged && origin.Reason != oldStandingOrigin.Reason
		// Always store the origin of an unchanged value. Otherwise, readers would take it from the previous
		// record.
		if unchanged || origin != changeOrigin {
			o.StandingOrigin = &origin
		}
	}
	if o.Trial != nil {
		origin := changeOrigin
		unchanged := reflect.DeepEqual(o.Trial, previous.Trial)
		if unchanged {
			origin = oldTrialOrigin
			o.OutsideCanary = previous.OutsideCanary
		} else if previous.Trial.Running(o.At) && reflect.DeepEqual(o.Trial.Value, previous.Trial.Value) {
			origin = oldTrialOrigin // resized or extended, but still the same trial
			origin.Reason = cmp.Or(changeOrigin.Reason, oldTrialOrigin.Reason)
		}
		origin = chooseOrigin(requested.TrialOrigin, oldTrialOrigin, origin, reasons)
		if unchanged && origin.Reason != oldTrialOrigin.Reason {
			o.ReasonEdited = true
		}
		if origin != changeOrigin {
			o.TrialOrigin = &origin
		}
	}
	return o
}

// chooseOrigin returns the origin that the caller requested, or the default, origin, if requested is nil or
// equals the stored origin. A requested origin without a time replaces only the reason of the default.
func chooseOrigin(requested *dynconfig.Origin, stored, origin dynconfig.Origin, reasons reasonFilter) dynconfig.Origin {
	switch {
	case requested == nil:
	case requested.At.IsZero():
		origin.Reason = reasons.filter(requested.Reason)
	case *requested != stored:
		origin = *requested
		origin.Reason = reasons.filter(origin.Reason)
		origin.At = utc.Of(origin.At)
	}
	return origin
}

// revertedOverride returns the override that undoes o, with the origins of the record before o, which may be nil.
func revertedOverride(o dynconfig.Override, previous *dynconfig.Override) dynconfig.Override {
	out := dynconfig.Override{Entity: o.Entity, Key: o.Key, Setting: o.Before}
	if previous != nil {
		standing, trial := previous.Origins()
		out.StandingOrigin = &standing
		out.TrialOrigin = &trial
		out.OutsideCanary = previous.OutsideCanary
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
