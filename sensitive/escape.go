package sensitive

import (
	"regexp"
	"strconv"
	"strings"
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

// decodings returns text, and the result of decoding each layer of its escapes.
func decodings(text string) []string {
	layers := []string{text}
	for len(layers) <= maxDecodings && strings.ContainsAny(text, `%\`) {
		decoded := decodeEscapes(text)
		if decoded == text {
			break
		}
		text = decoded
		layers = append(layers, text)
	}
	return layers
}

// escapedSpace matches an escaped line break or tab. Each further layer of quoting adds backslashes.
var escapedSpace = regexp.MustCompile(`\\+[nrt]`)

// decodeSpaces decodes every escapedSpace.
func decodeSpaces(text string) string {
	if !strings.Contains(text, `\`) {
		return text
	}
	return escapedSpace.ReplaceAllStringFunc(text, func(escape string) string {
		switch escape[len(escape)-1] {
		case 'n':
			return "\n"
		case 'r':
			return "\r"
		}
		return "\t"
	})
}
