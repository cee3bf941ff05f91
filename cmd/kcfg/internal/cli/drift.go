package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/change"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const driftHelp = `Show the values that differ between clients of the same kind in an application, and how many clients
use each value. The command compares effective values, so an override that every client has applied
does not count as drift.

With --from-defaults, show the values that differ from the defaults instead.

With --against, compare with a snapshot saved by "kcfg clients --output json". The output lists new
and removed applications, and changed values and libraries.

The command fails if --user, --client-id or --group matches no client, or if no selected client
reports a --key.`

func (a *app) driftCommand() *cobra.Command {
	var (
		filter       = clientFilter{showsNoVerdicts: true}
		drift        fleet.Drift
		snapshotPath string
	)
	cmd := &cobra.Command{
		Use: "drift", Short: "Show config differences between clients, or since a snapshot", Long: driftHelp, Args: cobra.NoArgs,
		Example: `  kcfg drift
  kcfg drift --by group --key session.timeout.ms
  kcfg drift --client-id orders-api --from-defaults
  kcfg drift --against friday.json`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if snapshotPath != "" {
				return a.printDriftSince(cmd.Context(), snapshotPath, &filter, drift.Keys)
			}
			if !slices.Contains([]string{fleet.ByApplication, fleet.ByClientID, fleet.ByGroup}, drift.By) {
				return fmt.Errorf("--by must be application, client-id or group")
			}
			return a.withClients(cmd.Context(), &filter, func(all []*fleet.Client) error {
				if err := checkDriftNames(&filter, drift.Keys, snapshot.FileOfClients(all).Clients); err != nil {
					return err
				}
				found := drift.Find(filter.directory, all)
				return a.printer.Print(map[string]any{"drift": found}, func(t *output.Table) { driftTable(t, drift.By, found) })
			})
		},
	}
	filter.addFlags(cmd.Flags())
	cmd.Flags().StringVar(&drift.By, "by", fleet.ByApplication, "compare clients that share this `attribute`: application, client-id or group")
	cmd.Flags().StringArrayVar(&drift.Keys, "key", nil, "compare only this `key` (repeatable)")
	cmd.Flags().BoolVar(&drift.FromDefaults, "from-defaults", false, "show values that differ from the defaults")
	cmd.Flags().StringVar(&snapshotPath, "against", "", "compare with this snapshot `file` from \"kcfg clients --output json\"")
	cmd.MarkFlagsMutuallyExclusive("against", "by")
	cmd.MarkFlagsMutuallyExclusive("against", "from-defaults")
	return cmd
}

// checkDriftNames returns an error if the filter's names or a key match nothing, because the command would then find no
// drift. A search may select no client.
func checkDriftNames(filter *clientFilter, keys []string, selected []snapshot.Client) error {
	if len(selected) == 0 && filter.searches != nil {
		return nil
	}
	if len(selected) == 0 && len(filter.conditions) > 0 {
		return change.ErrNoMatchingClient
	}
	for _, key := range keys {
		if slices.ContainsFunc(selected, func(c snapshot.Client) bool { _, isReported := c.Config(key); return isReported }) {
			continue
		}
		step := `run "kcfg show CLIENT-ID" to list the keys of a client`
		if suggestion := rules.Misspelled(key); pushconfig.KindsOf(key) == 0 && suggestion != "" {
			step = "did you mean " + suggestion + "?"
		}
		return fmt.Errorf("no selected client reports the key %s; %s", output.Quote(key), step)
	}
	return nil
}

func driftTable(t *output.Table, by string, found []fleet.DriftValue) {
	if len(found) == 0 {
		t.Line("No differences found.")
		return
	}
	t.Header(strings.ToUpper(by), "KIND", "KEY", "VALUE", "SOURCE", "CLIENTS", "INSTANCES", "USER")
	for _, v := range found {
		const examples = 3
		instances := strings.Join(v.Instances[:min(examples, len(v.Instances))], ", ")
		if len(v.Instances) > examples {
			instances += ", ..."
		}
		t.Row(placeholderCell(v.Name, v.Withheld), v.Kind, v.Key, v.Value, strings.Join(v.Sources, ", "), fmt.Sprintf("%d of %d", v.Clients, v.Total), output.Long(instances), v.User)
	}
}

// printDriftSince implements "kcfg drift --against": it prints what changed since the snapshot at path was
// saved. An application is compared as a whole if the filter selects any of its clients, either in the
// snapshot or now. If keys is not nil, only changes of those keys are printed.
func (a *app) printDriftSince(ctx context.Context, path string, filter *clientFilter, keys []string) error {
	if err := a.prepareFilter(filter); err != nil {
		return err
	}
	saved, err := snapshot.Read(path)
	if err != nil {
		return fmt.Errorf("--against %s: %w", shownPath(path), err)
	}
	unfiltered := clientFilter{rules: filter.rules, showsNoVerdicts: true}
	return a.withClients(ctx, &unfiltered, func(all []*fleet.Client) error {
		current := snapshot.FileOfClients(all)
		isSelected := func(c snapshot.Client) bool {
			noOverrides := fleet.Scope{Now: unfiltered.now}
			return filter.selectFrom(noOverrides.Clients([]admin.ClientReport{{Report: c.Report, Silent: c.Silent}}, unfiltered.rules)) != nil
		}
		selected := slices.DeleteFunc(slices.Concat(saved.Clients, current.Clients), func(c snapshot.Client) bool { return len(filter.conditions) > 0 && !isSelected(c) })
		if err := checkDriftNames(filter, keys, selected); err != nil {
			return err
		}
		if len(all) > 0 && len(saved.Clients) > 0 && all[0].Cluster != saved.Clients[0].Cluster {
			a.warn("the snapshot is from a different cluster")
		}
		savedApps, currentApps := saved.Applications(), current.Applications()
		diffs := []snapshot.Application{}
		for _, diff := range current.Snapshot().Since(saved.Snapshot()) {
			if diff.State == snapshot.Gone && unfiltered.reportsErr != nil {
				continue // its reports may be among the unread ones
			}
			diff.Changes = slices.DeleteFunc(diff.Changes, func(c snapshot.Change) bool { return keys != nil && !slices.Contains(keys, c.Key) })
			if (keys == nil || len(diff.Changes) > 0) && slices.ContainsFunc(slices.Concat(savedApps[diff.Key], currentApps[diff.Key]), isSelected) {
				diffs = append(diffs, diff)
			}
		}
		return a.printer.Print(map[string]any{"since": saved.Taken, "applications": diffs}, func(t *output.Table) {
			snapshotDiffTable(t, diffs)
			t.Line("%s changed since %s.", output.Plural(len(diffs), "application"), cmp.Or(formatTime(saved.Taken), "the snapshot"))
		})
	})
}

// snapshotDiffTable prints the applications that were added, removed or changed since a snapshot.
func snapshotDiffTable(t *output.Table, all []snapshot.Application) {
	if len(all) > 0 {
		t.Header("APPLICATION", "USER", "CHANGE")
	}
	for _, a := range all {
		if a.State != snapshot.Changed {
			t.Row(&a.Name, a.User, output.Word(a.State+" ("+output.Plural(a.Clients, "client")+")"))
		}
		for _, c := range a.Changes {
			detail := output.Plural(c.Clients, "client")
			if c.Override != "" {
				detail += ", an override " + c.Override
			} else if c.Release != "" {
				detail += ", since release " + output.Quote(c.Release)
			}
			t.Row(&a.Name, a.User, output.Word(fmt.Sprintf("%s %s -> %s (%s)", output.Quote(c.Key), output.Quote(c.From), output.Quote(c.To), detail)))
		}
	}
}
