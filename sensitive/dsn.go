package sensitive

import (
	"regexp"
	"strings"
)

var (
	// dsnWithNetwork matches a DSN with any password, by an address such as @tcp(db).
	dsnWithNetwork = regexp.MustCompile(`:.+@(?:tcp[46]?|unix|cloudsql[\w-]*)\(`)
	// dsnWithPortAndPath matches a DSN by an address such as @db:5432/orders.
	dsnWithPortAndPath = regexp.MustCompile(`\w[:/][^@\r\n]*[^\s@:/]@[\w.-]+:[0-9]+/\w`)
	// dsnWithoutAddress matches depot:maple river@/orders, but not curl host:80 -d @/tmp/x.
	dsnWithoutAddress = regexp.MustCompile(`(?:^|[\s,;"'=(\[])[\w.-]+:[^\s/](?:\S*|.*[^\s"'=])@/(?:[^/]|$)`)

	// dsn captures user:password@address, and each of the three parts.
	dsn = regexp.MustCompile(`(?:^|[\s,;"'=(\[])((\w[\w.@-]*):(@*[^\s@]+)@([^\s,;"']+))`)
	// notCredentials matches a URL, a host with a port, a Windows path, a principal or a resource name.
	notCredentials = regexp.MustCompile(`^(?:[^:]+:(?:\\?/\\?/|[0-9]+[/,;"']|[0-9]+:[\w-]+,)|[A-Z]:[/\\]|(?:User|mailto|jdbc|arn|urn|file|classpath|git@[\w.-]+):)`)
	// versionOrDigest matches the digest or version of an image or package.
	versionOrDigest = regexp.MustCompile(`^(?:sha256:|v[0-9]+(?:\.|$)|[0-9]+\.[0-9]+\.[0-9]+$)`)
)

// hasDSN reports whether text contains a data source name with credentials. It finds the values that
// hasUserAndPassword misses because they contain one of its separators, such as shop:ab/cd@db and
// shop:x@/orders.
func hasDSN(text string, kind textKind) bool {
	if matchesAny(text, dsnWithNetwork, dsnWithPortAndPath, dsnWithoutAddress) {
		return true
	}
	for _, match := range dsn.FindAllStringSubmatchIndex(text, -1) {
		group := func(n int) string { return text[match[2*n]:match[2*n+1]] }
		candidate := group(1)
		password := group(3)
		address := group(4)
		switch {
		case notCredentials.MatchString(candidate), versionOrDigest.MatchString(address):
		case kind == clientID && numberedClientID.MatchString(candidate):
		case isMailAddress(password, address, text[match[1]:]):
		default:
			return true
		}
	}
	return false
}

var (
	mailDomain = regexp.MustCompile(`^[\w.-]+\.[A-Za-z]+$`)
	// tagsAndMailbox matches the prod,ops of env:prod,ops@example.org. A generated password has other symbols too.
	tagsAndMailbox = regexp.MustCompile(`^#?[\pL\w.:/=+-][\pL\w.:/=+,;-]*[,;][\pL\w.:/=+-]+$`)
	// quotedMailbox matches the "ops of owner:"ops@example.org", whatever fields precede it. A Kerberos
	// principal has the same form.
	quotedMailbox = regexp.MustCompile(`(?:^|[:=,[{])["'](?:User:|mailto:)?[\pL\w.+,/-]+$`)
)

// isMailAddress reports whether what looks like name:password@address ends in a mail address instead, which follows
// a list of tags or is quoted. rest is the text after the address.
func isMailAddress(password, address, rest string) bool {
	if !mailDomain.MatchString(address) {
		return false
	}
	isQuoted := quotedMailbox.MatchString(password) && strings.ContainsAny(rest, `"'`)
	return isQuoted || tagsAndMailbox.MatchString(password)
}
