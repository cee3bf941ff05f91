package sensitive

import (
	"regexp"
	"strings"
)

// The addresses that identify an Oracle login. A bare name or a path is not enough, because depot/x@orcl and
// depot/x@db.example.org/orders have the form of actions/checkout@main. A SID counts only after a port near Oracle's
// default, because client IDs such as orders/worker@pod-7:8080:main have its form.
const (
	oracleEasyConnect = `(?:tcps?:)?//[\w[]`            // //db/orders
	oracleService     = `[\w.-]+:[0-9]+/\w`             // db:1521/orders
	oracleSID         = `[\w.-]+:15[0-9]{2}:[A-Za-z]`   // db:1521:orders
	oracleDescriptor  = `\(\s*(?i:description|address)` // (DESCRIPTION=...)
)

var (
	// oracleURL matches a JDBC URL with a login, such as jdbc:oracle:thin:scott/tiger@db.
	oracleURL = regexp.MustCompile(`(?is)jdbc:oracle:\w+:[^/@]+/.+@`)
	// oracleURLWithoutLogin matches a JDBC URL up to its address, if the URL has no login.
	oracleURLWithoutLogin = regexp.MustCompile(`(?i)jdbc:oracle:\w+:/?@`)
	// oracleLogin matches the end of a user, any password and an address, which may be quoted for a shell.
	oracleLogin = regexp.MustCompile(`[\w$#\]"]/.+@\\?["']?(?:` +
		strings.Join([]string{oracleEasyConnect, oracleService, oracleSID, oracleDescriptor}, "|") + `)`)
)

// hasOracleLogin reports whether text contains Oracle's user/password@address.
func hasOracleLogin(text string) bool {
	if !strings.Contains(text, "/") {
		return false
	}
	// An earlier slash must not turn a URL without a login into one, as in type=text/csv,url=jdbc:oracle:thin:@//db/a.
	return oracleURL.MatchString(text) || oracleLogin.MatchString(oracleURLWithoutLogin.ReplaceAllString(text, " "))
}
