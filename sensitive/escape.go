package sensitive

import (
	"regexp"
	"strconv"
)

// escapeSequence matches a percent escape in a URL, or a JSON escape of a character up to U+00FF.
var escapeSequence = regexp.MustCompile(`%[0-9A-Fa-f]{2}|\\u00[0-9A-Fa-f]{2}`)

// maxDecodings limits how many layers of escapes are decoded. A URL nested in another URL has two layers.
const maxDecodings = 3

// decodeEscapes decodes one layer of escapeSequence.
func decodeEscapes(text string) string {
	return escapeSequence.ReplaceAllStringFunc(text, func(escape string) string {
		b, _ := strconv.ParseUint(escape[len(escape)-2:], 16, 8)
		return string([]byte{byte(b)})
	})
}
