package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/replicas"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	cfgerrors "github.com/kcfg-go/kcfg/errors"
)

// planner returns a plan and the function that writes the planned change.
type planner func(context.Context, session, *planFlags, *rules.Set) (*planView, planWriter, error)

// planWriter writes a planned change.
type planWriter func(context.Context) error

// executePlan shows a plan, asks for approval and writes the change. If another operator made a conflicting
// change after the plan was computed, executePlan plans and asks again, or fails if the flags skip the
// prompt.
func (a *app) executePlan(ctx context.Context, flags *planFlags, newPlan planner) error {
	if err := flags.validate(); err != nil {
		return err
	}
	ruleSet, _, err := a.readRules(flags.rulesFile)
	if err != nil {
		return err
	}
	// Ignore the session's context, because the operator may stay at the prompt for longer than --timeout.
	return a.withSession(ctx, func(_ context.Context, s session) error {
		for {
			shortage := a.checkReplicas(ctx, s, replicas.OverridesWarning)
			if shortage != "" && !flags.dryRun && !flags.quiet && (flags.writesBeforePlan() || !a.printer.IsTable()) {
				a.warn("%s", shortage) // the plan would appear only after the write has timed out
			}
			p, write, err := newPlan(ctx, s, flags, ruleSet)
			if err != nil {
				return err
			}
			if shortage != "" && (p.writesTopicHeader || p.changesOverrides()) {
				p.AddWarnings(shortage)
			}
			err = a.showPlan(flags, p)
			switch {
			case err != nil:
			case p.empty() && !flags.quiet:
				if flags.watch && p.named != nil {
					err = a.watchPlan(ctx, s, p)
				}
			case !flags.dryRun:
				err = a.approveAndWrite(ctx, s, flags, p, write)
			case flags.yes:
				err = flags.checkPlan(p)
			}
			if _, conflict := errors.AsType[*cfgerrors.ConflictError](err); conflict && flags.skipsPrompt() {
				err = fmt.Errorf("%w: %w", errUnreliablePlan, err)
			} else if conflict {
				a.warn("%v. The updated plan follows.", err)
				continue
			}
			if !a.printer.IsTable() {
				err = errors.Join(err, a.printer.Print(p, nil))
			}
			return err
		}
	})
}

// showPlan prints the plan as a table. With --alter, it omits a plan to which nothing objects. A script's standard
// output often goes unread, so --alter also prints the risks on standard error, except in a dry run.
func (a *app) showPlan(flags *planFlags, p *planView) error {
	isQuiet := flags.quiet && !flags.dryRun
	if isQuiet {
		a.warnEach(slices.Concat(p.HarmWarnings(), p.RiskNotes)...)
	}
	if a.printer.IsTable() && (!isQuiet || len(p.Objections) > 0 || flags.strict && p.WarnsOfHarm()) {
		return a.printer.Print(nil, p.table)
	}
	return nil
}

// checkThrottling adds quota warnings to the plan. If the quotas cannot be read, it warns instead of failing.
func (a *app) checkThrottling(ctx context.Context, s session, p *planView) {
	err := a.timeout.readDetail(ctx, func(ctx context.Context) error { return p.addQuotaWarnings(ctx, s) })
	if err != nil {
		a.warn("could not check for quotas, which can evict a consumer with a short session timeout: %v", err)
	}
}

// approveAndWrite writes the planned change if the operator approves it, prints the next step, and follows
// the rollout if --watch is set.
func (a *app) approveAndWrite(ctx context.Context, s session, flags *planFlags, p *planView, write planWriter) error {
	if err := a.askForApproval(ctx, flags, p); err != nil {
		return err
	}
	timeoutCtx, cancel := a.timeout.withDeadline(ctx)
	defer cancel()
	if err := write(timeoutCtx); err != nil {
		return err
	}
	p.Done = true
	if a.printer.IsTable() {
		if err := a.printer.Print(nil, func(t *output.Table) {
			if p.Clients == nil && !flags.quiet && !p.writesTopicHeader {
				p.printRollbackCommands(t)
				return
			}
			t.Line("%s", cmp.Or(flags.doneMessage, flags.nextSteps()))
			if p.IsUndo {
				p.printEndTrialCommands(t)
			}
		}); err != nil {
			return err
		}
	}
	if !flags.watch {
		return nil
	}
	return a.watchPlan(ctx, s, p)
}

// planFlags holds the flags of every command that changes overrides. They control how the plan is shown,
// approved and watched.
type planFlags struct {
	yes, dryRun, watch bool
	strict             bool   // refuse a plan that warns of harm to clients
	quiet              bool   // --alter: do not prompt, and show the plan only for a dry run or a guard's objection
	doneMessage        string // replaces the default message after a successful change
	rollback           string // how to revert the change, for the default message; empty if no command does
	urgent             bool   // see writesBeforePlan
	maxClients         int    // negative for no limit
	reason             string
	force              []string // the guards to bypass
	rulesFile          string
}

// undoRollback is the planFlags.rollback of most commands.
const undoRollback = `"kcfg undo" to roll back`

// nextSteps returns the default message after a successful change.
func (f *planFlags) nextSteps() string {
	var steps []string
	if !f.watch {
		steps = append(steps, `"kcfg status" to follow the rollout`)
	}
	if f.rollback != "" {
		steps = append(steps, f.rollback)
	}
	if len(steps) == 0 {
		return "Done."
	}
	return "Done. Run " + strings.Join(steps, ", or ") + "."
}

