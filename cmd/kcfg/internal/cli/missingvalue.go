package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// checkMissingValues returns an error if a flag would take one of the command's long flags, or the only subcommand, as
// its value. That happens when the shell drops an empty variable, as in "--reason $WHY --dry-run" or
// "--command-config $FILE check". It reads the command line, because pflag does not reveal whether a value was a
// separate argument.
func checkMissingValues(root *cobra.Command, args []string) error {
	const message = "--%[1]s needs a value, but is followed by %[2]s; " +
		"check for an empty variable, or write --%[1]s=VALUE if that is the value"
	cmd, args, _ := root.Find(args) // cobra reports an unknown command later
	cmd.InitDefaultHelpFlag()       // also adds the inherited flags to cmd.Flags
	hasCommand := cmd != root
	var swallowedErr error
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		hasCommand = hasCommand || isBuiltIn(args[i])
		flag := flagAwaitingValue(cmd.Flags(), args[i])
		if flag == nil || i+1 == len(args) {
			continue
		}
		i++
		next, _, _ := strings.Cut(args[i], "=")
		if name, isLong := strings.CutPrefix(next, "--"); isLong && cmd.Flags().Lookup(name) != nil {
			return fmt.Errorf(message, flag.Name, "the flag "+next)
		}
		if named, _, _ := root.Find([]string{args[i]}); named != root {
			swallowedErr = fmt.Errorf(message, flag.Name, "the command "+strconv.Quote(named.Name()))
		}
	}
	if hasCommand {
		return nil
	}
	return swallowedErr
}

// isBuiltIn reports whether arg asks for help, the version or shell completion. Cobra answers those itself, and Find
// does not know its commands before Execute has added them.
func isBuiltIn(arg string) bool {
	switch name, _, _ := strings.Cut(arg, "="); name {
	case "help", "--help", "--version", "completion", cobra.ShellCompRequestCmd, cobra.ShellCompNoDescRequestCmd:
		return true
	}
	return strings.HasPrefix(arg, "-h") // short flags can be grouped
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
