package cli

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/connect"
	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/millis"
)

// checkArgs returns an error if a command would ignore one of its arguments, or take it for an omitted one. It parses
// args again, because pflag keeps only the last value of a flag.
//
// An empty string usually comes from an unset variable in a script. Flags that accept an empty string are defined
// with FlagSet.Func.
func checkArgs(fs *pflag.FlagSet, args []string) error {
	earlier := make(map[*pflag.Flag]string)
	err := fs.ParseAll(args, func(f *pflag.Flag, value string) error {
		previous, isRepeated := earlier[f]
		earlier[f] = value
		list, isList := f.Value.(pflag.SliceValue)
		isSwitch := f.NoOptDefVal != ""
		switch {
		case isRepeated && !isList && !isRepeatable(f) && (!isSwitch || value != previous):
			return fmt.Errorf("--%s is given twice, but takes one value; remove one of them", f.Name)
		case value == "" && (isList || f.Value.Type() == "string"), isList && slices.Contains(list.GetSlice(), ""):
			return fmt.Errorf("--%s is empty; give a value or omit the flag", f.Name)
		case f.Value.Type() == "duration":
			if d, _ := millis.ParseDuration(value); d <= 0 { // durationValue has checked the syntax
				return fmt.Errorf("--%s must be greater than zero", f.Name)
			}
		}
		return nil
	})
	if err == nil && slices.Contains(fs.Args(), "") {
		return errors.New("an argument is empty; check for an empty variable")
	}
	return err
}

// isRepeatable reports whether a flag's help says that it is repeatable, or it is a connection flag. The last value
// of those wins, so that a command can replace the flags of an alias.
func isRepeatable(f *pflag.Flag) bool {
	return strings.HasSuffix(f.Usage, "(repeatable)") || isConnectionFlag(f.Name)
}

func isConnectionFlag(name string) bool {
	connection := pflag.NewFlagSet("", pflag.ContinueOnError)
	connect.AddFlags(connection)
	return connection.Lookup(name) != nil
}

// withoutConnectionFlags returns the other arguments. A printed command gets its connection flags from
// output.Connection, which has no secrets.
func withoutConnectionFlags(fs *pflag.FlagSet, args []string) (others []string) {
	for len(args) > 0 && args[0] != "--" {
		length := 1
		if flagAwaitingValue(fs, args[0]) != nil {
			length = min(2, len(args))
		}
		flag, _, _ := strings.Cut(args[0], "=")
		if name, isLong := strings.CutPrefix(flag, "--"); !isLong || !isConnectionFlag(name) {
			others = append(others, args[:length]...)
		}
		args = args[length:]
	}
	return append(others, args...)
}

// acceptDays makes a flag for a duration accept 1d.
func acceptDays(f *pflag.Flag) {
	if f.Value.Type() != "duration" {
		return
	}
	f.Value = durationValue{f.Value}
	if f.DefValue == "0s" {
		f.DefValue = "0" // the zero that pflag omits from the help for any type
	}
}

type durationValue struct{ pflag.Value }

func (v durationValue) Set(text string) error {
	d, err := millis.ParseDuration(text)
	if err != nil {
		return err
	}
	return v.Value.Set(d.String())
}

// makeDecimal keeps an integer flag from reading 075 as an octal number.
func makeDecimal(f *pflag.Flag) {
	if strings.HasPrefix(f.Value.Type(), "int") {
		f.Value = decimalValue{f.Value}
	}
}

type decimalValue struct{ pflag.Value }

func (v decimalValue) Set(text string) error {
	n, err := strconv.Atoi(text)
	if err != nil {
		return errors.New("expected a whole decimal number")
	}
	return v.Value.Set(strconv.Itoa(n))
}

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
