package cli

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// libraryPrefix matches the prefix of a library error, including a wrapped or joined error.
var libraryPrefix = regexp.MustCompile(`(?m)(^|: )(?:kcfg: )+`)

func stripPrefixes(message string) string {
	return libraryPrefix.ReplaceAllString(message, "$1")
}

// warn prints a message to standard error, with exactly one prefix.
func (a *app) warn(format string, args ...any) {
	message := stripPrefixes(fmt.Sprintf(format, args...))
	fmt.Fprintln(a.errOut, output.Text("kcfg: "+message))
}

// printError prints the error that ended the command. It adds a next step to a timeout whose
// message does not already end with advice.
func (a *app) printError(err error) {
	if strings.HasSuffix(err.Error(), context.DeadlineExceeded.Error()) {
		a.warn("%v; check that the brokers are reachable, or raise --timeout", err)
		return
	}
	a.warn("%v", err)
}

// withHelpHint adds the next step to an error from parsing flags or arguments.
func withHelpHint(cmd *cobra.Command, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf(`%w; run "%s --help" for usage`, err, cmd.CommandPath())
}
