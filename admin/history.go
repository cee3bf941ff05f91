package admin

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/internal/errtext"
)

// History returns the changes to overrides, newest first. It includes every change of the last 30
// days; older changes are compacted to the latest per key. An expired trial counts as undone.
//
// It requires Read on the overrides topic. The RPC transport has no history.
func (a *Client) History(ctx context.Context) ([]dynconfig.Event, error) {
	l, err := a.readLog(ctx)
	if err == nil && l.RPC {
		err = noTopics("history")
	}
	return historyOf(l, a.Now()), err
}

// historyOf returns the events of a log, the newest first, and says what took back what.
func historyOf(l control.OverridesLog, now time.Time) []dynconfig.Event {
	_, undoes := standing(l.History)
	stands, lateUndoes := standing(lasting(l.History, now)) // with an ended trial between the two
	for i := range l.History {
		e := &l.History[i]
		e.Undoes = cmp.Or(undoes[e.ID], lateUndoes[e.ID])
		e.Undone = e.Header == nil && !slices.ContainsFunc(e.Overrides, func(o dynconfig.Override) bool {
			return slices.ContainsFunc(stands[o.Target()], func(m made) bool { return m.event == i })
		})
	}
	slices.Reverse(l.History)
	return l.History
}

// Undo rolls back the change with the given ID. It fails with a *cfgerrors.ConflictError if one of
// the affected keys has a newer change that has not been undone. An undo is itself a change and can
// be undone.
func (a *Client) Undo(ctx context.Context, c Change, id int64) ([]Altered, error) {
	return a.restore(ctx, c, undoVerb, func(l control.OverridesLog) (out []dynconfig.Override, err error) {
		l.History = lasting(l.History, a.Now())
		i := slices.IndexFunc(l.History, func(e dynconfig.Event) bool { return e.ID == id })
		switch {
		case i < 0:
			return nil, fmt.Errorf(`change %d not found; run "kcfg history" to list IDs`, id)
		case l.History[i].Header != nil:
			return nil, fmt.Errorf("change %d did not modify overrides and cannot be undone; use kcfg suspend, kcfg resume or kcfg setup instead", id)
		}
		e := &l.History[i]
		made, _ := standing(l.History)
		for _, o := range e.Overrides {
			all, last := made[o.Target()], newest(l.History, o)
			if last != e && (len(all) == 0 || all[len(all)-1].event != i) {
				return nil, conflict(last, o)
			}
			out = append(out, reverted(o, l.History[:i]))
		}
		return out, nil
	})
}

// Confirm makes the value of a running trial permanent for all clients of the entity. If no keys
// are given, it confirms all of the entity's trials.
func (a *Client) Confirm(ctx context.Context, c Change, e dynconfig.Entity, keys ...string) ([]Altered, error) {
	e, err := normalizeEntity(e)
	if err != nil {
		return nil, errtext.Public(err)
	}
	return a.restore(ctx, c, "confirm", func(l control.OverridesLog) (out []dynconfig.Override, err error) {
		out, _ = confirmed(l.All, a.Now(), func(t dynconfig.Target) bool {
			return t.Entity == e && (len(keys) == 0 || slices.Contains(keys, t.Key))
		})
		for _, k := range keys {
			if !slices.ContainsFunc(out, func(o dynconfig.Override) bool { return o.Key == k }) {
				return nil, fmt.Errorf("no trial of %s is running for %s; set the value instead", k, e)
			}
		}
		if out == nil {
			err = fmt.Errorf("no trial is running for %s; set the value instead", e)
		}
		return out, err
	})
}

// ConfirmFunc is like Confirm for every running trial that match selects, across entities and in
// one change. It fails if all selected trials have expired. If it selects no trial, as after an
// earlier confirmation, it changes nothing and returns no error.
func (a *Client) ConfirmFunc(ctx context.Context, c Change, match func(dynconfig.Target) bool) ([]Altered, error) {
	return a.restore(ctx, c, "confirm", func(l control.OverridesLog) ([]dynconfig.Override, error) {
		permanent, expired := confirmed(l.All, a.Now(), match)
		if len(permanent) == 0 && len(expired) > 0 {
			return nil, fmt.Errorf("the trial of %s for %s has expired; set the value instead", expired[0].Key, expired[0].Entity)
		}
		return permanent, nil
	})
}

