package errtext

import (
	"strconv"
	"strings"
	"unicode"
)

// Key formats a configuration key for a message. It is like QuoteKey, but adds quotes only to a key that is long or
// could forge a log line.
func Key(key string, withheld bool) string {
	isInvisible := func(r rune) bool { return r <= ' ' || r > '~' }
	if key == "" || len(key) > maxKeyBytes || strings.ContainsFunc(key, isInvisible) {
		return QuoteKey(key, withheld)
	}
	start, ellipsis := cutKey(key, withheld)
	return start + ellipsis
}

// QuoteKey quotes a configuration key, and truncates a long one. A key that the sensitive filter withholds may be a whole
// line such as "sasl.password: x", so it is cut at its first colon, equals sign or white space. "..." marks a cut.
func QuoteKey(key string, withheld bool) string {
	start, ellipsis := cutKey(key, withheld)
	return strconv.QuoteToASCII(start) + ellipsis
}

const maxKeyBytes = 256

func cutKey(key string, withheld bool) (start, ellipsis string) {
	start = key[:min(len(key), maxKeyBytes)]
	if withheld {
		start = KeyStart(start)
	}
	if len(start) < len(key) {
		ellipsis = "..."
	}
	return start, ellipsis
}

// KeyStart returns a key up to its first colon, equals sign or white space.
func KeyStart(key string) string {
	if i := strings.IndexFunc(key, isSeparator); i >= 0 {
		return key[:i]
	}
	return key
}

func isSeparator(r rune) bool { return r == ':' || r == '=' || unicode.IsSpace(r) }
