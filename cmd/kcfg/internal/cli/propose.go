package cli

import (
	"context"
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
)

// propose resolves the alteration against the current state of the cluster.
func (alt *alteration) propose(ctx context.Context, s session, state *clusterState) (*proposal, error) {
	resolved, err := alt.planRequest().Resolve(state.forPlan())
	if err != nil {
		return nil, err
	}
	proposed := &proposal{question: resolved.Question, objections: resolved.Objections}
	proposed.write = func(ctx context.Context, c admin.Change) ([]admin.Altered, error) {
		alterations := slices.Clone(resolved.Alterations)
		if alt.duration > 0 && !c.ValidateOnly { // the time spent at the prompt must not shorten the trial
			waited := s.Now().Sub(state.now)
			for i := range alterations {
				alterations[i].Until = alterations[i].Until.Add(waited)
			}
		}
		return alt.alterOverridesAndQuotas(ctx, s, c, alterations)
	}
	proposed.quotaChanges, err = alt.planBrokerSide(ctx, s)
	return proposed, err
}

// planRequest converts the override changes to the input of package plan.
func (alt *alteration) planRequest() *plan.Request {
	r := &plan.Request{AllUsers: alt.allUsers, Set: make(map[string]string), Percent: alt.percent, Duration: alt.duration}
	if user := alt.entity.component("user"); user != nil {
		r.User = user.Name
	}
	if id := alt.entity.component("client-id"); id != nil {
		r.ClientID = id.Name
	}
	for _, c := range alt.overrides {
		if c.Value == nil {
			r.Delete = append(r.Delete, c.Key)
		} else {
			r.Set[c.Key] = *c.Value
		}
	}
	return r
}
