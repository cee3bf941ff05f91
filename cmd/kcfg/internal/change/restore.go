package change

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
	"github.com/kcfg-go/kcfg/internal/control"
)

// Restore recovers a lost overrides topic.
type Restore struct {
	Backup admin.Backup
	// ExportedInterval is the interval in the file, or 0. Running clients keep it even if the backup has a shorter one.
	ExportedInterval time.Duration
	// Suspends is set if the operator has asked for the suspension in Backup.
	Suspends bool
}

func (r Restore) prepare(ctx context.Context, s *Session, o *Options) (*Change, error) {
	limited, cancel := s.Timeout.WithDeadline(ctx)
	defer cancel()
	restored, err := s.Restore(limited, admin.Change{Reason: o.Reason, ValidateOnly: true}, r.Backup)
	if errors.Is(err, admin.ErrHasOverrides) && !isNotSetUp(err) { // apply fails on a topic that is not set up
		err = fmt.Errorf(`%w; run "kcfg apply" to change them`, err)
	}
	if err != nil {
		return nil, WithReportsOnlyHint(err)
	}
	if r.Backup.Interval == 0 {
		s.Warn("the file has no interval, so clients will poll every %v; for an older file, pass --interval, --name and, if needed, --suspended", restored.Header.Interval())
	}
	// Restarted clients have the default interval.
	interval := max(restored.Header.Interval(), min(r.ExportedInterval, dynconfig.MaxInterval), control.DefaultInterval)
	if r.Backup.Interval == 0 { // clients may have any interval
		interval = dynconfig.MaxInterval
	}
	return s.previewPlan(ctx, o, restored, interval, func(state *State) *Change {
		s.WarnOfLongerInterval(state.Clients, interval)
		c := &Change{Plan: plan.NewRestore(&state.Cluster), State: state, Overrides: restored.All, WritesHeader: true, Restores: true, ID: -1}
		if restored.Header.Suspended {
			c.goal = suspends
		}
		kept := r.Backup.Overrides
		if restored.Header.Suspended && !r.Suspends {
			kept = nil
		}
		c.CheckRestore(&state.Cluster, kept)
		if err := state.reportsErr; err != nil && !isNotSetUp(err) && !errors.Is(err, cfgerrors.ErrUnsupported) { // both mean no reports topic
			c.Findings.Block(plan.LostOverrides, "could not check whether clients would drop overrides that the file lacks, because some reports "+
				"could not be read; repair that or raise --timeout, and go on only if the file is the latest export")
		}
		c.write = func(ctx context.Context) error {
			_, err := s.Restore(ctx, admin.Change{By: s.OperatorName(restored.User), Reason: o.Reason}, r.Backup)
			return WithReportsOnlyHint(err)
		}
		return c
	})
}
