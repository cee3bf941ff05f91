package cli

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/admin"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	"github.com/kcfg-go/kcfg/pushconfig"
)

const clientsHelp = `Clients lists the clients that report to the cluster. What they say is a claim.

A client whose report is late is silent; one that was closed, or is silent for long, is
left out. --output json has everything that clients report.`

func (a *app) clientsVerb() *cobra.Command {
	var chosen selection
	cmd := &cobra.Command{
		Use: "clients", Short: "List the clients that report", Long: clientsHelp, Args: cobra.NoArgs,
		Example: `  kcfg clients
  kcfg clients --where billing
  kcfg clients --where "producer and acks == '1'"
  kcfg clients --where "'refused' in overrides" --output json`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.reports(cmd.Context(), &chosen, func(found []admin.ClientReport) error {
				return a.print.Print(snapshot.FileOf(found), func(t *output.Table) { clientsTable(t, found) })
			})
		},
	}
	chosen.addFlags(cmd.Flags())
	return cmd
}

func clientsTable(t *output.Table, all []admin.ClientReport) {
	t.Header("APPLICATION", "CLIENT-ID", "USER", "GROUP", "KIND", "SOFTWARE", "HOST", "SINCE", "REPORTED", "STATE", "OVERRIDES")
	for i := range all {
		c := &all[i]
		var overrides []string
		for _, o := range c.Overrides {
			overrides = append(overrides, fmt.Sprintf("%s=%s %s", o.Key, o.Value, o.State))
		}
		t.Row(program(c.Application), reportedCell(&c.ClientID, c.Withheld.ClientID), reportedCell(c.User, c.Withheld.User), reportedCell(c.Group, c.Withheld.Group),
			c.Kind, c.Software, reportedCell(c.Host, c.Withheld.Host), moment(c.Since), moment(c.At), state(c),
			output.Long(strings.Join(overrides, ", ")))
	}
	t.Line("%s. What they report is a claim.", count(len(all), "client"))
}

var module = regexp.MustCompile(`([^/@]+)(?:/v[0-9]+)?(@v.*|)(?:@.*)?$`)

// program is a module as people call it: its last name, with the version.
func program(path string) string {
	m := module.FindStringSubmatch(path)
	if m == nil {
		return path
	}
	return m[1] + m[2]
}

// silent is the state of a client whose report is late.
const silent pushconfig.State = "silent"

func state(c *admin.ClientReport) string {
	if c.Silent {
		return string(silent)
	}
	return "reporting"
}

func moment(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format("2006-01-02T15:04:05Z")
}

func count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}
