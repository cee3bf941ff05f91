package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/overridefile"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/dynconfig"
)

const applyHelp = `Apply sets the overrides of a file, as one change: to keep them in git, or to restore them.
kcfg describe --entity-type overrides --output yaml writes the file; - is standard input.

It shows the difference as a plan and asks, with the guards of kcfg alter. It changes only
what the file names, and removes the rest only with --prune. A file of another cluster is
refused. Trials that have ended are left out.`

func (a *app) applyVerb() *cobra.Command {
	var agreed consent
	var prune bool
	cmd := &cobra.Command{
		Use: "apply FILE", Short: "Set the overrides of a file", Long: applyHelp, Args: cobra.ExactArgs(1),
		Example: `  kcfg apply overrides.yaml --dry-run
  kcfg apply overrides.yaml --prune --dry-run`,
		RunE: func(cmd *cobra.Command, args []string) error {
			content, err := textfile.Bytes(args[0], 16<<20)
			if err != nil {
				return err
			}
			file, err := overridefile.Parse(content)
			if err != nil {
				return fmt.Errorf("%s: %w", output.Quote(args[0]), err)
			}
			if file.Prefix != a.prefix {
				return fmt.Errorf("the file is for the topics with the prefix %q, and --topics-prefix is %q", file.Prefix, a.prefix)
			}
			return a.change(cmd.Context(), &agreed, func(ctx context.Context, s session, f *cluster) (*proposal, error) {
				if id, err := s.clusterID(ctx); err != nil {
					return nil, err
				} else if id != file.Cluster {
					return nil, fmt.Errorf("nothing was changed: the file is of the cluster %s, and this is %s", output.Quote(file.Cluster), output.Quote(id))
				}
				return proposeFile(s, f, file, prune), nil
			})
		},
	}
	agreed.addFlags(cmd.Flags())
	cmd.Flags().BoolVar(&prune, "prune", false, "remove the overrides that the file does not name")
	return cmd
}

func proposeFile(s session, f *cluster, file *overridefile.File, prune bool) *proposal {
	set, rest := file.Changes(f.All, f.now)
	do, seen := new(proposal), make(map[dynconfig.Entity]bool)
	for _, o := range set {
		if !seen[o.Entity] {
			seen[o.Entity], do.objections = true, append(do.objections, plan.CheckTarget(o.Entity, f.clients)...)
		}
	}
	if prune {
		for _, o := range rest {
			set = append(set, dynconfig.Override{Entity: o.Entity, Key: o.Key})
		}
	}
	do.apply = func(ctx context.Context, c admin.Change) ([]admin.Altered, error) {
		return s.SetOverrides(ctx, c, set...)
	}
	return do
}

// describeOverrides prints the file.
func (a *app) describeOverrides(ctx context.Context, s session) error {
	overrides, err := s.Overrides(ctx)
	if err != nil {
		return err
	}
	id, err := s.clusterID(ctx)
	if err != nil {
		return err
	}
	if overrides.Suspension != nil {
		a.warn("%s", suspended(overrides.Suspension))
	}
	users := target{{Type: "user", all: true}}
	return a.print.Print(overridefile.Of(id, a.prefix, overrides), func(t *output.Table) { settingsTable(t, users, users.settings(overrides.All)) })
}

func (s session) clusterID(ctx context.Context) (string, error) {
	m, err := s.kafka.BrokerMetadata(ctx)
	return m.Cluster, err
}
