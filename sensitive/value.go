package sensitive

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// escapeSequence matches a percent escape in a URL, or a JSON escape of a character up to U+00FF.
var escapeSequence = regexp.MustCompile(`%[0-9A-Fa-f]{2}|\\u00[0-9A-Fa-f]{2}`)

// maxDecodings limits how many layers of escapes are decoded. A URL nested in another URL has two layers.
const maxDecodings = 3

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

// userPatterns match credentials before an @. Sensitive.java in the Java reporter has this file's patterns.
var userPatterns = []*regexp.Regexp{
	// A URL with a user name. The slashes may be escaped, as in JSON.
	regexp.MustCompile(`:\\?/\\?/[^/?#\r\n]*@`),
	regexp.MustCompile(`(?:^|[^\w/])/\\?/[^\s/?#]+@`), // the same without a scheme: //depot:x@db
	// A URL whose password contains one of /?#, but not http://host:80/a@b, which has no password.
	regexp.MustCompile(`:\\?/\\?/[^\s/?#@:[]*:[0-9]*[^\s0-9/?#@,][^\s@]*@`),
	// A URL whose password starts with punctuation.
	regexp.MustCompile(`://(?:[\w.-]{2,})?:[/?#,][^\s@]*@`),
	// A database URL whose password starts like a port.
	regexp.MustCompile(`(?i)(?:sql|postgres|mariadb|sqlserver|oracle|clickhouse|rediss?|amqps?|mongodb)(?:\+\w+)?://[\w.-]*:[^\s=@]+@`),
	// A DSN with any password, recognized by its address: @tcp(db) or @db:5432/orders.
	regexp.MustCompile(`:.+@(?:tcp[46]?|unix|cloudsql[\w-]*)\(`),
	regexp.MustCompile(`\w[:/][^@\r\n]*[^\s@:/]@[\w.-]+:[0-9]+/\w`),
	// A DSN without an address, such as depot:maple river@/orders, but not curl host:80 -d @/tmp/x.
	regexp.MustCompile(`(?:^|[\s,;"'=(\[])[\w.-]+:[^\s/](?:\S*|.*[^\s"'=])@/(?:[^/]|$)`),
	regexp.MustCompile(`(?i)jdbc:oracle:\w+:[^/@]+/[^@]+@`), // jdbc:oracle:thin:scott/tiger@db
}

// credentialPatterns match other credentials that consist of more than a single word.
var credentialPatterns = []*regexp.Regexp{
	regexp.MustCompile(`----[- \t]*(?i:begin)`), // a PEM header
	regexp.MustCompile(`[0-9]Q~[\w.~-]{30}`),    // an Azure client secret
	// A base64-encoded key of 32 or 64 bytes, as Azure uses.
	regexp.MustCompile(`(?:^|[^\w+/-])(?:[\w+/-]{43}|[\w+/-]{86}=)=(?:[^\w=]|$)`),
	// A Bearer value of an Authorization header, alone or as an element of a list.
	regexp.MustCompile(`(?i)(?:^|[,;\r\n])\PL*bearer[\s\pZ\pC]+[^,;]*[\pL\pN]`),
	// Other Authorization schemes, unless an ordinary word follows, as in "Digest Mailer".
	regexp.MustCompile(`(?:^|[,;\r\n])\PL*(?i:basic|digest|negotiate)[\s\pZ\pC][^,;\pL\pN]*` +
		`[\pL\pN](?:[a-z]{0,2}(?:[\s,;]|$)|[a-z]{15}|[a-z]*[^\s,;a-z])`),
	// "Token x", "ApiKey x" and similar, unless x is an ordinary word, as in "Token bucket".
	regexp.MustCompile(`(?:^|[,;\r\n])\PL*(?i:token|(?:api|shared)[-_ ]?key|password|secret)[\s\pZ\pC]+` +
		`[^\s,;\pL\pN-]*[\pL\pN](?:[^\s,;]{0,2}|[^\s,;]{15,}|[^\s,;]*[^\s,;a-z][^\s,;]*)\s*(?:[,;\r\n]|$)`),
	// The same if x starts with a hyphen, as base64 can. Its capitals distinguish x from an option.
	regexp.MustCompile(`(?:^|[,;\r\n])\PL*(?i:token|(?:api|shared)[-_ ]?key|password|secret)\s+[^\s\pL\pN]*-[^\s,;=]+[A-Z]`),
	// curl -u alice:wonder, but not docker run -u 1000:1000.
	regexp.MustCompile(`(?:^|[\s"',;[])(?:-u|--(?:proxy-)?user)[\s"',=]+[^\s:]*[^\s:0-9][^\s:]*:/?[^\s/]`),
	// mongosh -u alice -p wonder, but not docker run -u app -p 8080:80.
	regexp.MustCompile(`(?:^|[\s,;])-[uU][\s=]+\S+\s(?:.*\s)?-[pP][\s=]+[0-9.:]*[^\s0-9.:/-]`),
	// The same as a list, in which a comma, quote or bracket can follow a port: ["-u","alice","-p","wonder"].
	regexp.MustCompile(`(?s)(?:^|[\s"',;[])-[uU][\s"',=].+[\s"',]-[pP][\s"',=]+(?:[0-9.:\]}][0-9.:\]}=-]*)?[^\s"',=0-9.:\]}/-]`),
}

