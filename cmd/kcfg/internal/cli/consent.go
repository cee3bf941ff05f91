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

// consent says how an operator agrees to a plan.
type consent struct {
	yes, dryRun, watch bool
	quiet              bool   // neither show the plan nor ask
	done               string // what to print in the end
	maxClients         int
	reason             string
	force              []string
	rules              string
}

func (c *consent) addFlags(fs *pflag.FlagSet) {
	fs.BoolVarP(&c.yes, "yes", "y", false, "skip the confirmation prompt")
	fs.IntVar(&c.maxClients, "max-clients", -1, "fail if the change affects more than this `number` of clients, including group members that do not report; -1 for no limit")
	fs.BoolVar(&c.dryRun, "dry-run", false, "show the plan without applying it; with --yes, also fail if a guard or --max-clients would block the change")
	fs.BoolVar(&c.watch, "watch", false, "wait until clients apply or refuse the change, up to --timeout if given, otherwise long enough for every client to poll")
	fs.StringVar(&c.reason, "reason", "", "record this `text` in the history")
	fs.StringSliceVar(&c.force, "force", nil, "bypass these `guards`: "+strings.Join(plan.Guards(), ", "))
	rulesFlag(fs, &c.rules)
}

func (c *consent) check() error {
	switch {
	case c.dryRun && c.watch:
		return errors.New("--dry-run and --watch cannot be combined")
	case slices.ContainsFunc(c.force, func(name string) bool { return !slices.Contains(plan.Guards(), name) }):
		return fmt.Errorf("unknown guard in --force; valid guards: %s", strings.Join(plan.Guards(), ", "))
	}
	return nil
}

// unasked reports whether flags have the answer.
func (c *consent) unasked() bool { return c.yes || c.quiet }

// refusal returns why the flags do not allow a plan.
func (c *consent) refusal(p *planView) error {
	var missing []string
	for _, o := range p.Objections {
		if !slices.Contains(c.force, o.Guard) && !slices.Contains(missing, o.Guard) {
			missing = append(missing, o.Guard)
		}
	}
	clients := p.AffectedClients()
	switch {
	case len(missing) > 0:
		return fmt.Errorf("nothing was changed: a guard blocked the change; to proceed anyway, add --force %s", strings.Join(missing, ","))
	case c.maxClients >= 0 && clients > c.maxClients:
		return fmt.Errorf("nothing was changed: the change affects %s, but --max-clients is %d; select fewer clients or raise the limit", count(clients, "client"), c.maxClients)
	case p.Question != "" && c.unasked():
		return fmt.Errorf("nothing was changed: %s. To accept that, run the command without --yes, or omit --percent", p.Question)
	}
	return nil
}

// agree asks the operator, unless flags have the answer.
func (a *app) agree(ctx context.Context, c *consent, p *planView) error {
	switch err := c.refusal(p); {
	case err != nil || c.unasked():
		return err
	case a.in == nil || !a.print.IsTable():
		return errors.New("nothing was changed: confirmation requires a terminal and table output; add --yes")
	}
	answer, question := "yes", "Apply this change? Type yes: "
	if p.Cluster != "" && (p.Rebalances() || p.AffectedClients() > manyClients) {
		answer, question = p.Cluster, "Apply this change? Type the name of the cluster, "+output.Quote(p.Cluster)+": "
	}
	a.waiting.expect(waitsForOperator)
	defer a.waiting.expect(waitsForBrokers)
	fmt.Fprint(a.errOut, question)
	defer a.timeout.restart()
	line := make(chan string, 1)
	go func() { // a read from a terminal cannot be ended: it ends with the process
		text, _ := a.in.ReadString('\n')
		line <- strings.TrimSpace(text)
	}()
	select {
	case <-ctx.Done():
		return fmt.Errorf("nothing was changed: %w", ctx.Err())
	case text := <-line:
		if text != answer {
			return fmt.Errorf("nothing was changed: the answer was not %s; run the command again, or add --yes to skip the prompt", output.Quote(answer))
		}
	}
	return nil
}

// manyClients is from how many on the operator types more than yes.
const manyClients = 20

// terminal returns standard input if an operator can answer there, else nil.
func terminal() *bufio.Reader {
	if info, err := os.Stdin.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return nil
	}
	return bufio.NewReader(os.Stdin)
}
