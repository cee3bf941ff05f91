package change

import (
	"context"
	"fmt"
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/overridefile"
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
	if r.File.Cluster != s.Brokers.Cluster {
		return nil, fmt.Errorf("nothing was changed: the file is for cluster %s, but this is cluster %s; check --bootstrap-server",
			output.Quote(r.File.Cluster), output.Quote(s.Brokers.Cluster))
	}
	overrides, unlisted := r.File.Changes(e.state.All, e.state.Now)
	if r.Prune {
		for _, o := range unlisted {
			overrides = append(overrides, dynconfig.Override{Entity: o.Entity, Key: o.Key})
		}
	}
	edit := admin.SetEdit(overrides...)
	changed, err := e.preview(ctx, edit)
	if err != nil {
		return nil, err
	}
	c := e.newChange(changed, edit)
	c.CheckFile(&e.state.Cluster, r.File, s.OperatorName(e.state.User))
	if !r.Prune {
		c.NoteUnlisted(unlisted)
	}
	governs := r.File.Governs(r.Prune)
	c.named = func(scope *fleet.Scope, clients []*fleet.Client) []*fleet.Rollout {
		return slices.DeleteFunc(scope.Rollouts(clients), func(r *fleet.Rollout) bool { return !governs(r.Target()) })
	}
	return e.check(ctx, c)
}
