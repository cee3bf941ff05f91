package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

const driftHelp = `Show the values that differ between clients of the same kind in an application, and how many clients
use each value. The command compares effective values, so an override that every client has applied
does not count as drift.

With --from-defaults, show the values that differ from the defaults instead.

With --against, compare with a snapshot saved by "kcfg clients --output json". The output lists new
and removed applications, and changed values and libraries.`

func (a *app) driftCommand() *cobra.Command {
	var (
		filter       clientFilter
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
		t.Row(placeholderCell(v.Name, v.Withheld), v.Kind, v.Key, v.Value, strings.Join(v.Sources, ", "), fmt.Sprintf("%d of %d", v.Clients, v.Of), output.Long(instances), v.User)
	}
}
