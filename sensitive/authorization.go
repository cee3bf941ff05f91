package sensitive

import "regexp"

var (
	// leadingBearer matches a Bearer value, alone or as an element of a list.
	leadingBearer = regexp.MustCompile(`(?i)(?:^|[,;\r\n])\PL*bearer[\s\pZ\pC]+[^,;]*[\pL\pN]`)
	// leadingScheme matches the other schemes there, unless an ordinary word follows, as in "Digest Mailer".
	leadingScheme = regexp.MustCompile(`(?:^|[,;\r\n])\PL*(?i:basic|digest|negotiate)[\s\pZ\pC][^,;\pL\pN]*` +
		`[\pL\pN](?:[a-z]{0,2}(?:[\s,;]|$)|[a-z]{15}|[a-z]*[^\s,;a-z])`)
)

// hasAuthorization reports whether text contains the value of an Authorization header.
func hasAuthorization(text string) bool { return matchesAny(text, leadingBearer, leadingScheme) }

var (
	// labeledSecret matches "Token x", "ApiKey x" and similar, unless x is an ordinary word, as in "Token bucket".
	labeledSecret = regexp.MustCompile(`(?:^|[,;\r\n])\PL*(?i:token|(?:api|shared)[-_ ]?key|password|secret)[\s\pZ\pC]+` +
		`[^\s,;\pL\pN-]*[\pL\pN](?:[^\s,;]{0,2}|[^\s,;]{15,}|[^\s,;]*[^\s,;a-z][^\s,;]*)\s*(?:[,;\r\n]|$)`)
	// labeledSecretWithHyphen matches the same if x starts with a hyphen, as base64 can. Its capitals distinguish x
	// from an option.
	labeledSecretWithHyphen = regexp.MustCompile(
		`(?:^|[,;\r\n])\PL*(?i:token|(?:api|shared)[-_ ]?key|password|secret)\s+[^\s\pL\pN]*-[^\s,;=]+[A-Z]`)
)

// hasLabeledSecret reports whether text, or an element of a list, is a word such as Token and then a secret.
func hasLabeledSecret(text string) bool {
	return matchesAny(text, labeledSecret, labeledSecretWithHyphen)
}
