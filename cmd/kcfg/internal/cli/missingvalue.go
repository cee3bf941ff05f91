package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// checkMissingValues returns an error if a flag would take one of the command's long flags as its value. That happens
// when the shell drops an empty variable, as in "--reason $WHY --dry-run". It reads the command line, because pflag
// does not reveal whether a value was a separate argument.
func checkMissingValues(root *cobra.Command, args []string) error {
	cmd, args, _ := root.Find(args) // cobra reports an unknown command later
	cmd.InitDefaultHelpFlag()       // also adds the inherited flags to cmd.Flags
	for i := 0; i+1 < len(args) && args[i] != "--"; i++ {
		flag := flagAwaitingValue(cmd.Flags(), args[i])
		if flag == nil {
			continue
		}
		i++
		next, _, _ := strings.Cut(args[i], "=")
		if name, isLong := strings.CutPrefix(next, "--"); isLong && cmd.Flags().Lookup(name) != nil {
			return fmt.Errorf("--%[1]s needs a value, but is followed by the flag --%[2]s; "+
				"check for an empty variable, or write --%[1]s=VALUE if that is the value", flag.Name, name)
		}
	}
	return nil
}

// flagAwaitingValue returns the flag in arg that takes the next argument as its value, or nil.
func flagAwaitingValue(fs *pflag.FlagSet, arg string) *pflag.Flag {
	var flag *pflag.Flag
	if name, isLong := strings.CutPrefix(arg, "--"); isLong {
		flag = fs.Lookup(name)
	} else if len(arg) == 2 && arg[0] == '-' { // a group such as -yo needs no check, because --output validates its value
		flag = fs.ShorthandLookup(arg[1:])
	}
	if flag == nil || flag.NoOptDefVal != "" {
		return nil
	}
	return flag
}
