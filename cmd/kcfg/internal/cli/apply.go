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

const applyHelp = `Apply sets the overrides of one or more files or YAML documents as one change.
kcfg describe --entity-type overrides --output yaml writes such a file; - is standard input.

It shows the difference as a plan and asks, with the guards of kcfg alter. Overrides that
no file lists are removed only with --prune. If the files list the users that they own
("users: [alice]"), --prune affects only those users. A file of another cluster is refused.
Trials that have ended are left out.`

func (a *app) applyVerb() *cobra.Command {
	var agreed consent
	var prune bool
	cmd := &cobra.Command{
		Use: "apply FILE...", Short: "Set the overrides of a file", Long: applyHelp, Args: cobra.MinimumNArgs(1),
		Example: `  kcfg apply overrides.yaml --dry-run
  kcfg apply overrides.yaml --prune --dry-run`,
		RunE: func(cmd *cobra.Command, args []string) error {
			file, err := readOverrideFiles(args, prune)
			if err != nil {
				return err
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
