package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpWidth is the column at which the help of flags wraps.
const helpWidth = 100

// flagGroup names the flags that a command's help lists under one title, in that order.
type flagGroup struct{ title, names string }

// groupFlags makes the help of a command list its flags in groups. Flags that no group names are added to the first.
func groupFlags(cmd *cobra.Command, groups ...flagGroup) {
	cmd.SetUsageFunc(func(cmd *cobra.Command) error {
		sets := make([]pflag.FlagSet, len(groups))
		grouped := []string{"help"}
		for i, g := range groups {
			for name := range strings.FieldsSeq(g.names) {
				sets[i].AddFlag(cmd.Flags().Lookup(name))
				grouped = append(grouped, name)
			}
		}
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !slices.Contains(grouped, f.Name) {
				sets[0].AddFlag(f)
			}
		})
		global := pflag.NewFlagSet("", pflag.ContinueOnError)
		global.AddFlagSet(cmd.InheritedFlags())
		cmd.InitDefaultHelpFlag()
		global.AddFlag(cmd.Flags().Lookup("help"))

		var b strings.Builder
		fmt.Fprintf(&b, "Usage:\n  %s\n\nExamples:\n%s\n", cmd.UseLine(), cmd.Example)
		for i, g := range groups {
			fmt.Fprintf(&b, "\n%s:\n%s", g.title, sets[i].FlagUsagesWrapped(helpWidth))
		}
		_, err := fmt.Fprintf(cmd.OutOrStderr(), "%s\nGlobal Flags:\n%s", b.String(), global.FlagUsagesWrapped(helpWidth))
		return err
	})
}