// confirmed returns the selected running trials as permanent overrides, and the expired trials.
func confirmed(all []dynconfig.Override, now time.Time, match func(dynconfig.Target) bool) (permanent, expired []dynconfig.Override) {
	for _, o := range all {
		if o.Trial == nil || !match(o.Target()) {
			continue
		}
		if o.Trial.Running(now) {
			_, trial := o.Origins()
			o = new(Alteration).apply(o, o.Trial.Value)
			o.Reason = trial.Reason
			permanent = append(permanent, o)
		} else {
			expired = append(expired, o)
		}
	}
	return permanent, expired
}

// Suspend disables all overrides, so that clients revert to the values configured in their
// applications. Pass false to re-enable the overrides. Suspend ignores Change.Seen and requires the
// same permissions as [Client.AlterOverrides].
func (a *Client) Suspend(ctx context.Context, c Change, suspended bool) error {
	l, err := a.readLog(ctx) // a topic that is not set up is left alone
	if err == nil && l.RPC {
		err = noTopics("suspension")
	}
	if err == nil && !c.ValidateOnly {
		_, err = a.header(ctx, c, func(h *dynconfig.Header) { h.Suspended = suspended })
	}
	return errtext.Public(err)
}

// lasting returns the history as if trials that have ended had not been.
func lasting(history []dynconfig.Event, now time.Time) []dynconfig.Event {
	out := slices.Clone(history)
	for i := range out {
		out[i].Overrides = nil
		for _, o := range history[i].Overrides {
			for _, s := range []*dynconfig.Setting{&o.Setting, &o.Before} {
				if !s.Trial.Running(now) {
					s.Trial = nil
				}
			}
			editLasts := o.ReasonEdited && o.Setting != dynconfig.Setting{}
			if editLasts || !reflect.DeepEqual(o.Setting, o.Before) {
				out[i].Overrides = append(out[i].Overrides, o)
			}
		}
	}
	return out
}

// made is a change of one key in an event, which is an index of the history.
type made struct {
	event    int
	from, to dynconfig.Setting
}

// standing returns the changes that made the present setting of each key. One that was
// undone is left out, and so is the one that undid it.
// undoes has the IDs of those.
func standing(history []dynconfig.Event) (out map[dynconfig.Target][]made, undoes map[int64]int64) {
	out, undoes = make(map[dynconfig.Target][]made), make(map[int64]int64)
	for i, e := range history {
		for _, o := range e.Overrides {
			k := o.Target()
			all := out[k]
			if n := len(all) - 1; n >= 0 && !o.NoUndo && reflect.DeepEqual(made{all[n].event, o.Setting, o.Before}, all[n]) {
				out[k], undoes[e.ID] = all[:n], history[all[n].event].ID
			} else {
				out[k] = append(all, made{i, o.Before, o.Setting})
			}
		}
	}
	return out, undoes
}

const undoVerb = "undo"

// goesBack reports whether standing could take an override for an undo, with or without its trial.
func goesBack(history []dynconfig.Event, o dynconfig.Override) bool {
	return slices.ContainsFunc(history, func(e dynconfig.Event) bool {
		return slices.ContainsFunc(e.Overrides, func(earlier dynconfig.Override) bool {
			earlier.Before.Trial = o.Trial
			return earlier.Target() == o.Target() && reflect.DeepEqual(earlier.Before, o.Setting)
		})
	})
}

// restore makes a change of settings that the topic has.
func (a *Client) restore(ctx context.Context, c Change, verb string, next func(control.OverridesLog) ([]dynconfig.Override, error)) ([]Altered, error) {
	return a.change(ctx, c, verb, nil, func(l control.OverridesLog) (out []Altered, err error) {
		if l.RPC {
			return nil, noTopics("trials or history")
		}
		all, err := next(l)
		return byEntity(all), err
	})
}

func noTopics(what string) error {
	return errtext.Errorf("the RPC transport has no %s: %w", what, cfgerrors.ErrUnsupported)
}
