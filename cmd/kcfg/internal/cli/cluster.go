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

// previewTimeout limits how long suspend, resume and restore wait for data that only adds detail to a plan.
const previewTimeout = 3 * time.Second

// preview builds a plan from the reports that can be read quickly. Only --max-clients requires all
// reports and group members.
func (a *app) preview(ctx context.Context, s session, c *consent, overrides admin.Overrides, build func(*cluster) *planView) (*planView, error) {
	defer a.timeout.restart()
	ctx, cancel := a.timeout.bound(ctx)
	defer cancel()
	if c.maxClients < 0 {
		ctx, cancel = context.WithTimeout(ctx, previewTimeout)
		defer cancel()
	}
	reports, err := s.Reports(ctx)
	if err != nil && len(reports.Clients) == 0 {
		reports.Clients = nil
	}
	f := &cluster{Overrides: overrides, clients: reports.Clients, now: s.Now(), missing: err}
	p := build(f)
	p.Prefix = a.prefix
	if err == nil {
		err = p.countMembers(ctx, s, f)
	}
	if err != nil && c.maxClients >= 0 && c.unasked() {
		return nil, fmt.Errorf("%w: cannot count all clients for --max-clients: %w", errUnsure, err)
	}
	if err != nil {
		a.warn("some clients are missing from the plan: %v", err)
	}
	return p, nil
}

// anonymous is Kafka's user for a connection without authentication.
const anonymous = "ANONYMOUS"

// operator returns the name to record in the history: the Kafka user, or the OS user and host if
// the connection does not identify the operator.
func (a *app) operator(kafkaUser string) string {
	if kafkaUser != "" && kafkaUser != anonymous {
		return kafkaUser
	}
	if a.osUser != "" {
		return a.osUser
	}
	host, _ := os.Hostname()
	local, err := user.Current()
	if err != nil { // a container may run under a UID without a name
		return fmt.Sprintf("uid-%d@%s", os.Getuid(), host)
	}
	return local.Username + "@" + host
}

// forPlan returns the input of package plan.
func (f *cluster) forPlan() *plan.Cluster {
	return &plan.Cluster{Overrides: f.Overrides, Clients: f.clients, Now: f.now}
}
