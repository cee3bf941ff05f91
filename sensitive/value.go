package sensitive

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/kcfg-go/kcfg/internal/lazyregexp"
)

// textKind selects the rules for a string. Each kind is withheld in fewer cases than the one before it.
type textKind int

const (
	configValue textKind = iota
	identity
	clientID
)

// CheckValue examines a configuration value regardless of its key, and returns the reason to withhold
// the value, or NotSensitive. Use [Check] for the key, and [CheckIdentity] or [CheckName] for a name.
// False positives are possible, such as "Bearer bonds" and "sort.key=id". CheckValue allows
// key-service:pod-7, which [Filter] sends only under a key that holds a name, such as db.host.
func CheckValue(value string) Reason { return checkText(value, kindByShape(value)) }

// kindByShape returns the rules for a value that may be a name.
func kindByShape(value string) textKind {
	if strings.ContainsAny(value, "= \t\"'") {
		return configValue
	}
	return identity
}

// CheckIdentity examines a group, user, host or application name. It is like [CheckValue], but also
// allows names such as sort.key=id. For a client ID or group instance ID, use [CheckName].
func CheckIdentity(name string) Reason { return checkText(name, identity) }

// CheckName examines a client ID or group instance ID. It is like [CheckIdentity], but also allows names
// with a number before the @, such as orders:1@pod-7 and orders:eu-west-1@pod-7.
func CheckName(name string) Reason { return checkText(name, clientID) }

func checkText(text string, kind textKind) Reason {
	switch {
	case len(text) > maxStringBytes:
		return ReasonTooLong
	case hasCredential(text, kind):
		return ReasonValue
	case !utf8.ValidString(text):
		return ReasonEncoding
	}
	return NotSensitive
}

// hasCredential reports whether text looks like a credential, either as written or after its escapes are
// decoded.
func hasCredential(text string, kind textKind) bool {
	for range maxDecodings + 1 {
		if isSimpleName(text) { // the common case, which needs neither patterns nor decoding
			return hasToken(text) || hasSecretOption(text, kind)
		}
		if hasListedForm(text, kind) {
			return true
		}
		// The \t of CORP\token or of a password is not a tab, so the next layer is decoded from text, not from spaced.
		if spaced := decodeSpaces(text); spaced != text && hasListedForm(spaced, kind) {
			return true
		}
		decoded := decodeEscapes(text)
		if decoded == text {
			return false
		}
		text = decoded
	}
	return true // a value with this many layers of encoding probably hides something
}

// hasListedForm reports whether text, as written, contains one of the forms that the package doc lists.
// Sensitive.java in the Java reporter has the same list.
func hasListedForm(text string, kind textKind) bool {
	return hasLogin(text, kind) || // login.go
		hasToken(text) || // token.go
		hasKeyMaterial(text) || // token.go
		hasAuthorization(text) || // authorization.go
		hasLabeledSecret(text) || // authorization.go
		hasLoginOptions(text) || // option.go
		hasAssignment(text, kind) // assignment.go
}

// isSimpleName reports whether text contains only ASCII letters, digits and the separators ".,-_".
func isSimpleName(text string) bool {
	for i := range len(text) {
		if !isAlnum(text[i]) && strings.IndexByte(".,-_", text[i]) < 0 {
			return false
		}
	}
	return true
}

func matchesAny(text string, patterns ...*lazyregexp.Regexp) bool {
	return slices.ContainsFunc(patterns, func(pattern *lazyregexp.Regexp) bool { return pattern.MatchString(text) })
}

// escapeSequence matches a percent escape in a URL, or a JSON escape of a character up to U+00FF.
var escapeSequence = lazyregexp.New(`%[0-9A-Fa-f]{2}|\\u00[0-9A-Fa-f]{2}`)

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
var escapedSpace = lazyregexp.New(`\\+[nrt]`)

// decodeSpaces decodes every escapedSpace.
func decodeSpaces(text string) string {
	if !strings.Contains(text, `\`) {
		return text
	}
	spaces := map[byte]string{'n': "\n", 'r': "\r", 't': "\t"}
	return escapedSpace.ReplaceAllStringFunc(text, func(escape string) string { return spaces[escape[len(escape)-1]] })
}
