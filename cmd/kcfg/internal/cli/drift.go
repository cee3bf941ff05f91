package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/fleet"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

const driftHelp = `Drift shows the values that differ among clients of one kind in the same application
(see --by), and how many clients have each. With --from-defaults it shows the
values that are not the default.

Values are those in force: an override that all clients have applied is no drift.

With --against it shows what changed since kcfg clients --output json saved a file: which
applications are new or gone, and which have another value or library.`

func (a *app) driftVerb() *cobra.Command {
	var (
		chosen selection
		d      fleet.Drift
		saved  string
	)
	cmd := &cobra.Command{
		Use: "drift", Short: "Show what differs among clients that should be alike, or what changed", Long: driftHelp, Args: cobra.NoArgs,
		Example: `  kcfg drift
  kcfg drift --by group --key session.timeout.ms
  kcfg drift --client-id orders-api --from-defaults
  kcfg drift --against friday.json`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if saved != "" {
				return a.against(cmd.Context(), saved, &chosen, d.Keys)
			}
			if !slices.Contains([]string{fleet.ByApplication, fleet.ByClientID, fleet.ByGroup}, d.By) {
				return fmt.Errorf("--by must be application, client-id or group")
			}
			return a.reports(cmd.Context(), &chosen, func(all []*fleet.Client) error {
				found := d.Find(chosen.directory, all)
				return a.print.Print(map[string]any{"drift": found}, func(t *output.Table) { driftTable(t, d.By, found) })
			})
		},
	}
	chosen.addFlags(cmd.Flags())
	cmd.Flags().StringVar(&d.By, "by", fleet.ByApplication, "compare clients with the same `application`, client-id or group")
	cmd.Flags().StringArrayVar(&d.Keys, "key", nil, "look at this `key` only; may be repeated")
	cmd.Flags().BoolVar(&d.FromDefaults, "from-defaults", false, "show what is not the default")
	cmd.Flags().StringVar(&saved, "against", "", "show what changed since kcfg clients --output json wrote this `file`")
	cmd.MarkFlagsMutuallyExclusive("against", "by")
	cmd.MarkFlagsMutuallyExclusive("against", "from-defaults")
	return cmd
}

func driftTable(t *output.Table, by string, found []fleet.DriftValue) {
	if len(found) == 0 {
		t.Line("No value differs.")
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
