package errors

import (
	"encoding/json"
	"strconv"
	"strings"
)

const (
	maxMessageBytes = 256 // the most bytes of a message that an error quotes
	redacted        = "[redacted]"

	// minSubstringLen is the shortest value that is redacted even inside a word. Shorter values, such as "1"
	// or "all", are redacted only as whole words, because they occur in many unrelated words.
	minSubstringLen = 4
)

// redact truncates message to maxMessageBytes and replaces each occurrence of values with a placeholder. It
// marks all occurrences before it replaces any, because they may overlap.
func redact(message string, values []string) string {
	text := message
	suffix := ""
	minTruncatedLen := minSubstringLen // the shortest start of a value that is redacted at the end of text
	if len(message) > maxMessageBytes {
		text = message[:maxMessageBytes]
		suffix = "..."
		minTruncatedLen = 1
	}
	hidden := make([]bool, len(text))
	for _, value := range values {
		for _, v := range spellings(value) {
			for i := range len(text) {
				rest := text[i:]
				found := strings.HasPrefix(rest, v) && (len(v) >= minSubstringLen || isWholeWord(text, i, i+len(v)))
				// The broker or the truncation above may have cut the message in the middle of a value.
				truncated := len(rest) < len(v) && len(rest) >= minTruncatedLen && strings.HasPrefix(v, rest)
				if found || truncated {
					for j := range min(len(v), len(rest)) {
						hidden[i+j] = true
					}
				}
			}
		}
	}
	var b strings.Builder
	for i := range len(text) {
		if !hidden[i] {
			b.WriteByte(text[i])
		} else if i == 0 || !hidden[i-1] {
			b.WriteString(redacted)
		}
	}
	return b.String() + suffix
}

// spellings returns the forms in which a broker may quote a value: trimmed of surrounding spaces, and either
// verbatim or with Go or JSON escapes.
func spellings(value string) []string {
	value = strings.TrimSpace(value)
	if value == "" {
		return nil
	}
	out := []string{value}
	inJSON, _ := json.Marshal(value) // marshaling a string cannot fail
	for _, quoted := range []string{strconv.Quote(value), strconv.QuoteToASCII(value), string(inJSON)} {
		if escaped := quoted[1 : len(quoted)-1]; escaped != value {
			out = append(out, escaped)
		}
	}
	return out
}

// isWholeWord reports whether text[from:to] has no letter or digit directly before or after it.
func isWholeWord(text string, from, to int) bool {
	return (from == 0 || !isAlphanumeric(text[from-1])) && (to == len(text) || !isAlphanumeric(text[to]))
}

// isAlphanumeric reports whether c is an ASCII letter or digit. c|0x20 converts a letter to lower case.
func isAlphanumeric(c byte) bool { return c >= '0' && c <= '9' || c|0x20 >= 'a' && c|0x20 <= 'z' }
