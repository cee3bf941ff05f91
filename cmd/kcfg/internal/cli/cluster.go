package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"slices"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// cluster has the clients of one and what is set for them.
type cluster struct {
	admin.Overrides

	clients []admin.ClientReport // nil if the cluster does not tell of them
	now     time.Time            // the brokers'
	missing error                // why some clients may be missing
}

func (a *app) read(ctx context.Context, s session) (*cluster, error) {
	ctx, cancel := a.timeout.bound(ctx)
	defer cancel()
	overrides, err := s.Overrides(ctx)
	if err != nil {
		return nil, err
	}
	reports, err := s.Reports(ctx)
	switch _, notSetUp := errors.AsType[*cfgerrors.NotSetUpError](err); {
	case errors.Is(err, cfgerrors.ErrUnsupported):
		reports.Clients, err = nil, nil
	case notSetUp || notAuthorized(err) || errors.Is(err, context.Canceled):
		return nil, err
	case err != nil:
		err = fmt.Errorf("some clients are missing: %w", err)
	}
	return &cluster{overrides, reports.Clients, s.Now(), err}, nil
}

// reaches returns when the last client has the change of a key. They look for it once an
// interval; for a session timeout, groups join again within a minute of the next.
func (f *cluster) reaches(key string) time.Time {
	interval := f.Header.Interval()
	if key == dynconfig.SessionTimeout {
		interval = 2*interval + time.Minute
	}
	return f.now.Add(interval).Truncate(time.Second)
}

// moments returns when clients decide about overrides: now, and when a trial ends.
func (f *cluster) moments(all []dynconfig.Override) []time.Time {
	out := []time.Time{f.now}
	for _, o := range all {
		if o.Trial.Running(f.now) && !o.Trial.Until.IsZero() && !slices.Contains(out, o.Trial.Until) {
			out = append(out, o.Trial.Until)
		}
	}
	slices.SortFunc(out, time.Time.Compare)
	return out
}

func later(x, y time.Time) time.Time {
	if x.After(y) {
		return x
	}
	return y
}

// with returns what is set with changed overrides, or as it was before they were changed.
func (f *cluster) with(changed []dynconfig.Override, before bool) []dynconfig.Override {
	is := make(map[dynconfig.Target]bool)
	for _, o := range changed {
		is[o.Target()] = true
	}
	out := slices.DeleteFunc(slices.Clone(f.All), func(o dynconfig.Override) bool { return is[o.Target()] })
	for _, o := range changed {
		if before {
			o.Setting = o.Before
		}
		out = append(out, o)
	}
	return out
}

// operator returns the name for the history: the user of the connection, or that of this machine
// where the login does not tell it.
func (f *cluster) operator() string {
	local, err := user.Current()
	if f.User != "" || err != nil {
		return f.User
	}
	host, _ := os.Hostname()
	return local.Username + "@" + host
}
