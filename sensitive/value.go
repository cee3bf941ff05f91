package sensitive

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// escapes are those of URLs, and of some characters in JSON.
var escapes = regexp.MustCompile(`%[0-9A-Fa-f]{2}|\\u00[0-9A-Fa-f]{2}`)

// maxDecodings is how often the escapes are decoded. A URL inside a URL needs two.
const maxDecodings = 3

// CheckValue returns the reason to withhold a value regardless of its key, or NotSensitive. False
// positives are possible, such as "Bearer bonds".
func CheckValue(value string) Reason { return checkText(value, false) }

// CheckName is like [CheckValue] for a client ID or group instance ID. It allows names with a
// number before the @, such as orders:1@pod-7 and orders:eu-west-1@pod-7.
func CheckName(name string) Reason { return checkText(name, true) }

func checkText(text string, isName bool) Reason {
	switch {
	case len(text) > maxBytes:
		return ReasonTooLong
	case hasCredential(text, isName):
		return ReasonValue
	case !utf8.ValidString(text):
		return ReasonEncoding
	}
	return NotSensitive
}

// shapes are those of credentials that are not a single word. Sensitive.java of the Java reporter
// has the same patterns.
var shapes = []*regexp.Regexp{
	// A URL with a user, also as JSON may write it.
	regexp.MustCompile(`:\\?/\\?/[^/?#\r\n]*@`),
	// The same with one of /?# in the password. http://host:80/a@b has none.
	regexp.MustCompile(`:\\?/\\?/[^\s/?#@:[]*:[0-9]*[^\s0-9/?#@,][^\s@]*@`),
	// A URL whose password starts with punctuation.
	regexp.MustCompile(`://(?:[\w.-]{2,})?:[/?#,][^\s@]*@`),
	// A database URL whose password starts like a port.
	regexp.MustCompile(`(?i)(?:sql|postgres|mariadb|sqlserver|oracle|clickhouse|rediss?|amqps?|mongodb)(?:\+\w+)?://[\w.-]*:[^\s=@]+@`),
	// A DSN with any password, recognized by its address: @tcp(db) or @db:5432/orders.
	regexp.MustCompile(`:.+@(?:tcp[46]?|unix|cloudsql[\w-]*)\(`),
	regexp.MustCompile(`\w[:/][^@\r\n]*[^\s@:/]@[\w.-]+:[0-9]+/\w`),
	regexp.MustCompile(`(?i)jdbc:oracle:\w+:[^/@]+/[^@]+@`), // jdbc:oracle:thin:scott/tiger@db
	regexp.MustCompile(`----[- \t]*(?i:begin)`),             // a PEM header
	regexp.MustCompile(`[0-9]Q~[\w.~-]{30}`),                // a client secret of Azure
	// A key of 32 or 64 bytes in base64, as Azure has them.
	regexp.MustCompile(`(?:^|[^\w+/-])(?:[\w+/-]{43}|[\w+/-]{86}=)=(?:[^\w=]|$)`),
	// What an Authorization header holds, or an element of a list.
	regexp.MustCompile(`(?i)(?:^|[,;\r\n])\PL*bearer[\s\pZ\pC]+[^,;]*[\pL\pN]`),
	// Other schemes, unless an ordinary word follows, as in "Digest Mailer".
	regexp.MustCompile(`(?:^|[,;\r\n])\PL*(?i:basic|digest|negotiate)[\s\pZ\pC][^,;\pL\pN]*` +
		`[\pL\pN](?:[a-z]{0,2}(?:[\s,;]|$)|[a-z]{15}|[a-z]*[^\s,;a-z])`),
	// Token x, ApiKey x: one word, which is no ordinary one as in "Token bucket".
	regexp.MustCompile(`(?:^|[,;\r\n])\PL*(?i:token|(?:api|shared)[-_ ]?key|password|secret)[\s\pZ\pC]+` +
		`[^\s,;\pL\pN-]*[\pL\pN](?:[^\s,;]{0,2}|[^\s,;]{15,}|[^\s,;]*[^\s,;a-z][^\s,;]*)\s*(?:[,;\r\n]|$)`),
	// curl -u alice:wonder, but not docker run -u 1000:1000.
	regexp.MustCompile(`(?:^|[\s"',;[])(?:-u|--(?:proxy-)?user)[\s"',=]+[^\s:]*[^\s:0-9][^\s:]*:[^\s/]`),
	// mongosh -u alice -p wonder, but not docker run -u app -p 8080:80.
	regexp.MustCompile(`(?:^|[\s,;])-[uU][\s=]+\S+\s(?:.*\s)?-[pP][\s=]+[0-9.:]*[^\s0-9.:/-]`),
}

func hasCredential(text string, isName bool) bool {
	for range maxDecodings + 1 {
		if hasToken(text) {
			return true
		}
		if isWord(text) {
			return false
		}
		if slices.ContainsFunc(shapes, func(shape *regexp.Regexp) bool { return shape.MatchString(text) }) ||
			hasUserAndPassword(text, isName) || hasDSN(text, isName) || hasAssignment(text) {
			return true
		}
		decoded := escapes.ReplaceAllStringFunc(text, func(escape string) string {
			b, _ := strconv.ParseUint(escape[len(escape)-2:], 16, 8)
			return string([]byte{byte(b)})
		})
		if decoded == text {
			return false
		}
		text = decoded
	}
	return true // what is encoded so often hides something
}

// isWord reports whether a text is one word, or words with nothing but .,-_ between them.
func isWord(text string) bool {
	for i := range len(text) {
		if !isAlnum(text[i]) && strings.IndexByte(".,-_", text[i]) < 0 {
			return false
		}
	}
	return true
}

