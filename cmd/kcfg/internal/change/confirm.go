package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// Confirm makes running trials permanent.
type Confirm struct {
	// Match selects the entities whose trials are confirmed. It is nil if the operator has named no target.
	Match func(dynconfig.Entity) bool
}

func (r Confirm) prepare(ctx context.Context, s *Session, o *Options) (*Change, error) {
	e, err := s.newEditor(ctx, o)
	if err != nil {
		return nil, err
	}
	matches := func(t dynconfig.Target) bool { return r.Match == nil || r.Match(t.Entity) }
	checkRunning := func() error { // fail rather than confirm only a part of the plan
		for _, o := range e.state.All {
			if matches(o.Target()) && o.Trial != nil && !o.Trial.Running(s.Now()) {
				return fmt.Errorf("nothing was changed: the trial of %s for %s has just expired; set the value instead", o.Key, o.Entity)
			}
		}
		return nil
	}
	edit := admin.ConfirmEdit(matches)
	changed, err := e.preview(ctx, edit)
	if err := cmp.Or(checkRunning(), err); err != nil {
		return nil, err
	}
	if r.Match != nil && len(changed) == 0 {
		return nil, errors.New(`no trial is running for the given user or client ID; run "kcfg history" to see whether it has ended`)
	}
	c := e.newChange(changed, edit)
	c.IsConfirm = true
	if r.Match == nil {
		c.CheckTrialOwners(&e.state.Cluster, s.OperatorName(e.state.User))
	}
	c.write = func(ctx context.Context) error {
		if err := checkRunning(); err != nil {
			return err
		}
		if err := e.write(ctx, c, edit); err != nil || c.ID >= 0 {
			return err
		}
		return errors.New(`nothing was changed: another change has ended the trial since the plan; run "kcfg history" to see that change`)
	}
	return e.check(ctx, c)
}
