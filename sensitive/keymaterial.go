package sensitive

import "regexp"

var (
	// pemHeader matches the first line of a PEM block.
	pemHeader = regexp.MustCompile(`----[- \t]*(?i:begin)`)
	// azureClientSecret matches a client secret, whose marker is not at its start.
	azureClientSecret = regexp.MustCompile(`[0-9]Q~[\w.~-]{30}`)
	// base64Key matches a base64-encoded key of 32 or 64 bytes, as Azure uses.
	base64Key = regexp.MustCompile(`(?:^|[^\w+/-])(?:[\w+/-]{43}|[\w+/-]{86}=)=(?:[^\w=]|$)`)
)

// hasKeyMaterial reports whether text contains a key or certificate that no prefix in tokenFormats identifies.
func hasKeyMaterial(text string) bool {
	return matchesAny(text, pemHeader, azureClientSecret, base64Key)
}