// hasCredential reports whether text looks like a credential, either as written or after its escapes are
// decoded.
func hasCredential(text string, kind textKind) bool {
	for range maxDecodings + 1 {
		if hasToken(text) {
			return true
		}
		if isSimpleName(text) {
			return hasSecretOption(text, kind)
		}
		matches := func(pattern *regexp.Regexp) bool { return pattern.MatchString(text) }
		hasUser := strings.Contains(text, "@") && (slices.ContainsFunc(userPatterns, matches) || hasUserAndPassword(text, kind) || hasDSN(text, kind))
		if hasUser || slices.ContainsFunc(credentialPatterns, matches) || hasAssignment(text, kind) {
			return true
		}
		decoded := escapeSequence.ReplaceAllStringFunc(text, func(escape string) string {
			b, _ := strconv.ParseUint(escape[len(escape)-2:], 16, 8)
			return string([]byte{byte(b)})
		})
		if decoded == text {
			return false
		}
		text = decoded
	}
	return true // a value with this many layers of encoding probably hides something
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

// hasSecretOption checks a simple name that may list arguments, such as --password,x, without the slow patterns.
func hasSecretOption(list string, kind textKind) bool {
	previous, hasUser := "", false
	for arg := range strings.SplitSeq(list, ",") {
		if strings.HasPrefix(previous, "-") && arg != "" && arg[0] != '-' && !isNumeric(previous) {
			if assignsSecret(previous, arg, kind, false) || hasUser && isOneOf(previous, "-p") && !isNumeric(arg) {
				return true
			}
			hasUser = hasUser || isOneOf(previous, "-u")
		}
		previous = cmp.Or(arg, previous)
	}
	return false
}

func isNumeric(text string) bool { return strings.Trim(text, "0123456789.-") == "" }

// numberedClientID matches a client ID with a number before the @, such as orders:eu-west-1@pod-7.
var numberedClientID = regexp.MustCompile(`^[\w.-]+:(?:(?:[a-z]+|v?[0-9]+)[:._/-])*v?[0-9]+@[\w.:-]+$`)

// hasUserAndPassword reports whether text contains user:password@host, as in root:x@tcp(db:3306)/orders.
// It ignores harmless values of the same form, such as User:alice@EXAMPLE.ORG, mailto:alice@example.org
// and image:v1@sha256:0a1b.
func hasUserAndPassword(text string, kind textKind) bool {
	for field := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(" \t\r\n,;\"'/", r) }) {
		userInfo, host, _ := strings.Cut(field, "@")
		user, password, _ := strings.Cut(userInfo, ":")
		isOrdinary := (user == "User" || user == "mailto") && !strings.ContainsAny(host, ":(") ||
			isOneOf(userInfo, "jdbc:oracle:thin:", "jdbc:oracle:oci:") ||
			strings.HasPrefix(host, "sha256:") || kind == clientID && numberedClientID.MatchString(field)
		if user != "" && password != "" && host != "" && !isOrdinary {
			return true
		}
	}
	return false
}

