package cli

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/overridefile"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/plan"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/dynconfig"
)

const applyHelp = `Set the overrides listed in one or more YAML files, as a single change. Use - for standard input.
To export such a file, run "kcfg describe --entity-type overrides --output yaml".

Like "kcfg alter", the command shows a plan, checks the guards and asks for confirmation. It rejects
files from a different cluster and skips trials that have ended.

Overrides that no file lists are kept unless you add --prune. If the files list the users that they
own ("users: [alice]"), --prune affects only those users.`

func (a *app) applyVerb() *cobra.Command {
	var agreed consent
	var prune bool
	cmd := &cobra.Command{
		Use: "apply FILE...", Short: "Set overrides from YAML files", Long: applyHelp, Args: cobra.MinimumNArgs(1),
		Example: `  kcfg apply overrides.yaml --dry-run
  kcfg apply overrides.yaml --prune --dry-run`,
		RunE: func(cmd *cobra.Command, args []string) error {
			file, err := readOverrideFiles(args, prune)
			if err != nil {
				return err
			}
			if file.Prefix != a.prefix {
				return fmt.Errorf("the file has the topics prefix %q, but --topics-prefix is %q; correct the flag or the file", file.Prefix, a.prefix)
			}
			return a.change(cmd.Context(), &agreed, func(ctx context.Context, s session, f *cluster) (*proposal, error) {
				if id, err := s.clusterID(ctx); err != nil {
					return nil, err
				} else if id != file.Cluster {
					return nil, fmt.Errorf("nothing was changed: the file is for cluster %s, but this is cluster %s; check --bootstrap-server", output.Quote(file.Cluster), output.Quote(id))
				}
				return proposeFile(s, f, file, prune), nil
			})
		},
	}
	agreed.addFlags(cmd.Flags())
	cmd.Flags().BoolVar(&prune, "prune", false, "remove the overrides that no file lists, within the users that the files own")
	return cmd
}

// readOverrideFiles merges all documents of the files.
func readOverrideFiles(paths []string, prune bool) (*overridefile.File, error) {
	var documents []overridefile.Document
	for _, path := range paths {
		content, err := textfile.Bytes(path, 16<<20)
		if err != nil {
			return nil, err
		}
		files, err := overridefile.ParseAll(content)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", output.Quote(path), err)
		}
		for i, file := range files {
			source := output.Quote(path)
			if len(files) > 1 {
				source += fmt.Sprintf(" (document %d)", i+1)
			}
			documents = append(documents, overridefile.Document{File: file, Source: source})
		}
	}
	return overridefile.Merge(documents, prune)
}

func proposeFile(s session, f *cluster, file *overridefile.File, prune bool) *proposal {
	set, rest := file.Changes(f.All, f.now)
	do := new(proposal)
	checked := make(map[dynconfig.Entity]bool)
	for _, o := range set {
		onlyReason := reflect.DeepEqual(o.Setting, f.forPlan().Stored(o.Target()).Setting)
		if !onlyReason && !checked[o.Entity] {
			checked[o.Entity] = true
			do.objections = append(do.objections, plan.CheckTarget(o.Entity, f.clients)...)
		}
	}
	if prune {
		for _, o := range rest {
			set = append(set, dynconfig.Override{Entity: o.Entity, Key: o.Key})
			if user := o.Entity.User(); !file.Mentions(user) && !slices.Contains(do.unmentionedUsers, user) {
				do.unmentionedUsers = append(do.unmentionedUsers, user)
			}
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
