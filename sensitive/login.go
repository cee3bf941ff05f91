package sensitive

import (
	"regexp"
	"strings"
)

// hasLogin reports whether text contains credentials before an @.
func hasLogin(text string, kind textKind) bool {
	if !strings.Contains(text, "@") {
		return false
	}
	return hasURLWithUser(text) || hasOracleLogin(text) || hasUserAndPassword(text, kind) || hasDSN(text, kind)
}

var (
	// urlWithUser matches a URL with a user name. The slashes may be escaped, as in JSON.
	urlWithUser = regexp.MustCompile(`:\\?/\\?/[^/?#\r\n]*@`)
	// urlWithoutScheme matches the same without a scheme, such as //depot:x@db.
	urlWithoutScheme = regexp.MustCompile(`(?:^|[^\w/])/\\?/[^\s/?#]+@`)
	// urlWithDelimiterInPassword matches a URL whose password contains one of /?#, but not http://host:80/a@b, which
	// has no password.
	urlWithDelimiterInPassword = regexp.MustCompile(`:\\?/\\?/[^\s/?#@:[]*:[0-9]*[^\s0-9/?#@,][^\s@]*@`)
	// urlWithDelimiterFirst matches a URL whose password starts with one of /?# or a comma.
	urlWithDelimiterFirst = regexp.MustCompile(`://(?:[\w.-]{2,})?:[/?#,][^\s@]*@`)
	// databaseURL matches a database URL whose password starts like a port.
	databaseURL = regexp.MustCompile(
		`(?i)(?:sql|postgres|mariadb|sqlserver|oracle|clickhouse|rediss?|amqps?|mongodb)(?:\+\w+)?://[\w.-]*:[^\s=@]+@`)
)

// hasURLWithUser reports whether text contains a URL with a user name, with or without a password.
func hasURLWithUser(text string) bool {
	return matchesAny(text,
		urlWithUser, urlWithoutScheme, urlWithDelimiterInPassword, urlWithDelimiterFirst, databaseURL)
}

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
