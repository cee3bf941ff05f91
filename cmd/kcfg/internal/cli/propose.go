package cli

import (
	"context"
	"slices"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
)

// propose resolves the alteration against the current state of the cluster.
func (j *alteration) propose(ctx context.Context, s session, f *cluster) (*proposal, error) {
	resolved, err := j.request().Resolve(f.forPlan())
	if err != nil {
		return nil, err
	}
	do := &proposal{question: resolved.Question, objections: resolved.Objections}
	do.apply = func(ctx context.Context, c admin.Change) ([]admin.Altered, error) {
		alterations := slices.Clone(resolved.Alterations)
		if j.length > 0 && !c.ValidateOnly { // the trial starts when the operator answers
			waited := s.Now().Sub(f.now)
			for i := range alterations {
				alterations[i].Until = alterations[i].Until.Add(waited)
			}
		}
		return j.apply(ctx, s, c, alterations)
	}
	do.also, err = j.ownChanges(ctx, s)
	return do, err
}

func (j *alteration) request() *plan.Request {
	r := &plan.Request{AllUsers: j.allUsers, Set: make(map[string]string), Percent: j.percent, Duration: j.length}
	if user := j.target.get("user"); user != nil {
		r.User = user.Name
	}
	if id := j.target.get("client-id"); id != nil {
		r.ClientID = id.Name
	}
	for _, c := range j.overrides {
		if c.Value == nil {
			r.Delete = append(r.Delete, c.Key)
		} else {
			r.Set[c.Key] = *c.Value
		}
	}
	return r
}
