package change

import (
	"cmp"
	"context"
	"reflect"
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/internal/control"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// A merge answers for its own changes, and not for the pods of every team in its file. Its retry changes nothing, but must
// fail as the first run did. So the watch of a merge also follows the overrides whose rollout is unfinished.

// selectUnfinished selects the unfinished rollouts among those that a file decides. It returns nil if there are none.
func (e *editor) selectUnfinished(ctx context.Context, decides func(dynconfig.Target) bool) Selector {
	history, _ := e.snapshot.History() // a watch implies the topics
	scope := fleet.NewScope("", e.state.Overrides, history, e.state.Now)
	clients := scope.Clients(e.state.Clients, nil)
	isUntested := scope.UntestedTrials(clients)
	var unfinished, untested []dynconfig.Override
	for _, r := range scope.Rollouts(clients) {
		switch {
		case !decides(r.Target()):
		case isUnfinished(r, isUntested[r.Target()], e.state):
			unfinished = append(unfinished, r.Override)
		case isUntested[r.Target()] && hasFilesTrial(r.Override):
			untested = append(untested, r.Override)
		}
	}
	isSelected := targetsOf(append(unfinished, e.neverApplied(ctx, untested)...))
	if len(isSelected) == 0 {
		return nil
	}
	return func(scope *fleet.Scope, clients []*fleet.Client) []*fleet.Rollout {
		return slices.DeleteFunc(scope.Rollouts(clients), func(r *fleet.Rollout) bool { return !isSelected[r.Target()] })
	}
}

// isUnfinished reports whether the recent reports leave a rollout open. isUntested says that no live client has applied its trial.
func isUnfinished(r *fleet.Rollout, isUntested bool, state *State) bool {
	isNew := state.Now.Sub(r.At) < control.MissedIntervals*state.PollInterval()
	mayHaveEndedItsClients := isNew && (isUntested || !r.IsUsed())
	return state.LacksReports || r.Suspended || r.HasUnfinishedClient || mayHaveEndedItsClients
}

func hasFilesTrial(o dynconfig.Override) bool {
	return o.FromFile || o.FileSetting != nil && reflect.DeepEqual(o.FileSetting.Trial, o.Trial)
}

// neverApplied omits the trials that a client had applied when it ended, as when a deployment has emptied a canary.
func (e *editor) neverApplied(ctx context.Context, trials []dynconfig.Override) []dynconfig.Override {
	if len(trials) == 0 {
		return nil
	}
	var ended admin.Endings
	_ = e.Timeout.readDetail(ctx, func(ctx context.Context) (err error) { // a trial without evidence is watched
		_, ended, err = e.snapshot.ReportsSince(ctx, e.state.EvidenceSince(trials))
		return err
	})
	index, wasApplied := fleet.NewOverrideIndex(trials), make(map[dynconfig.Target]bool)
	for i := range ended.Clients {
		for _, o := range index.MayTarget(&ended.Clients[i].Report) {
			wasApplied[o.Target()] = wasApplied[o.Target()] || hasAppliedTrial(&ended.Clients[i], o)
		}
	}
	return slices.DeleteFunc(trials, func(o dynconfig.Override) bool { return wasApplied[o.Target()] })
}

// hasAppliedTrial reports whether a client was in the trial of o at its last report, and had applied it.
func hasAppliedTrial(c *admin.ClientReport, o *dynconfig.Override) bool {
	_, origin := o.Origins()
	wasInTrial := c.At.After(origin.At) && fleet.Targets(o.Entity, &c.Report) && o.InTrial(&c.Report, c.At)
	return wasInTrial && slices.ContainsFunc(c.Overrides, func(s pushconfig.Override) bool {
		return s.Key == o.Key && s.State == pushconfig.Applied && s.Value == *cmp.Or(o.Trial.Value, new(""))
	})
}
