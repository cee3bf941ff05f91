package sensitive

import (
	"strings"

	"github.com/kcfg-go/kcfg/internal/lazyregexp"
)

var (
	// leadingBearer matches a Bearer value, alone or as an element of a list.
	leadingBearer = lazyregexp.New(`(?i)(?:^|[,;\r\n])\PL*bearer[\s\pZ\pC]+[^,;]*[\pL\pN]`)
	// leadingScheme matches the other schemes there, unless an ordinary word follows, as in "Digest Mailer".
	leadingScheme = lazyregexp.New(`(?:^|[,;\r\n])\PL*(?i:basic|digest|negotiate)[\s\pZ\pC][^,;\pL\pN]*` +
		`[\pL\pN](?:[a-z]{0,2}(?:[\s,;]|$)|[a-z]{15}|[a-z]*[^\s,;a-z])`)
	// bearerToken matches a Bearer value anywhere, if it is as long as a token. It leaves out words such as torchbearer.
	bearerToken = lazyregexp.New(`(?:Bearer|(?:^|[^A-Za-z])(?i:bearer))\s+[\w.~+/-]{16}`)

	headerName   = lazyregexp.New(`(?i)authorization`)
	headerScheme = lazyregexp.New(`(?i)\b(?:bearer|basic|token|api[-_]?key)\s+`)
	// ordinaryWord matches a word of 4 to 15 letters that ends where a field or a sentence can.
	ordinaryWord = lazyregexp.New(`^\pL[a-z]{3,14}\.?(?:[\s,;"'\\)\]}]|$)`)
)

// hasAuthorization reports whether text contains the value of an Authorization header.
func hasAuthorization(text string) bool {
	lower := strings.ToLower(text) // looking for a word costs far less than a pattern does
	return leadingScheme.MatchString(text) ||
		strings.Contains(lower, "bearer") && matchesAny(text, leadingBearer, bearerToken) ||
		strings.Contains(lower, "authorization") && hasSchemeAfterHeaderName(text)
}

// hasSchemeAfterHeaderName reports whether a scheme and a credential follow the name Authorization at any distance,
// as in {"name":"Authorization","value":"Basic x"}. It allows "Authorization Token Introspection".
func hasSchemeAfterHeaderName(text string) bool {
	name := headerName.FindStringIndex(text)
	if name == nil {
		return false
	}
	text = strings.TrimRight(text[name[1]:], " \t\r\n\"'\\)]}") // a scheme at the end has no credential
	for _, scheme := range headerScheme.FindAllStringIndex(text, -1) {
		if !ordinaryWord.MatchString(text[scheme[1]:]) {
			return true
		}
	}
	return false
}

var (
	// labeledSecret matches "Token x", "ApiKey x" and similar, unless x is an ordinary word, as in "Token bucket".
	labeledSecret = lazyregexp.New(`(?:^|[,;\r\n])\PL*(?i:token|(?:api|shared)[-_ ]?key|password|secret)[\s\pZ\pC]+` +
		`[^\s,;\pL\pN-]*[\pL\pN](?:[^\s,;]{0,2}|[^\s,;]{15,}|[^\s,;]*[^\s,;a-z][^\s,;]*)\s*(?:[,;\r\n]|$)`)
	// labeledSecretWithHyphen matches the same if x starts with a hyphen, as base64 can. Its capitals distinguish x
	// from an option.
	labeledSecretWithHyphen = lazyregexp.New(
		`(?:^|[,;\r\n])\PL*(?i:token|(?:api|shared)[-_ ]?key|password|secret)\s+[^\s\pL\pN]*-[^\s,;=]+[A-Z]`)
)

// hasLabeledSecret reports whether text, or an element of a list, is a word such as Token and then a secret.
func hasLabeledSecret(text string) bool {
	return matchesAny(text, labeledSecret, labeledSecretWithHyphen)
}
