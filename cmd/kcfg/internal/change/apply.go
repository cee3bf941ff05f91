package change

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/overridefile"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// Apply sets the overrides in which a file differs from the cluster.
type Apply struct {
	File *overridefile.File
	// Prune also removes the overrides in the file's scope that the file does not list.
	Prune bool
}

func (r Apply) prepare(ctx context.Context, s *Session, o *Options) (*Change, error) {
	e, err := s.newEditor(ctx, o)
	if err != nil {
		return nil, err
	}
	if err := r.checkCluster(ctx, s); err != nil {
		return nil, err
	}
	overrides, unlisted := r.File.Changes(e.state.All, e.state.Now)
	var targets []dynconfig.Entity
	for _, o := range overrides {
		// If only the reason changes, no client is affected, so the target needs no check.
		if !reflect.DeepEqual(o.Setting, e.state.Stored(o.Target()).Setting) {
			targets = append(targets, o.Entity)
		}
	}
	if !r.Prune {
		unlisted = nil
	}
	for _, o := range unlisted {
		overrides = append(overrides, dynconfig.Override{Entity: o.Entity, Key: o.Key})
	}
	edit := admin.SetEdit(overrides...)
	changed, err := e.preview(ctx, edit)
	if err != nil {
		return nil, err
	}
	c := e.newChange(changed, edit)
	c.Objections = plan.CheckTargets(targets, &e.state.Cluster)
	isNamed := r.File.MentionedUsers() // by the file, or already by a finding
	for _, o := range unlisted {
		if user := o.Entity.User(); !isNamed[user] {
			isNamed[user] = true
			c.UnmentionedUsers = append(c.UnmentionedUsers, user)
		}
	}
	governs := r.File.Governs(r.Prune)
	c.named = func(scope *fleet.Scope, clients []*fleet.Client) []*fleet.Rollout {
		return slices.DeleteFunc(scope.Rollouts(clients), func(r *fleet.Rollout) bool { return !governs(r.Target()) })
	}
	return e.check(ctx, c)
}

func (r Apply) checkCluster(ctx context.Context, s *Session) error {
	ctx, cancel := s.Timeout.WithDeadline(ctx)
	defer cancel()
	m, err := kadm.NewClient(s.Kgo).BrokerMetadata(ctx)
	if err == nil && m.Cluster != r.File.Cluster {
		return fmt.Errorf("nothing was changed: the file is for cluster %s, but this is cluster %s; check --bootstrap-server",
			output.Quote(r.File.Cluster), output.Quote(m.Cluster))
	}
	return err
}
