package cli

import (
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/rules"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

const rulesHelp = `Print the built-in rules. Save the output as a starting point for a file with your own rules, owners
and exceptions. With --rules, validate such a file instead.

Rule conditions and --where filters are expressions over Kafka's config keys:

  acks == "1" and producer               also: consumer, share, admin, silent, inGroup
  heartbeat.interval.ms > session.timeout.ms / 3
  client.id matches "^orders-" and user != "team-orders"
  "refused" in overrides                 also: applied, pending, not applicable
  software == "kgo" and version(softwareVersion) < version("1.22.4")

--where can also filter by violations, or search for words:

  "durable-writes" in violations         the client violates this rule
  severity == "error"                    the severity of the client's worst violation
  orders billing                         words in the client ID, group, user, host or owner`

func (a *app) rulesVerb() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "rules", Short: "Print the built-in rules, or validate a rules file", Long: rulesHelp, Args: cobra.NoArgs,
		Example: `  kcfg rules
  kcfg rules --rules rules.yaml`,
		RunE: func(*cobra.Command, []string) error {
			set, text, err := readRules(file)
			if err != nil {
				return err
			}
			var document any
			if err := yaml.Unmarshal([]byte(text), &document); err != nil {
				return err
			}
			return a.print.Print(document, func(t *output.Table) {
				if file != "" {
					t.Line("%s is valid: %s, %s, %s.", file, count(len(set.Rules), "rule"), count(len(set.Owners), "owner"), count(len(set.Exceptions), "exception"))
					return
				}
				for line := range strings.SplitSeq(strings.TrimSuffix(text, "\n"), "\n") {
					t.Line("%s", line)
				}
			})
		},
	}
	rulesFlag(cmd.Flags(), &file)
	return cmd
}

func rulesFlag(fs *pflag.FlagSet, file *string) {
	fs.StringVar(file, "rules", "", "read rules, owners and exceptions from this `file` (default: the built-in rules)")
}

// readRules returns the rules in a file and its text, the built-in ones without a file.
func readRules(file string) (*rules.Set, string, error) {
	name, text := "built-in rules", rules.BuiltIn()
	if file != "" {
		read, err := textfile.Read(file)
		if err != nil {
			return nil, "", err
		}
		name, text = file, read
	}
	set, err := rules.Parse(name, text)
	return set, text, err
}