// numbered is a name of a client with a number before the @: orders:eu-west-1@pod-7.
var numbered = regexp.MustCompile(`^[\w.-]+:(?:(?:[a-z]+|v?[0-9]+)[:._/-])*v?[0-9]+@[\w.:-]+$`)

// hasUserAndPassword finds user:password@host, as in root:x@tcp(db:3306)/orders. These are
// no credentials: User:alice@EXAMPLE.ORG, mailto:alice@example.org, image:v1@sha256:0a1b.
func hasUserAndPassword(text string, isName bool) bool {
	if !strings.Contains(text, "@") {
		return false
	}
	for field := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(" \t\r\n,;\"'/", r) }) {
		login, host, _ := strings.Cut(field, "@")
		user, password, _ := strings.Cut(login, ":")
		isOrdinary := (user == "User" || user == "mailto") && !strings.ContainsAny(host, ":(") ||
			isOneOf(login, "jdbc:oracle:thin:", "jdbc:oracle:oci:") ||
			strings.HasPrefix(host, "sha256:") || isName && numbered.MatchString(field)
		if user != "" && password != "" && host != "" && !isOrdinary {
			return true
		}
	}
	return false
}

var (
	// dsn captures user:password@address, and each of the three parts.
	dsn = regexp.MustCompile(`(?:^|[\s,;"'=(\[])((\w[\w.@-]*):(@*[^\s@]+)@([^\s,;"']+))`)
	// notLogin matches a URL, a host with a port, a Windows path, a principal or a resource name.
	notLogin = regexp.MustCompile(`^(?:[^:]+:(?:\\?/\\?/|[0-9]+[/,;"']|[0-9]+:[\w-]+,)|[A-Z]:[/\\]|(?:User|mailto|jdbc|arn|urn|file|classpath|git@[\w.-]+):)`)
	// revision is the digest or version of an image or package.
	revision   = regexp.MustCompile(`^(?:sha256:|v[0-9]+(?:\.|$)|[0-9]+\.[0-9]+\.[0-9]+$)`)
	mailDomain = regexp.MustCompile(`^[\w.-]+\.[A-Za-z]+$`)
)

// hasDSN finds the logins that hasUserAndPassword splits apart, because they contain a separator:
// shop:ab/cd@db, shop:x@/orders.
func hasDSN(text string, isName bool) bool {
	for _, match := range dsn.FindAllStringSubmatch(text, -1) {
		login, password, address := match[1], match[3], match[4]
		switch {
		case notLogin.MatchString(login), revision.MatchString(address):
		case isName && numbered.MatchString(login):
		case strings.ContainsAny(password, ",;\"'") && mailDomain.MatchString(address): // env:prod,ops@example.org
		default:
			return true
		}
	}
	return false
}

// hasAssignment finds a value that is assigned to a name for a secret, as in a JAAS
// configuration, a connection string, a query, JSON, YAML or the options of a command.
func hasAssignment(text string) bool {
	text = spacedKey.ReplaceAllString(option.ReplaceAllString(text, "$1=$2"), "${1}key")
	for i := range len(text) {
		if text[i] != '=' && text[i] != ':' {
			continue
		}
		name := strings.TrimRight(text[:i], " \t\"'\\")
		isPlural := hasAnySuffix(name, []string{"s", "S"}) && namesSecret(name[:len(name)-1])
		isSingular := namesSecret(name)
		if !isSingular && !isPlural || isHost(text, i) {
			continue
		}
		value := strings.TrimLeft(text[i:], " \t\r\n\"'\\=:>")
		if value == "" || strings.IndexByte(",;&)]}", value[0]) >= 0 {
			continue
		}
		if isSingular || !quantity.MatchString(value) {
			return true
		}
	}
	return false
}

var (
	// option is an option of a command and the start of its value: --password x.
	option = regexp.MustCompile(`((?:^|[\s"',;[])--?[A-Za-z][\w.-]*)[\s"',]+([^\s"',-])`)
	// quantity is a harmless value for a plural name, as in tokens=3.
	quantity = regexp.MustCompile(`^(?:[0-9]{1,7}|true|false|\[\])(?:[\s,;&"'}]|$)`)
	// spacedKey is the end of names such as Access Key, in connection strings.
	spacedKey = regexp.MustCompile(`(\w)[ \t](?i:key)\b`)
)

// namesSecret reports whether the text ends in a name for a secret, which may be quoted:
// X-Api-Key, client_secret, password2.
func namesSecret(text string) bool {
	text = strings.TrimRight(text, " \t\"'\\")
	before := strings.TrimRight(text, wordy+".")
	words := strings.FieldsFunc(strings.ToLower(text[len(before):]), isNoLetter)
	if len(words) == 0 {
		return false
	}
	name, last := strings.Join(words, ""), words[len(words)-1]
	inQuery := strings.HasSuffix(before, "?") || strings.HasSuffix(before, "&")
	return hasAnySuffix(name, secretWords) || endsInSecret(last, "credentials", "authorization", "signature", "sig") ||
		inQuery && slices.Contains([]string{"key", "auth", "code"}, name)
}

var port = regexp.MustCompile(`^:[0-9]+(?:[\s[:punct:]]|$)`)

// isHost reports whether the sign at i ends a host or scheme that is named like a secret:
// token:9092, secret://vault/x.
func isHost(text string, i int) bool {
	quoted := i > 0 && !isAlnum(text[i-1])
	return !quoted && (strings.HasPrefix(text[i:], "://") || port.MatchString(text[i:]))
}
