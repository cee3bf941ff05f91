package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
)

// planFlags holds the flags of every command that changes overrides. They control how the plan is shown,
// approved and watched.
type planFlags struct {
	yes, dryRun, watch bool
	quiet              bool   // --alter: do not prompt, and show the plan only for a dry run or a guard's objection
	doneMessage        string // replaces the default message after a successful change
	maxClients         int    // negative for no limit
	reason             string
	force              []string // the guards to bypass
	rulesFile          string
}

func (f *planFlags) addFlags(fs *pflag.FlagSet) {
	fs.BoolVarP(&f.yes, "yes", "y", false, "skip the confirmation prompt")
	fs.IntVar(&f.maxClients, "max-clients", -1, "fail if the change affects more than this `number` of clients, including group members that do not report; -1 for no limit")
	fs.BoolVar(&f.dryRun, "dry-run", false, "show the plan without applying it; with --yes, also fail if a guard or --max-clients would block the change")
	fs.BoolVar(&f.watch, "watch", false, "wait until clients apply or refuse the change, up to --timeout if given, otherwise long enough for every client to poll")
	fs.StringVar(&f.reason, "reason", "", "record this `text` in the history")
	fs.StringSliceVar(&f.force, "force", nil, "bypass these `guards`: "+strings.Join(plan.Guards(), ", "))
	addRulesFlag(fs, &f.rulesFile)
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

// checkPlan returns an error if the flags do not allow the plan: a guard objects and is not forced, the
// change exceeds --max-clients, or a warning needs an answer at a prompt that is skipped.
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

// terminalInput returns standard input if it is a terminal, and nil otherwise.
func terminalInput() *bufio.Reader {
	if info, err := os.Stdin.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return nil
	}
	return bufio.NewReader(os.Stdin)
}
