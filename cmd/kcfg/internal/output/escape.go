package output

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Default is how a table shows the default entity. A name that reads so is quoted.
const Default = "<default>"

// Quote returns a name or a value as a table shows it: in Go's quotes if it is empty, has
// characters that are not printable, or could be taken for something else.
func Quote(s string) string {
	if s == "" || s == "-" || s == Default || strings.HasPrefix(s, `"`) || strings.TrimSpace(s) != s ||
		strings.Contains(s, "  ") || strings.ContainsFunc(s, hidden) {
		return strconv.Quote(s)
	}
	return s
}

// Text returns text of several lines with everything escaped that is not printable.
func Text(s string) string { return escape(s, "\n", goEscape) }

func hidden(r rune) bool { return r == utf8.RuneError || !strconv.IsPrint(r) }

// escape replaces what is not printable, but the runes in keep.
func escape(s, keep string, with func(rune) string) string {
	var b strings.Builder
	for _, r := range s {
		if hidden(r) && !strings.ContainsRune(keep, r) {
			b.WriteString(with(r))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

func goEscape(r rune) string {
	q := strconv.QuoteRune(r)
	return q[1 : len(q)-1]
}

func jsonEscape(r rune) string {
	if r <= 0xffff {
		return fmt.Sprintf(`\u%04x`, r)
	}
	hi, lo := utf16.EncodeRune(r)
	return fmt.Sprintf(`\u%04x\u%04x`, hi, lo)
}

func yamlEscape(r rune) string { return fmt.Sprintf(`\U%08x`, r) }

// cut returns the beginning of a text, with dots where something is missing.
func cut(s string, most int) string {
	if len(s) <= most {
		return s
	}
	for !utf8.RuneStart(s[most]) {
		most--
	}
	return s[:most] + "..."
}

var plainWord = regexp.MustCompile(`^[a-zA-Z0-9._/:@%+,=-]+$`)

// Shell returns a name as a word for a shell. Names are claims of clients.
func Shell(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
