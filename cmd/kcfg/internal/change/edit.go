package change

import (
	"context"
	"fmt"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// editor holds the one read on which a change of overrides is based.
type editor struct {
	*Session
	options  *Options
	snapshot *admin.Snapshot
	state    *State
}

// newEditor reads the overrides and the reports of all clients.
func (s *Session) newEditor(ctx context.Context, o *Options) (*editor, error) {
	start := time.Now()
	readCtx, cancel := s.Timeout.WithDeadline(ctx)
	defer cancel()
	snapshot, err := s.Snapshot(readCtx)
	if err != nil {
		return nil, err
	}
	state, err := s.readReports(readCtx, snapshot.Overrides, snapshot.Reports)
	switch {
	case err != nil:
		return nil, err
	case state.Clients == nil && o.Watch:
		return nil, fmt.Errorf("nothing was changed: remove --watch to proceed; %w", ErrNoReportsTopic)
	case state.reportsErr != nil && o.SkipsPrompt():
		return nil, fmt.Errorf("%w: %w", ErrUnreliablePlan, state.reportsErr)
	case state.reportsErr != nil:
		s.Warn("%v", state.reportsErr)
	}
	if !s.hasCheckedRetention { // one warning is enough, even if a conflict causes a second plan
		s.hasCheckedRetention = true
		s.WarnOfRetention(ctx, start)
	}
	s.Timeout.Restart() // reading the reports may have used up the time
	return &editor{s, o, snapshot, state}, nil
}

// preview returns the overrides that an edit changes.
func (e *editor) preview(ctx context.Context, edit admin.Edit) (changed []dynconfig.Override, err error) {
	ctx, cancel := e.Timeout.WithDeadline(ctx)
	defer cancel()
	altered, err := e.snapshot.Preview(ctx, admin.Change{Reason: e.options.Reason}, edit)
	for _, result := range altered {
		changed = append(changed, result.Overrides...)
	}
	return changed, err
}

// newChange returns the change that writes edit, whose preview is changed.
func (e *editor) newChange(changed []dynconfig.Override, edit admin.Edit) *Change {
	c := New(e.state, changed)
	c.write = func(ctx context.Context) error { return e.write(ctx, c, edit) }
	return c
}

func (e *editor) write(ctx context.Context, c *Change, edit admin.Edit) (err error) {
	c.ID, err = e.snapshot.Write(ctx, admin.Change{By: e.OperatorName(e.state.User), Reason: e.options.Reason}, edit)
	return err
}

// check runs the guards that apply to every edit, and adds what only the brokers know to the plan.
func (e *editor) check(ctx context.Context, c *Change) (*Change, error) {
	o := e.options
	c.Check(&e.state.Cluster, o.Rules)
	switch err := e.countMembersInTime(ctx, c); {
	case err != nil && o.MaxClients >= 0 && o.SkipsPrompt():
		return nil, CountError(err)
	case err != nil && (o.MaxClients >= 0 || len(c.Groups) > 0):
		e.Warn("groups may have more members than the plan shows: %v", err)
	}
	e.checkThrottling(ctx, c)
	return c, nil
}

// countMembersInTime calls countMembers. Without a limit on clients, the count only adds detail.
func (e *editor) countMembersInTime(ctx context.Context, c *Change) error {
	count := func(ctx context.Context) error { return e.countMembers(ctx, c) }
	if e.options.MaxClients < 0 {
		return e.Timeout.readDetail(ctx, count)
	}
	defer e.Timeout.Restart()
	ctx, cancel := e.Timeout.WithDeadline(ctx)
	defer cancel()
	return count(ctx)
}
