package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/dynconfig"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// proposal is a change of what is set for clients.
type proposal struct {
	// apply returns the overrides that it changes.
	apply      func(context.Context, admin.Change) ([]admin.Altered, error)
	also       []plannedChange // those that clients do not notice
	objections []plan.Objection
	reverts    *revertedChange
	question   string // what an operator has to read before the answer

	unmentionedUsers []string // see planView
}

type proposer func(context.Context, session, *cluster) (*proposal, error)

// planner returns a plan and the function that carries it out.
type planner func(context.Context, session, *rules.Set) (*planView, func(context.Context) error, error)

// change plans a proposal against all reports and executes the plan.
func (a *app) change(ctx context.Context, c *consent, propose proposer) error {
	return a.execute(ctx, c, func(ctx context.Context, s session, set *rules.Set) (*planView, func(context.Context) error, error) {
		return a.plan(ctx, s, c, set, propose)
	})
}

// execute shows a plan, asks, and carries it out. If another operator was faster, it asks again.
func (a *app) execute(ctx context.Context, c *consent, newPlan planner) error {
	if err := c.check(); err != nil {
		return err
	}
	set, _, err := readRules(c.rules)
	if err != nil {
		return err
	}
	return a.connected(ctx, func(_ context.Context, s session) error { // the operator may think for longer
		for {
			p, apply, err := newPlan(ctx, s, set)
			if err != nil {
				return err
			}
			if a.print.IsTable() && (!c.quiet || c.dryRun || len(p.Objections) > 0) {
				err = a.print.Print(nil, p.table)
			}
			switch {
			case err != nil || p.empty() && !c.quiet:
			case !c.dryRun:
				err = a.carryOut(ctx, s, c, p, apply)
			case c.yes:
				err = c.refusal(p)
			}
			if _, changed := errors.AsType[*cfgerrors.ConflictError](err); changed && c.unasked() {
				err = fmt.Errorf("%w: %w", errUnsure, err)
			} else if changed {
				a.warn("%v. The updated plan follows.", err)
				continue
			}
			if !a.print.IsTable() {
				err = errors.Join(err, a.print.Print(p, nil))
			}
			return err
		}
	})
}

// plan has the cluster check what is proposed, and returns what it does and how to do it.
func (a *app) plan(ctx context.Context, s session, c *consent, set *rules.Set, propose proposer) (*planView, func(context.Context) error, error) {
	f, err := a.read(ctx, s)
	if err == nil && f.clients == nil && c.watch {
		err = errUnwatched
	}
	if err != nil {
		return nil, nil, err
	}
	if f.missing != nil {
		if c.unasked() {
			return nil, nil, fmt.Errorf("%w: %w", errUnsure, f.missing)
		}
		a.warn("%v", f.missing)
		a.timeout.restart()
	}
	ctx, cancel := a.timeout.bound(ctx)
	defer cancel()
	do, err := propose(ctx, s, f)
	if err != nil {
		return nil, nil, err
	}
	altered, err := do.apply(ctx, admin.Change{Reason: c.reason, ValidateOnly: true})
	if err != nil {
		return nil, nil, err
	}
	var changed []dynconfig.Override
	for _, one := range altered {
		changed = append(changed, one.Overrides...)
	}
	p := newPlanView(f, changed)
	p.Changes = append(p.Changes, do.also...)
	p.Question = do.question
	p.UnmentionedUsers = do.unmentionedUsers
	p.Uncovered = p.UncoveredRules(set, f.now)
	p.Reverts = do.reverts
	p.forced = c.force
	p.Prefix = a.prefix
	p.Objections = append(do.objections, p.Check(set, f.now)...)
	switch err := p.countMembers(ctx, s, f); {
	case f.clients == nil && c.maxClients >= 0 && c.unasked():
		return nil, nil, fmt.Errorf("nothing was changed: cannot count all clients for --max-clients: %w", err)
	case err != nil && c.maxClients >= 0 && c.unasked():
		return nil, nil, fmt.Errorf("%w: cannot count all clients for --max-clients: %w", errUnsure, err)
	case err != nil && (c.maxClients >= 0 || len(p.Groups) > 0):
		a.warn("groups may have more members than the plan shows: %v", err)
	}
	a.checkThrottled(ctx, s, p)
	return p, func(ctx context.Context) error {
		_, err := do.apply(ctx, admin.Change{By: a.operator(f.User), Reason: c.reason, Seen: f.Seen})
		return err
	}, nil
}

func (a *app) checkThrottled(ctx context.Context, s session, p *planView) {
	if err := p.findThrottled(ctx, s); err != nil {
		a.warn("could not check for quotas, which can evict a consumer with a short session timeout: %v", err)
	}
}

// carryOut does what was planned if the operator agrees.
func (a *app) carryOut(ctx context.Context, s session, c *consent, p *planView, apply func(context.Context) error) error {
	if err := a.agree(ctx, c, p); err != nil {
		return err
	}
	timed, cancel := a.timeout.bound(ctx)
	defer cancel()
	if err := apply(timed); err != nil {
		return err
	}
	p.Done = true
	if a.print.IsTable() {
		if err := a.print.Print(nil, func(t *output.Table) {
			if p.Clients == nil && !c.quiet && !p.switches {
				p.waysBack(t)
				return
			}
			t.Line("%s", cmp.Or(c.done, `Done. Run "kcfg status" to follow the rollout, or "kcfg undo" to roll back.`))
		}); err != nil {
			return err
		}
	}
	if !c.watch {
		return nil
	}
	var err error
	p.Progress, err = a.look(ctx, s, true, rolloutsOf(p.Changes))
	return err
}
