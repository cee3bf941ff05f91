package cli

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const showHelp = `Show prints everything that clients report: their configurations and where they come
from, and the state of each override. The name is a client id, or the beginning of an
instance. All clients with the client id are shown.`

func (a *app) showVerb() *cobra.Command {
	var chosen selection
	cmd := &cobra.Command{
		Use: "show [CLIENT-ID|INSTANCE]", Short: "Show everything that a client reports", Long: showHelp, Args: chosen.args,
		Example: `  kcfg show orders-api
  kcfg show --where "violations != []" --output yaml`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.reports(cmd.Context(), &chosen, func(found []admin.ClientReport) error {
				if len(found) == 0 {
					return errNone
				}
				return a.print.Print(snapshot.FileOf(found), func(t *output.Table) {
					for i := range found {
						showClient(t, &found[i])
					}
				})
			})
		},
	}
	chosen.addFlags(cmd.Flags())
	return cmd
}

// apiKey is the form of the logins of Confluent Cloud.
var apiKey = regexp.MustCompile(`^[A-Z0-9]{16}$`)

func showClient(t *output.Table, c *admin.ClientReport) {
	for _, row := range []struct {
		name  output.Word
		value any
	}{
		{"CLIENT-ID", reportedCell(&c.ClientID, c.Withheld.ClientID)}, {"INSTANCE", c.Instance}, {"APPLICATION", output.Long(c.Application)},
		{"USER", reportedCell(c.User, c.Withheld.User)}, {"GROUP", reportedCell(c.Group, c.Withheld.Group)},
		{"MEMBER", output.Long(c.Member)}, {"KIND", c.Kind}, {"SOFTWARE", c.Software}, {"HOST", reportedCell(c.Host, c.Withheld.Host)}, {"SINCE", moment(c.Since)},
		{"REPORTED", moment(c.At)}, {"STATE", state(c)}, {"ACCEPTS", output.Long(strings.Join(c.Accepts, ", "))},
	} {
		t.Row(row.name, row.value)
	}
	if c.Partial {
		t.Line("The client reports only the keys on its allow-list. Other keys are unknown.")
	}
	if len(c.Accepts) > 0 && c.User == "" && c.Withheld.User == "" {
		t.Line("It does not know its user and gets no override: set client.Principal in the application.")
	} else if len(c.Accepts) > 0 && apiKey.MatchString(c.User) {
		t.Line("The user looks like an API key, which is a login and not the principal: set client.Principal in the application.")
	}
	t.Line("")
	t.Header("KEY", "SOURCE", "VALUE")
	for _, i := range inForce(c) {
		t.Row(i.Key, i.Source, output.Long(i.Value))
	}
	t.Line("")
	if len(c.Overrides) > 0 {
		t.Header("OVERRIDE", "VALUE", "IN FORCE", "OWN", "STATE", "REASON")
		for _, o := range c.Overrides {
			t.Row(o.Key, o.Value, o.InForce, o.Own, o.State, output.Long(o.Reason))
		}
		t.Line("")
	}
}

// config is a configuration in force at a client, and where it comes from.
type config struct {
	Key, Value string
	Source     string
}

// The sources of a configuration.
const (
	sourceDefault     = "default"
	sourceApplication = "application"
	sourceOverride    = "override"
)

// inForce returns the configurations of a client as its requests have them.
func inForce(c *admin.ClientReport) []config {
	out := make([]config, 0, len(c.Configs))
	for _, clean := range c.Configs {
		e := clean.Entry()
		one := config{e.Key, rules.Meaning(e.Key, e.Value), sourceApplication}
		if e.IsDefault {
			one.Source = sourceDefault
		}
		if o := find(c.Overrides, e.Key); o != nil && o.InForce != o.Own {
			one.Value, one.Source = o.InForce, sourceOverride
		}
		out = append(out, one)
	}
	return out
}

// find returns the override of a key, nil if there is none.
func find(all []pushconfig.Override, key string) *pushconfig.Override {
	i := slices.IndexFunc(all, func(o pushconfig.Override) bool { return o.Key == key })
	if i < 0 {
		return nil
	}
	return &all[i]
}