func (f *planFlags) addFlags(fs *pflag.FlagSet) {
	fs.BoolVarP(&f.yes, "yes", "y", false, "skip the confirmation prompt")
	fs.IntVar(&f.maxClients, "max-clients", -1, "fail if a change of overrides or quotas affects more than this `number` of clients, including group members that do not report; -1 for no limit")
	fs.BoolVar(&f.dryRun, "dry-run", false, "show the plan without applying it; with --yes, also fail if a guard or --max-clients would block the change")
	fs.BoolVar(&f.watch, "watch", false, "wait until clients apply or refuse the change, up to --timeout if given, "+
		"otherwise long enough for every client to poll; exit with 4 if the change is replaced")
	fs.StringVar(&f.reason, "reason", "", "record this `text` in the history")
	fs.StringSliceVar(&f.force, "force", nil, "bypass these `guards`: "+strings.Join(plan.Guards(), ", "))
	addRulesFlag(fs, &f.rulesFile)
}

// addStrictFlag adds --strict. Rollback and recovery commands lack the flag, because they must always be possible.
func (f *planFlags) addStrictFlag(fs *pflag.FlagSet) {
	fs.BoolVar(&f.strict, "strict", false, "refuse the change if the plan warns of harm to clients")
}

func (f *planFlags) validate() error {
	switch {
	case f.dryRun && f.watch:
		return errors.New("--dry-run and --watch cannot be combined")
	case slices.ContainsFunc(f.force, func(name string) bool { return !slices.Contains(plan.Guards(), name) }):
		return fmt.Errorf("unknown guard in --force; valid guards: %s", strings.Join(plan.Guards(), ", "))
	}
	return nil
}

// skipsPrompt reports whether --yes or --alter approves the plan in advance.
func (f *planFlags) skipsPrompt() bool { return f.yes || f.quiet }

// writesBeforePlan reports whether the command is urgent and its decision does not depend on the plan. It then
// writes first, because reading reports can exhaust the operator's quota and delay the write.
func (f *planFlags) writesBeforePlan() bool {
	return f.urgent && f.yes && !f.dryRun && f.maxClients < 0
}

// checkPlan returns an error if the flags do not allow the plan: a guard objects and is not forced, --strict
// refuses a warning, the change exceeds --max-clients, or a warning needs an answer at a prompt that is skipped.
func (f *planFlags) checkPlan(p *planView) error {
	var blocking []string
	for _, o := range p.Objections {
		if !slices.Contains(f.force, o.Guard) && !slices.Contains(blocking, o.Guard) {
			blocking = append(blocking, o.Guard)
		}
	}
	clients := p.AffectedClients()
	switch {
	case len(blocking) > 0:
		return fmt.Errorf("nothing was changed: a guard blocked the change; to proceed anyway, add --force %s", strings.Join(blocking, ","))
	case f.strict && p.WarnsOfHarm():
		nextStep := "remove --strict"
		if guards := p.AcceptingGuards(); len(guards) > 0 { // removing --strict would also turn off a script's other checks
			nextStep = "add --force " + strings.Join(guards, ",")
		}
		return errors.New("nothing was changed: the plan warns of harm to clients; to proceed anyway, " + nextStep)
	case f.maxClients >= 0 && clients > f.maxClients:
		return fmt.Errorf("nothing was changed: the change affects %s, but --max-clients is %d; select fewer clients or raise the limit", pluralize(clients, "client"), f.maxClients)
	case p.Question != "" && f.skipsPrompt():
		return fmt.Errorf("nothing was changed: %s. To accept that, run the command without --yes, or omit --percent", p.Question)
	}
	return nil
}

// askForApproval returns nil if the flags allow the plan and the operator approves it, either at the prompt
// or in advance. For a rebalance or a change of many clients, the operator must type the cluster's name.
func (a *app) askForApproval(ctx context.Context, flags *planFlags, p *planView) error {
	switch err := flags.checkPlan(p); {
	case err != nil || flags.skipsPrompt():
		return err
	case a.stdin == nil || !a.printer.IsTable():
		return errors.New("nothing was changed: confirmation requires a terminal and table output; add --yes")
	}
	wantAnswer := "yes"
	question := "Apply this change? Type yes: "
	if p.Cluster != "" && (p.Rebalances() || p.AffectedClients() > maxClientsForYes) {
		wantAnswer = p.Cluster
		question = "Apply this change? Type the name of the cluster, " + output.Quote(p.Cluster) + ": "
	}
	a.waitReporter.setState(waitsForOperator)
	defer a.waitReporter.setState(waitsForBrokers)
	fmt.Fprint(a.errOut, question)
	defer a.timeout.restart()
	line := make(chan string, 1)
	// A read from a terminal cannot be canceled. If ctx ends first, this goroutine ends with the process.
	go func() {
		text, _ := a.stdin.ReadString('\n')
		line <- strings.TrimSpace(text)
	}()
	select {
	case <-ctx.Done():
		return fmt.Errorf("nothing was changed: %w", ctx.Err())
	case text := <-line:
		if text != wantAnswer {
			return fmt.Errorf("nothing was changed: the answer was not %s; run the command again, or add --yes to skip the prompt", output.Quote(wantAnswer))
		}
	}
	return nil
}

// maxClientsForYes is the largest number of affected clients for which typing "yes" approves a plan.
const maxClientsForYes = 20

// terminalInput returns standard input if it is a character device such as a terminal, and nil otherwise.
func terminalInput() *bufio.Reader {
	if info, err := os.Stdin.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return nil
	}
	return bufio.NewReader(os.Stdin)
}
