package sensitive

import (
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/internal/lazyregexp"
)

// hasAssignment reports whether text assigns a value to a name that suggests a secret, as in a JAAS
// configuration, a connection string, a URL query, JSON, YAML or command-line options. In a configuration
// value, every name that is withheld as a key also counts.
func hasAssignment(text string, kind textKind) bool {
	text = optionsAsAssignments(maskTLSSettings(text))
	text = spacedKey.ReplaceAllString(text, "${1}key") // "Access Key" becomes one name
	for value := text; strings.ContainsAny(value, "=:"); {
		i := len(text) - len(value) + strings.IndexAny(value, "=:")
		name := strings.TrimRight(text[:i], " \t\"'\\")
		value = strings.TrimLeft(text[i:], " \t\r\n\"'\\=:>")
		if value == "" {
			continue
		}
		isBareColon := text[i] == ':' && !strings.ContainsAny(text[max(0, i-1):i+2], " \t\"'")
		isSecret := assignsSecret(name, value, kind, isBareColon) && !endsHostOrScheme(text, i, kind)
		if isSecret && (!emptyValue.MatchString(text[i:]) || quotedValue.MatchString(text[i:])) {
			return true
		}
	}
	return false
}

func assignsSecret(name, value string, kind textKind, isBareColon bool) bool {
	return endsWithSecretName(name) || listsSecrets(name, value) || kind == configValue && endsWithSensitiveKey(name, value, isBareColon)
}

// listsSecrets reports whether name ends in the plural of a secret name and value is not a quantity.
func listsSecrets(name, value string) bool {
	return hasAnySuffix(name, []string{"s", "S"}) && endsWithSecretName(name[:len(name)-1]) && !quantityValue.MatchString(value)
}

// endsWithSensitiveKey reports whether text ends in a name that [Check] withholds as the key of value.
// isBareColon says that only a colon separates the two.
func endsWithSensitiveKey(text, value string, isBareColon bool) bool {
	delimiters := `=,;&?"'`
	if isBareColon {
		delimiters += ":"
	}
	before := strings.TrimRightFunc(text, func(r rune) bool { return !isNotVisibleASCII(r) && !strings.ContainsRune(delimiters, r) })
	key := text[len(before):]
	if isBareColon && strings.Contains(key, "/") { // an image or a list of paths, such as acme/auth-service:latest
		return false
	}
	typ := String
	if quantityValue.MatchString(value) {
		typ = Int
	}
	return key != "" && checkKeyName(key, typ) != NotSensitive
}

var (
	// An empty value is a pair of quotes, or unquoted closers up to the end. The ";a=b" of password=;a=b can be a password.
	emptyValue  = lazyregexp.New(`^[\s=:>]+(?:(?:""|''|\\"\\")\s*[,;&)\]}]|[,;&)\]}\s"'\\]*$)`)
	quotedValue = lazyregexp.New(`^[\s=:>]+(?:"[^"]+"|'[^']+')`)
	// quantityValue matches a harmless value for a plural name, as in tokens=3.
	quantityValue = lazyregexp.New(`^(?:[0-9]{1,7}|true|false|\[\])(?:[\s,;&"'}]|$)`)
	// spacedKey matches the end of a name such as "Access Key" in a connection string.
	spacedKey = lazyregexp.New(`(\w)[ \t](?i:key)\b`)
)

const (
	hostAndPort = `(?:[\w.-]*|\[[0-9a-f:]+\])(?::[0-9]{1,5})?`
	// plainSetting matches a flag, a small quantity, or a common setting of a database driver that holds no secret.
	plainSetting = `(?i:\w[\w.-]*=(?:true|false|[0-9]{1,5}(?:ms|[smh])?)|(?:ssl[\w-]*|host|server|dbname|database|user(?:name| id)?|uid|` +
		`(?:current)?schema|search_path|application[_ ]?name|target_session_attrs|targetServerType|channel_binding|` +
		`charset|client_encoding|characterEncoding|(?:server)?timezone|loc)=[\w.,:/+%-]*)`
)

var (
	// plainConnectionString matches a URL without a login, or a list of settings, that has only plain settings.
	plainConnectionString = lazyregexp.New(`^(?:[\w:+]+://` + hostAndPort + `(?:,` + hostAndPort + `)*(?:/[\w./-]*)?[?;])?` +
		`(?:` + plainSetting + `(?:[?& ]|;(?: ?[A-Z][a-z]+ )* ?|$))+$`)
	// tlsSetting matches the TLS modes of PostgreSQL, MySQL and MariaDB, and the path of a certificate.
	tlsSetting = lazyregexp.New(`(?i)\bssl(?:[_-]?(?:mode|verify)=(?:true|false|disabled?|allow|prefer(?:red)?|required?|verify[_-]?(?:ca|full|identity))|` +
		`[_-]?(?:ca|cert|rootcert)=(?:system|[\w./-]+\.(?:pem|crt)))([&; ]|$)`)
)

// maskTLSSettings replaces settings such as sslmode=disable, whose names are withheld as keys, with a harmless one. It
// leaves them in any other text than a plain connection string, because they can be the only sign that the text has a
// login, as in "mysql -pSECRET --ssl-mode=required".
func maskTLSSettings(text string) string {
	if !strings.Contains(text, "=") || !plainConnectionString.MatchString(text) {
		return text
	}
	return tlsSetting.ReplaceAllString(text, "tls=set$1")
}

// endsWithSecretName reports whether text ends in a name that suggests a secret, such as X-Api-Key,
// client_secret or password2. The name may be quoted.
func endsWithSecretName(text string) bool {
	text = strings.TrimRight(text, " \t\"'\\")
	before := strings.TrimRight(text, base64URLAlphabet+".")
	words := strings.FieldsFunc(strings.ToLower(text[len(before):]), isNotLowercase)
	if len(words) == 0 {
		return false
	}
	name := strings.Join(words, "")
	last := words[len(words)-1]
	inQuery := strings.HasSuffix(before, "?") || strings.HasSuffix(before, "&")
	return hasAnySuffix(name, secretWords) || hasSecretSuffix(last, "credentials") ||
		inQuery && slices.Contains([]string{"key", "auth", "code"}, name)
}

var (
	leadingNumber = lazyregexp.New(`^:[0-9]+(?:[\s[:punct:]]|$)`)
	// leadingPort matches a number that ends as a port or a version does, unlike the 51 of Password:51?abc.
	leadingPort  = lazyregexp.New(`^:(?:` + strings.Join([]string{lastNumber, portInText, portInURL, weightInList, versionOrTag, buildOrRange}, "|") + `)`)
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
