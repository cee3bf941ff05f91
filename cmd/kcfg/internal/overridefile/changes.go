package overridefile

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
)

// Changes returns what to set so that the cluster matches the file, and the stored overrides
// within the file's scope that it does not list. Trials that have ended are left out.
func (f *File) Changes(all []dynconfig.Override, now time.Time) (set, rest []dynconfig.Override) {
	stored := make(map[dynconfig.Target]dynconfig.Override)
	for _, o := range all {
		stored[o.Target()] = o
	}
	for i := range f.Overrides {
		e := &f.Overrides[i]
		o := e.override()
		if !o.Trial.Running(now) {
			o.Trial = nil
		}
		if o.Standing == nil && o.Trial == nil {
			continue
		}
		was := stored[o.Target()]
		delete(stored, o.Target())
		o.Fallback = e.fallback(was.Setting)
		edited := e.setReasons(&o, &was)
		if edited || !reflect.DeepEqual(o.Setting, was.Setting) {
			set = append(set, o)
		}
	}
	for _, o := range all {
		if _, unlisted := stored[o.Target()]; unlisted && f.owns(o.Entity.User()) {
			rest = append(rest, o)
		}
	}
	return set, rest
}

func (f *File) owns(user string) bool { return f.Users == nil || slices.Contains(f.Users, user) }

// Mentions reports whether the file names a user, in its scope or in an override.
func (f *File) Mentions(user string) bool {
	return slices.Contains(f.Users, user) || slices.ContainsFunc(f.Overrides, func(e Entry) bool { return e.User == user })
}

func (e *Entry) fallback(stored dynconfig.Setting) *string {
	switch {
	case e.Fallback != nil || e.hasFallback:
		return e.Fallback
	case reflect.DeepEqual(e.Value, stored.Standing):
		return stored.Fallback
	case e.Value != nil: // as with kcfg alter, a client that refuses the new value keeps the old one
		return stored.Standing
	}
	return nil
}

// setReasons copies the entry's reasons to o, and reports whether they differ from the stored ones.
func (e *Entry) setReasons(o, stored *dynconfig.Override) (edited bool) {
	oldStanding, oldTrial := stored.Origins()
	reason, trialReason := e.Reason, e.TrialReason
	// Older exports have only one reason, which is the trial's while a trial runs.
	untouched := !stored.ReasonEdited && reflect.DeepEqual(o.Standing, stored.Standing)
	olderExport := untouched && e.Trial != nil && oldTrial.Reason != "" && reason != nil && *reason == oldTrial.Reason
	if trialReason == nil && (e.Value == nil || olderExport) {
		reason, trialReason = nil, reason
	}
	if o.Standing != nil && reason != nil {
		o.StandingOrigin = &dynconfig.Origin{Reason: *reason}
		edited = *reason != oldStanding.Reason
	}
	standingChanges := o.Standing != nil && (edited || !reflect.DeepEqual(o.Standing, stored.Standing))
	if standingChanges {
		o.Reason = *cmp.Or(reason, &oldStanding.Reason)
	}
	if o.Trial != nil && trialReason != nil {
		o.TrialOrigin = &dynconfig.Origin{Reason: *trialReason}
		edited = edited || *trialReason != oldTrial.Reason
		if !standingChanges {
			o.Reason = *trialReason
		}
	}
	return edited
}
