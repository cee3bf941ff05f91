package serve

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Access configures the address of the web UI and how its users authenticate.
type Access struct {
	Listen string
	// TLS holds the server certificate. If ClientCAs is set, a client certificate authenticates a user.
	TLS      *tls.Config
	Password string   // for basic authentication with any user name; "" disables it
	Hosts    []string // additional names to accept in the Host header
	NoAuth   bool     // require neither a token nor, on a non-loopback address, TLS and authentication

	usesToken bool // Password is a generated token
}

// Check returns an error if Listen is invalid, or if it is not a loopback address and TLS or authentication
// is missing. NoAuth lifts the second requirement.
func (a *Access) Check() error {
	host, _, err := net.SplitHostPort(a.Listen)
	if err != nil {
		return err
	}
	address, err := netip.ParseAddr(host)
	if a.NoAuth || host == "localhost" || err == nil && address.IsLoopback() {
		return nil
	}
	if a.TLS == nil || !a.hasCredentials() {
		return errors.New("a non-loopback --listen address requires TLS and authentication; " +
			"set --page-cert and --page-key with --password-file or --page-client-ca, or pass --no-auth")
	}
	return nil
}

func (a *Access) hasCredentials() bool {
	return a.Password != "" || a.TLS != nil && a.TLS.ClientCAs != nil
}

// link returns the URL that opens the web UI. Unless users have credentials or need none, it generates a token, because
// every user of the machine can connect to a loopback address.
func (a *Access) link(addr net.Addr) string {
	url := "http://" + addr.String()
	if a.TLS != nil {
		url = "https://" + addr.String()
	}
	if a.NoAuth || a.hasCredentials() {
		return url
	}
	a.Password, a.usesToken = rand.Text(), true
	return url + "/?token=" + a.Password
}

// protect wraps next so that it serves only authenticated requests for a known host name. Without the host
// check, another site could read the web UI through a user's browser (DNS rebinding). /healthz is exempt from
// both checks. The response headers stop pages from loading anything from another origin.
func (a *Access) protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, value := range map[string]string{
			"Content-Security-Policy":      "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
			"X-Content-Type-Options":       "nosniff",
			"Referrer-Policy":              "no-referrer",
			"Cross-Origin-Resource-Policy": "same-origin",
			"Cross-Origin-Opener-Policy":   "same-origin",
			"Cache-Control":                "no-store",
		} {
			w.Header().Set(name, value)
		}
		switch {
		case r.URL.Path == "/healthz":
		case !a.isKnownHost(r.Host):
			http.Error(w, "unknown host name; allow it with kcfg serve --host NAME", http.StatusMisdirectedRequest)
			return
		case a.usesToken:
			if !a.acceptToken(w, r) {
				http.Error(w, "authentication required; open the link that kcfg serve printed when it started", http.StatusUnauthorized)
				return
			}
		case !a.isAuthenticated(r):
			w.Header().Set("WWW-Authenticate", `Basic realm="kcfg", charset="UTF-8"`)
			http.Error(w, "authentication required; provide a valid password or client certificate", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isKnownHost reports whether a Host header is an IP address or one of the server's names. Every IP address
// is accepted, because DNS rebinding needs a host name that the other site controls.
func (a *Access) isKnownHost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(host, "[]")
	_, err := netip.ParseAddr(host)
	return err == nil || strings.EqualFold(host, "localhost") ||
		a.TLS != nil && a.TLS.Certificates[0].Leaf.VerifyHostname(host) == nil ||
		slices.ContainsFunc(a.Hosts, func(name string) bool { return strings.EqualFold(name, host) })
}

// isAuthenticated reports whether the request has a verified client certificate or the right password. It
// accepts every request if neither is configured.
func (a *Access) isAuthenticated(r *http.Request) bool {
	if !a.hasCredentials() || r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		return true
	}
	_, password, _ := r.BasicAuth()
	return a.isPassword(password)
}

// acceptToken reports whether the request has the token in its URL, in a cookie or as its password. It moves a token from
// the URL to a cookie, so that the page's links work and do not repeat the token.
func (a *Access) acceptToken(w http.ResponseWriter, r *http.Request) bool {
	// The servers of a host share their cookies, so the name has the port. That is the port which the browser uses,
	// because two tunnels can lead to servers that listen on the same port.
	_, port, _ := net.SplitHostPort(r.Host)
	name := "kcfg-token-" + port
	query := r.URL.Query()
	if !a.isPassword(query.Get("token")) {
		cookie, err := r.Cookie(name)
		return err == nil && a.isPassword(cookie.Value) || a.isAuthenticated(r)
	}
	query.Del("token")
	r.URL.RawQuery = query.Encode()
	http.SetCookie(w, &http.Cookie{
		Name: name, Value: a.Password, Path: "/", HttpOnly: true, Secure: a.TLS != nil, SameSite: http.SameSiteLaxMode,
	})
	return true
}

func (a *Access) isPassword(password string) bool {
	got, want := sha256.Sum256([]byte(password)), sha256.Sum256([]byte(a.Password))
	return a.Password != "" && subtle.ConstantTimeCompare(got[:], want[:]) == 1
}
