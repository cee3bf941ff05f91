package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/overridefile"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/dynconfig"
)

const restoreHelp = `Recover a lost overrides topic from a file exported with
"kcfg describe --entity-type overrides --output yaml". Use - for standard input.

Do not run "kcfg setup" first, because clients would drop their overrides. This command creates the
topic if necessary. It writes the cluster's name, interval, suspension and all overrides in one
transaction, so running clients keep their values. Guards do not apply.

The command fails if the topic already contains overrides, or if the file is from a different cluster
or topics prefix. Older files lack the name, interval and suspension; pass those as flags.`

func (a *app) restoreVerb() *cobra.Command {
	agreed := consent{done: `Done. Run "kcfg status" to check the clients.`}
	var flags admin.Backup
	var suspend bool
	cmd := &cobra.Command{
		Use: "restore FILE", Short: "Recover a lost overrides topic from an exported file", Long: restoreHelp, Args: cobra.ExactArgs(1),
		Example: `  kcfg restore overrides.yaml --dry-run
  kcfg restore overrides.yaml --name production --interval 2m --yes`,
		RunE: func(cmd *cobra.Command, args []string) error {
			backup, err := a.readBackup(args[0], flags)
			if err != nil {
				return err
			}
			if suspend {
				backup.Suspension = cmp.Or(backup.Suspension, new(admin.Suspension))
			} else if cmd.Flags().Changed("suspended") {
				backup.Suspension = nil
			}
			return a.execute(cmd.Context(), &agreed, func(ctx context.Context, s session, set *rules.Set) (*planView, func(context.Context) error, error) {
				return a.planRestore(ctx, s, &agreed, set, backup)
			})
		},
	}
	fs := cmd.Flags()
	agreed.addFlags(fs)
	fs.StringVar(&flags.Name, "name", "", "`name` of the cluster (default: from the file)")
	fs.DurationVar(&flags.Interval, "interval", 0, "`duration` between a client's syncs (default: from the file, otherwise 5m)")
	fs.BoolVar(&suspend, "suspended", false, "restore the overrides as suspended (default: from the file)")
	fs.Int16Var(&flags.Replicas, "replicas", 0, "replication `factor` of new topics (default: 3, or the number of brokers if lower)")
	return cmd
}

// readBackup fills in the fields of b that no flag has set from an exported file.
func (a *app) readBackup(path string, b admin.Backup) (admin.Backup, error) {
	content, err := textfile.Bytes(path, 16<<20)
	if err != nil {
		return b, err
	}
	file, err := overridefile.Parse(content)
	if err == nil && b.Interval == 0 && file.Interval != "" {
		b.Interval, err = time.ParseDuration(file.Interval)
	}
	switch {
	case err != nil:
		return b, fmt.Errorf("%s: %w", output.Quote(path), err)
	case file.Prefix != a.prefix:
		return b, fmt.Errorf("the file has the topics prefix %q, but --topics-prefix is %q; correct the flag or the file", file.Prefix, a.prefix)
	case b.Interval != 0 && (b.Interval < dynconfig.MinInterval || b.Interval > dynconfig.MaxInterval):
		return b, errors.New("the interval must be from 1s to 24h")
	case b.Replicas < 0:
		return b, errors.New("--replicas must be greater than zero")
	}
	if len(file.Users) > 0 {
		a.warn("the file is limited to %s; clients of other users will drop their overrides", count(len(file.Users), "user"))
	}
	b.Cluster = file.Cluster
	b.Name = cmp.Or(b.Name, file.Name)
	b.Suspension = file.Suspension
	b.Overrides, _ = file.Changes(nil, time.Unix(0, 0)) // Restore drops ended trials, by the brokers' clock
	return b, nil
}

func (a *app) planRestore(ctx context.Context, s session, c *consent, set *rules.Set, backup admin.Backup) (*planView, func(context.Context) error, error) {
	timed, cancel := a.timeout.bound(ctx)
	defer cancel()
	restored, err := s.Restore(timed, admin.Change{Reason: c.reason, ValidateOnly: true}, backup)
	if errors.Is(err, admin.ErrHasOverrides) {
		err = fmt.Errorf(`%w; run "kcfg apply" to change them`, err)
	}
	if err != nil {
		return nil, nil, offerReportsOnly(err)
	}
	if backup.Interval == 0 {
		a.warn("the file has no interval, so clients will poll every %v; for an older file, pass --interval, --name and, if needed, --suspended", restored.Header.Interval())
	}
	p, err := a.preview(ctx, s, c, restored, func(f *cluster) *planView {
		p := newPlanView(f, restored.All)
		p.Plan = plan.NewRestore(f.forPlan())
		p.Uncovered = p.UncoveredRules(set, f.now)
		p.delay = p.Start.Sub(f.now.Truncate(time.Second))
		p.switches = true // the header is written even if the file has no overrides
		return p
	})
	if err == nil && a.print.IsTable() {
		err = a.print.Print(nil, func(t *output.Table) {
			t.Line("Restore %s, with an interval of %v.", count(len(restored.All), "override"), restored.Header.Interval())
		})
	}
	return p, func(ctx context.Context) error {
		_, err := s.Restore(ctx, admin.Change{By: a.operator(restored.User), Reason: c.reason}, backup)
		return offerReportsOnly(err)
	}, err
}
