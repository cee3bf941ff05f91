package errors

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/kcfg-go/kcfg/internal/errtext"
)

// These are the error codes that the proposals add. If a cluster uses different numbers, map them
// to these before calling [FromCode].
const (
	CodeConfigTooLarge             int16 = 900 // KIP-1324
	CodeResourceIdentifierTooLarge int16 = 901 // KIP-1233

	CodeUnknown int16 = -1 // UNKNOWN_SERVER_ERROR
)

// FromCode converts a broker's error code and message to a typed error, or to nil for code 0. Pass
// the request's configuration values as values to redact them from the message.
func FromCode(code int16, message string, values ...string) error {
	if message != "" {
		message = ": the broker says " + strconv.QuoteToASCII(redact(message, values))
	}
	return newError(code, message, true)
}

// Refused is like [FromCode] for a request that kcfg refused to send.
func Refused(code int16, message string, values ...string) error {
	if message != "" {
		quoted := strconv.QuoteToASCII(redact(strings.TrimPrefix(message, errtext.Prefix), values))
		message = ": " + strings.ReplaceAll(quoted[1:len(quoted)-1], `\"`, `"`)
	}
	return newError(code, ": not sent"+message, message == "")
}

// newError returns the typed error for a code. If withDescription is set, the message includes Kafka's
// general description of the code.
func newError(code int16, detail string, withDescription bool) error {
	if code == 0 {
		return nil
	}
	var base baseError
	switch known := kerr.TypedErrorForCode(code); {
	case known.Code == code && !withDescription:
		base = baseError{known.Message, known}
	case known.Code == code:
		base = baseError{strings.TrimSuffix(known.Error(), "."), known}
	case code == CodeConfigTooLarge:
		base.text = "CONFIG_TOO_LARGE: the report exceeds the broker's client.configs.max.bytes or the readers' limit; push fewer keys"
	case code == CodeResourceIdentifierTooLarge:
		base.text = "RESOURCE_IDENTIFIER_TOO_LARGE: a name is too long"
	default: // kerr would report an unknown code as UNKNOWN_SERVER_ERROR
		base.text = fmt.Sprintf("unknown error code %d", code)
	}
	base.text += detail
	switch code {
	case CodeConfigTooLarge:
		return &ConfigTooLargeError{base}
	case CodeResourceIdentifierTooLarge, kerr.OffsetMetadataTooLarge.Code:
		return &IdentifierTooLargeError{baseError: base}
	case kerr.InvalidConfig.Code:
		return &InvalidConfigError{base}
	case kerr.PolicyViolation.Code:
		return &PolicyViolationError{base}
	case kerr.ClusterAuthorizationFailed.Code,
		kerr.TopicAuthorizationFailed.Code,
		kerr.GroupAuthorizationFailed.Code,
		kerr.TransactionalIDAuthorizationFailed.Code,
		kerr.DelegationTokenAuthorizationFailed.Code,
		kerr.SecurityDisabled.Code,
		kerr.SaslAuthenticationFailed.Code,
		kerr.IllegalSaslState.Code,
		kerr.UnsupportedSaslMechanism.Code:
		return &AuthorizationError{baseError: base}
	case kerr.UnsupportedVersion.Code:
		return errtext.Matching(base.Error(), ErrUnsupported, base.code)
	}
	return &CodeError{base, code}
}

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
