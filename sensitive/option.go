package sensitive

import (
	"cmp"
	"strings"

	"github.com/kcfg-go/kcfg/internal/lazyregexp"
)

var (
	// userOptionWithPassword matches curl -u alice:wonder, but not docker run -u 1000:1000.
	userOptionWithPassword = lazyregexp.New(
		`(?:^|[\s"',;[])(?:-u|--(?:proxy-)?user)[\s"',=]+[^\s:]*[^\s:0-9][^\s:]*:/?[^\s/]`)
	// userAndPasswordOptions matches mongosh -u alice -p wonder, but not docker run -u app -p 8080:80.
	userAndPasswordOptions = lazyregexp.New(`(?:^|[\s,;])-[uU][\s=]+\S+\s(?:.*\s)?-[pP][\s=]+[0-9.:]*[^\s0-9.:/-]`)
	// listedUserAndPasswordOptions matches the same as a list, in which a comma, quote or bracket can follow a port:
	// ["-u","alice","-p","wonder"].
	listedUserAndPasswordOptions = lazyregexp.New(
		`(?s)(?:^|[\s"',;[])-[uU][\s"',=].+[\s"',]-[pP][\s"',=]+(?:[0-9.:\]}][0-9.:\]}=-]*)?[^\s"',=0-9.:\]}/-]`)
	// commandOption matches a command-line option and the first character of its value, as in
	// "--password x". A value that starts with a hyphen is the next option, unless it is quoted.
	commandOption = lazyregexp.New(`((?:^|[\s"',;[])--?[A-Za-z][\w.-]*)(?:[\s"',]+([^\s"',-])|\s+(["'][,"']*-))`)
)

// hasLoginOptions reports whether text contains a password after the command-line option for a user.
func hasLoginOptions(text string) bool {
	return matchesAny(text, userOptionWithPassword, userAndPasswordOptions, listedUserAndPasswordOptions)
}

// optionsAsAssignments rewrites "--password x" as "--password=x", so that hasAssignment finds it.
func optionsAsAssignments(text string) string { return commandOption.ReplaceAllString(text, "$1=$2$3") }

// hasSecretOption checks a simple name that may list arguments, such as --password,x, without the slow patterns.
func hasSecretOption(list string, kind textKind) bool {
	previous, hasUser := "", false
	for arg := range strings.SplitSeq(list, ",") {
		if strings.HasPrefix(previous, "-") && arg != "" && arg[0] != '-' && !isNumeric(previous) {
			if assignsSecret(previous, arg, kind, false) || hasUser && isOneOf(previous, "-p") && !isNumeric(arg) {
				return true
			}
			hasUser = hasUser || isOneOf(previous, "-u")
		}
		previous = cmp.Or(arg, previous)
	}
	return false
}

func isNumeric(text string) bool { return strings.Trim(text, "0123456789.-") == "" }
