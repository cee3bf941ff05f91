package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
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

// forPlan returns the input of package plan.
func (f *cluster) forPlan() *plan.Cluster {
	return &plan.Cluster{Overrides: f.Overrides, Clients: f.clients, Now: f.now}
}
