// Package shell quotes the names in the commands that kcfg suggests.
package shell

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Quote returns s as one word for bash or zsh. The result has only printable characters, so it stays the same when it
// is escaped for display.
func Quote(s string) string {
	isUnprintable := func(r rune) bool { return r == utf8.RuneError || !strconv.IsPrint(r) }
	switch {
	case strings.Contains(s, "\x00"):
		// The word would end at the NUL, and so name something else. The shell refuses to run this instead.
		return `"${NUL_IN_NAME?no argument can contain this name}"`
	case !strings.ContainsFunc(s, isUnprintable):
		return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
	}
	var b strings.Builder
	for _, c := range []byte(s) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' {
			fmt.Fprintf(&b, `\%03o`, c) // unlike \u, this does not depend on the locale
		} else {
			b.WriteByte(c)
		}
	}
	return "$'" + b.String() + "'"
}
