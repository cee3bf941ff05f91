package plan

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// CheckUndone objects to each change of a file that repeats a value, widening, extension or removal which an undo has reverted.
// entries has the overrides as the file states them, because --reason is new with every commit. history is newest first.
func (p *Plan) CheckUndone(cluster *Cluster, entries []dynconfig.Override, history []dynconfig.Event) {
	steps := stepsOf(entries, history)
	failing := p.failingTargets(cluster)
	for _, o := range entries {
		o.Before = cluster.Stored(o.Target()).Setting
		own := steps[o.Target()]
		ofTrial := slices.Concat(own.undoneValue(o, trialValue(o.Setting), cluster.Now), own.undoneExtension(o, cluster.Now))
		undos := ofTrial
		if !failing[o.Target()] { // otherwise, the file removes or replaces a failing value
			undos = slices.Concat(undos, own.undoneValue(o, o.Standing, cluster.Now), own.undoneRemoval(o))
		}
		if len(undos) == 0 {
			continue
		}
		// Whoever names the newest undo has had the chance to see the earlier ones.
		undo := slices.MaxFunc(undos, func(x, y *dynconfig.Event) int { return cmp.Compare(x.ID, y.ID) })
		if namesUndo(o, undo.ID) {
			continue
		}
		retry := fmt.Sprintf(`, or to try again, add "undo %d" to the entry's reason`, undo.ID)
		advice := "revert that in the file" + retry
		switch {
		case o.Setting == (dynconfig.Setting{}):
			advice = `add the override to the file, or to try again, remove it with "kcfg alter --delete"`
		case len(undos) == len(ofTrial) && !o.Before.Trial.Running(cluster.Now): // the file's previous version may have the trial too
			advice = "remove the trial from the file" + retry
		}
		p.Findings.Block(undoneChange, fmt.Sprintf("the file repeats a change of %s for %s that undo %d has reverted (%s); %s",
			output.Quote(o.Key), EntityText(o.Entity), undo.ID, authorText(undo.By, undo.Reason), advice))
	}
}

// step is the net change of one target in one event.
type step struct {
	dynconfig.Override
	event *dynconfig.Event
}

// steps has the steps of one target, newest first.
type steps []step

// stepsOf returns the steps of the targets of some overrides.
func stepsOf(overrides []dynconfig.Override, history []dynconfig.Event) map[dynconfig.Target]steps {
	all := make(map[dynconfig.Target]steps, len(overrides))
	for _, o := range overrides {
		all[o.Target()] = nil
	}
	for i := range history {
		for _, o := range fleet.NetChanges(&history[i]) {
			if later, isWanted := all[o.Target()]; isWanted {
				all[o.Target()] = append(later, step{o, &history[i]})
			}
		}
	}
	return all
}

// undoneValue returns the undos that have taken a value from clients, if o gives it to more clients than have it now. That
// includes the undo of a widening whose trial was then ended by hand, as the undo advises. An undo no longer counts
// once a later change has brought the value that far, or has named that undo or a newer one in its reason.
func (all steps) undoneValue(o dynconfig.Override, value *string, now time.Time) (undos []*dynconfig.Event) {
	if value == nil {
		return nil
	}
	wanted := reach(o.Setting, *value, now)
	if wanted <= reach(o.Before, *value, now) {
		return nil
	}
	for i, s := range all {
		reverted := reach(s.Before, *value, s.event.At)
		settles := func(later step) bool {
			from, to := reach(later.Before, *value, later.event.At), reach(later.Setting, *value, later.event.At)
			return to > from && (to >= min(wanted, reverted) || all[:i+1].hasUndoNamedBy(later))
		}
		if s.event.IsUndo && reach(s.Setting, *value, s.event.At) < reverted && !slices.ContainsFunc(all[:i], settles) {
			undos = append(undos, s.event)
		}
	}
	return undos
}

// undoneExtension is like undoneValue for the time that a trial lasts. It returns the undos that have moved the end of o's
// trial back, if o goes beyond that end again, or restarts the trial.
func (all steps) undoneExtension(o dynconfig.Override, now time.Time) (undos []*dynconfig.Event) {
	value := newValue(o.Setting)
	triesValue := func(s dynconfig.Setting) bool { return s.Trial != nil && newValue(s) == value }
	wanted, stored := lastsUntil(o.Setting, value, now), lastsUntil(o.Before, value, now)
	if o.Trial == nil || wanted <= stored {
		return nil
	}
	for i, s := range all {
		reverted, kept := lastsUntil(s.Before, value, s.event.At), lastsUntil(s.Setting, value, s.event.At)
		settles := func(later step) bool {
			from, to := lastsUntil(later.Before, value, later.event.At), lastsUntil(later.Setting, value, later.event.At)
			return to > from && (to >= min(wanted, reverted) || all[:i+1].hasUndoNamedBy(later))
		}
		shortens := s.event.IsUndo && triesValue(s.Before) && triesValue(s.Setting) && kept < reverted
		if shortens && (wanted > kept || stored == 0) && !slices.ContainsFunc(all[:i], settles) {
			undos = append(undos, s.event)
		}
	}
	return undos
}

func (all steps) hasUndoNamedBy(later step) bool {
	return slices.ContainsFunc(all, func(s step) bool { return s.event.IsUndo && namesUndo(later.Override, s.event.ID) })
}

// undoneRemoval returns the undo that has brought back what o removes: the permanent value, or else the whole override.
func (all steps) undoneRemoval(o dynconfig.Override) []*dynconfig.Event {
	removes := func(s dynconfig.Setting) bool { return s.Standing == nil }
	held := func(s dynconfig.Setting) string { return orEmpty(s.Standing) }
	if o.Before.Standing == nil {
		removes = func(s dynconfig.Setting) bool { return s == dynconfig.Setting{} }
		held = func(s dynconfig.Setting) string { return orEmpty(output.Setting(s)) }
	}
	i := slices.IndexFunc(all, func(s step) bool { return held(s.Setting) != held(s.Before) })
	if !removes(o.Setting) || i < 0 || !all[i].event.IsUndo || !removes(all[i].Before) {
		return nil
	}
	return []*dynconfig.Event{all[i].event}
}

// trialValue returns the value of a setting's trial, which is "" for the configured value, or nil without a trial.
func trialValue(s dynconfig.Setting) *string {
	if s.Trial == nil {
		return nil
	}
	return new(newValue(s))
}

// reach returns the percentage of clients to which a setting gives a value. A permanent value outranks any trial.
func reach(s dynconfig.Setting, value string, at time.Time) int {
	switch {
	case s.Standing != nil && *s.Standing == value:
		return 101
	case s.Trial.Running(at) && newValue(s) == value:
		return fleet.PercentOf(s.Trial)
	}
	return 0
}

// lastsUntil returns the Unix time until which a setting gives a value to any client, or 0 if it does not.
func lastsUntil(s dynconfig.Setting, value string, at time.Time) int64 {
	switch percent := reach(s, value, at); {
	case percent == 0:
		return 0
	case percent > 100 || s.Trial.Until.IsZero():
		return math.MaxInt64
	}
	return s.Trial.Until.Unix()
}

var undoPattern = regexp.MustCompile(`(?i)\bundo (\d+)\b`)

// namesUndo reports whether a reason of an override names an undo. Any other new reason may have been written before it.
func namesUndo(o dynconfig.Override, id int64) bool {
	standing, trial := o.Origins()
	return slices.ContainsFunc(undoPattern.FindAllStringSubmatch(standing.Reason+"\n"+trial.Reason, -1), func(match []string) bool {
		return match[1] == strconv.FormatInt(id, 10)
	})
}
