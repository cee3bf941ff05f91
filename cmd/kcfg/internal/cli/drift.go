package cli

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/grouping"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const driftHelp = `Drift shows the values that differ among clients of one kind with the same client id,
or in the same group, and how many clients have each. With --from-defaults it shows the
values that are not the default.

Values are those in force: an override that all clients have applied is no drift.

With --against it shows what changed since kcfg clients --output json saved a file: which
applications are new or gone, and which have another value or library.`

func (a *app) driftVerb() *cobra.Command {
	var (
		chosen selection
		by     = "client-id"
		d      drift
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
				return a.against(cmd.Context(), saved, &chosen, d.keys)
			}
			if d.byGroup = by == "group"; !d.byGroup && by != "client-id" {
				return fmt.Errorf("--by must be client-id or group")
			}
			return a.reports(cmd.Context(), &chosen, func(all []admin.ClientReport) error {
				found := d.find(all)
				return a.print.Print(map[string]any{"drift": found}, func(t *output.Table) { driftTable(t, by, found) })
			})
		},
	}
	chosen.addFlags(cmd.Flags())
	cmd.Flags().StringVar(&by, "by", by, "compare clients with the same `client-id` or group")
	cmd.Flags().StringArrayVar(&d.keys, "key", nil, "look at this `key` only; may be repeated")
	cmd.Flags().BoolVar(&d.fromDefaults, "from-defaults", false, "show what is not the default")
	cmd.Flags().StringVar(&saved, "against", "", "show what changed since kcfg clients --output json wrote this `file`")
	cmd.MarkFlagsMutuallyExclusive("against", "by")
	cmd.MarkFlagsMutuallyExclusive("against", "from-defaults")
	return cmd
}

// drift says what to look for.
type drift struct {
	byGroup, fromDefaults bool
	keys                  []string // none for all but names
}

// driftValue is a value of a key, and who has it.
type driftValue struct {
	Name  string          `json:"name"` // of the client id or group
	Kind  pushconfig.Kind `json:"kind"`
	Key   string          `json:"key"`
	Value string          `json:"value"`
	// Sources are default, application and override.
	Sources   []string `json:"sources"`
	Clients   int      `json:"clients"`
	Of        int      `json:"of"` // so many clients have the key
	Instances []string `json:"instances"`
	// Withheld is the reason why Name is a placeholder.
	Withheld string `json:"withheld,omitempty"`
}

// nameOf returns the name under which a client is compared, and the reason if the name was
// withheld. Withheld names may all differ, so each gets a placeholder of its own.
func (d *drift) nameOf(c *admin.ClientReport) (name, withheld string) {
	name, withheld = c.ClientID, c.Withheld.ClientID
	if d.byGroup {
		name, withheld = c.Group, c.Withheld.Group
	}
	if withheld != "" {
		name = "withheld (" + c.Instance + ")"
	}
	return name, withheld
}

// find returns the values that differ, sorted by name, kind and key, and the most frequent
// value first.
func (d *drift) find(all []admin.ClientReport) []driftValue {
	type place struct {
		name string
		kind pushconfig.Kind // a key may mean something else to another kind
		key  string
	}
	found := make(map[place]map[string]*driftValue)
	for i := range all {
		c := &all[i]
		name, withheld := d.nameOf(c)
		if d.byGroup && name == "" {
			continue
		}
		for _, one := range inForce(c) {
			if d.keys == nil && grouping.IsName(one.Key) || d.keys != nil && !slices.Contains(d.keys, one.Key) {
				continue
			}
			at := place{name, c.Kind, one.Key}
			if found[at] == nil {
				found[at] = make(map[string]*driftValue)
			}
			v := found[at][one.Value]
			if v == nil {
				v = &driftValue{Name: name, Withheld: withheld, Kind: c.Kind, Key: one.Key, Value: one.Value}
				found[at][one.Value] = v
			}
			v.Clients++
			v.Instances = append(v.Instances, c.Instance)
			if !slices.Contains(v.Sources, one.Source) {
				v.Sources = append(v.Sources, one.Source)
			}
		}
	}
	out := []driftValue{}
	for _, values := range found {
		of := 0
		for _, v := range values {
			of += v.Clients
		}
		for _, v := range values {
			v.Of = of
			slices.Sort(v.Sources)
			isDefault := slices.Equal(v.Sources, []string{sourceDefault})
			if d.fromDefaults && !isDefault || !d.fromDefaults && len(values) > 1 {
				out = append(out, *v)
			}
		}
	}
	slices.SortFunc(out, func(x, y driftValue) int {
		return cmp.Or(cmp.Compare(x.Name, y.Name), cmp.Compare(x.Kind, y.Kind), cmp.Compare(x.Key, y.Key), cmp.Compare(y.Clients, x.Clients), cmp.Compare(x.Value, y.Value))
	})
	return out
}

func driftTable(t *output.Table, by string, found []driftValue) {
	if len(found) == 0 {
		t.Line("No value differs.")
		return
	}
	t.Header(strings.ToUpper(by), "KIND", "KEY", "VALUE", "SOURCE", "CLIENTS", "INSTANCES")
	for _, v := range found {
		const examples = 3
		instances := strings.Join(v.Instances[:min(examples, len(v.Instances))], ", ")
		if len(v.Instances) > examples {
			instances += ", ..."
		}
		t.Row(placeholderCell(v.Name, v.Withheld), v.Kind, v.Key, v.Value, strings.Join(v.Sources, ", "), fmt.Sprintf("%d of %d", v.Clients, v.Of), output.Long(instances))
	}
}
