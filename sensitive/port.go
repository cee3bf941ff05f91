package sensitive

import (
	"regexp"
	"strings"
)

var (
	leadingNumber = regexp.MustCompile(`^:[0-9]+(?:[\s[:punct:]]|$)`)
	// leadingPort matches a number that ends as a port or a version does, unlike the 51 of Password:51?abc.
	leadingPort  = regexp.MustCompile(`^:(?:` + strings.Join([]string{lastNumber, portInText, portInURL, weightInList, versionOrTag, buildOrRange}, "|") + `)`)
	lastNumber   = `[0-9]{1,5}["'\\)\]}>.,;]*(?:\s|$|",")`                                      // [auth:3] and ["auth:3","orders:5"]
	portInText   = `[0-9]{2,5}[,;:"'\\)\]}]`                                                    // tcp(token:3306)/orders
	portInURL    = `[0-9]{2,5}(?:/|[?&][\w.-]+=)`                                               // token:9092/a and token:9092?a=b
	weightInList = `[0-9]{1,5}(?:,[\w./-]+:|[;|][\w./-]+:[0-9])`                                // auth:3,orders:5
	versionOrTag = `[0-9]{1,5}(?:\.[0-9]|-[a-z]{3}|@sha256:)`                                   // acme/token:1.4 and auth-service:17-alpine
	buildOrRange = `[0-9]{1,5}-(?:SNAPSHOT|rc[0-9]+|[0-9a-f]{7,}|[0-9-]{4,5})(?:[\s,;"'\]}]|$)` // auth:42-a1b2c3d, auth:2024-01-15 and auth:8080-8090
)

// endsHostOrScheme reports whether text[i] is the colon after a host name or URL scheme, as in token:9092
// or secret://vault/x. Such a colon is not an assignment, even if the name suggests a secret. In a name,
// any number may follow the colon, unless the whole word before it means password.
func endsHostOrScheme(text string, i int, kind textKind) bool {
	port := leadingNumber
	word := text[len(strings.TrimRight(text[:i], base64URLAlphabet+".")):i]
	if kind == configValue || isOneOf(word, "password", "passwd", "pass", "pwd") {
		port = leadingPort
	}
	quoted := i > 0 && !isAlnum(text[i-1])
	return !quoted && (strings.HasPrefix(text[i:], "://") || port.MatchString(text[i:]))
}