var (
	// dsn captures user:password@address, and each of the three parts.
	dsn = regexp.MustCompile(`(?:^|[\s,;"'=(\[])((\w[\w.@-]*):(@*[^\s@]+)@([^\s,;"']+))`)
	// notCredentials matches a URL, a host with a port, a Windows path, a principal or a resource name.
	notCredentials = regexp.MustCompile(`^(?:[^:]+:(?:\\?/\\?/|[0-9]+[/,;"']|[0-9]+:[\w-]+,)|[A-Z]:[/\\]|(?:User|mailto|jdbc|arn|urn|file|classpath|git@[\w.-]+):)`)
	// versionOrDigest matches the digest or version of an image or package.
	versionOrDigest = regexp.MustCompile(`^(?:sha256:|v[0-9]+(?:\.|$)|[0-9]+\.[0-9]+\.[0-9]+$)`)
	mailDomain      = regexp.MustCompile(`^[\w.-]+\.[A-Za-z]+$`)
)

// hasDSN reports whether text contains a data source name with credentials. It finds the values that
// hasUserAndPassword misses because they contain one of its separators, such as shop:ab/cd@db and
// shop:x@/orders.
func hasDSN(text string, kind textKind) bool {
	for _, match := range dsn.FindAllStringSubmatch(text, -1) {
		candidate := match[1]
		password := match[3]
		address := match[4]
		switch {
		case notCredentials.MatchString(candidate), versionOrDigest.MatchString(address):
		case kind == clientID && numberedClientID.MatchString(candidate):
		case strings.ContainsAny(password, ",;\"'") && mailDomain.MatchString(address): // env:prod,ops@example.org
		default:
			return true
		}
	}
	return false
}

// hasAssignment reports whether text assigns a value to a name that suggests a secret, as in a JAAS
// configuration, a connection string, a URL query, JSON, YAML or command-line options. In a configuration
// value, every name that is withheld as a key also counts.
func hasAssignment(text string, kind textKind) bool {
	// Rewrite "--password x" as "--password=x" and "Access Key" as "Accesskey", so that the loop finds them.
	text = spacedKey.ReplaceAllString(commandOption.ReplaceAllString(text, "$1=$2$3"), "${1}key")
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
	before := strings.TrimRightFunc(text, func(r rune) bool { return r > ' ' && r <= '~' && !strings.ContainsRune(delimiters, r) })
	key := text[len(before):]
	if isBareColon && strings.Contains(key, "/") { // an image or a list of paths, such as acme/auth-service:latest
		return false
	}
	typ := String
	if quantityValue.MatchString(value) {
		typ = Int
	}
	return key != "" && Check(key, typ) != NotSensitive
}

var (
	// commandOption matches a command-line option and the first character of its value, as in
	// "--password x". A value that starts with a hyphen is the next option, unless it is quoted.
	commandOption = regexp.MustCompile(`((?:^|[\s"',;[])--?[A-Za-z][\w.-]*)(?:[\s"',]+([^\s"',-])|\s+(["'][,"']*-))`)
	// An empty value is a pair of quotes, or unquoted closers up to the end. The ";a=b" of password=;a=b can be a password.
	emptyValue  = regexp.MustCompile(`^[\s=:>]+(?:(?:""|''|\\"\\")\s*[,;&)\]}]|[,;&)\]}\s"'\\]*$)`)
	quotedValue = regexp.MustCompile(`^[\s=:>]+(?:"[^"]+"|'[^']+')`)
	// quantityValue matches a harmless value for a plural name, as in tokens=3.
	quantityValue = regexp.MustCompile(`^(?:[0-9]{1,7}|true|false|\[\])(?:[\s,;&"'}]|$)`)
	// spacedKey matches the end of a name such as "Access Key" in a connection string.
	spacedKey = regexp.MustCompile(`(\w)[ \t](?i:key)\b`)
)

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
