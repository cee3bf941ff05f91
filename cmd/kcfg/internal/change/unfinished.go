package change

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"sort"
	"time"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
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

// neverApplied omits the trials that a client had applied when it ended, as when a deployment has emptied a canary. It also
// omits those that are older than the reports, which would otherwise fail every merge from then on. If the reports cannot be
// read, it keeps the trials.
func (e *editor) neverApplied(ctx context.Context, trials []dynconfig.Override) []dynconfig.Override {
	if len(trials) == 0 {
		return nil
	}
	var ended admin.Endings
	var readErr error
	readFor := func(trials []dynconfig.Override) {
		if since := e.state.EvidenceSince(trials); readErr == nil && !since.Equal(ended.Since) {
			readErr = e.Timeout.readDetail(ctx, func(ctx context.Context) (err error) {
				_, ended, err = e.snapshot.ReportsSince(ctx, since)
				return err
			})
		}
	}
	readFor(trials)
	trials = withoutApplied(trials, ended)
	tooOld := 0
	if !ended.IsComplete { // an old trial must not excuse a newer one, so find the first that the reports reach
		slices.SortStableFunc(trials, func(a, b dynconfig.Override) int { return trialStart(&a).Compare(trialStart(&b)) })
		tooOld = sort.Search(len(trials), func(i int) bool {
			readFor(trials[i:])
			return readErr != nil || ended.IsComplete
		})
	}
	if readErr != nil && tooOld < len(trials) && ctx.Err() == nil {
		e.Warn("the watch includes %s, because the reports that show whether a client has ever applied "+
			"such a trial cannot be read: %v", output.Plural(len(trials)-tooOld, "unchanged trial"), readErr)
	}
	if tooOld > 0 {
		e.Warn(`the watch leaves out %s that no running client has applied, because the reports may not reach back to the start of `+
			`such a trial; "kcfg status" lists all trials`, output.Plural(tooOld, "unchanged trial"))
	}
	return trials[tooOld:]
}

func trialStart(o *dynconfig.Override) time.Time {
	_, origin := o.Origins()
	return origin.At
}

// withoutApplied omits the trials that an ended client had applied.
func withoutApplied(trials []dynconfig.Override, ended admin.Endings) []dynconfig.Override {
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
	wasInTrial := c.At.After(trialStart(o)) && fleet.Targets(o.Entity, &c.Report) && o.InTrial(&c.Report, c.At)
	return wasInTrial && slices.ContainsFunc(c.Overrides, func(s pushconfig.Override) bool {
		return s.Key == o.Key && s.State == pushconfig.Applied && s.Value == *cmp.Or(o.Trial.Value, new(""))
	})
}
