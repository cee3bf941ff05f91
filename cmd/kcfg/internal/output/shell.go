package output

import (
	"regexp"
	"strings"

	"github.com/kcfg-go/kcfg/internal/shell"
)

var plainWord = regexp.MustCompile(`^[\w./:@%+,-][\w./:@%+,=-]*$`) // zsh expands a leading =

// Shell quotes s as one shell word if necessary. Suggested commands need this, because they contain names
// that are self-reported by clients and unverified.
func Shell(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return shell.Quote(s)
}

// Flag returns a flag of a suggested kcfg command, written so that kcfg reads exactly this value.
func Flag(name, value string) string {
	if strings.HasPrefix(value, "-") { // would be taken for the next flag
		return "--" + name + "=" + Shell(value)
	}
	return "--" + name + " " + Shell(value)
}

// Command returns a suggested kcfg command for the topics with the given prefix. args must already be quoted.
func Command(prefix, subcommand string, args ...string) string {
	if prefix != "" {
		subcommand += " " + Flag("topics-prefix", prefix)
	}
	return strings.Join(append([]string{"kcfg", subcommand}, args...), " ")
}

// ChangeFlag returns the flag of "kcfg alter" that sets a key, or deletes the key if value is nil.
func ChangeFlag(key string, value *string) string {
	if value == nil {
		return "--delete " + Shell(key)
	}
	return "--set " + Shell(key+"="+*value)
}
