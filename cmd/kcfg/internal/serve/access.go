package serve

import (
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
	NoAuth   bool     // allow a non-loopback address without TLS and authentication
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
	if a.TLS == nil || a.Password == "" && a.TLS.ClientCAs == nil {
		return errors.New("a non-loopback --listen address requires TLS and authentication; " +
			"set --page-cert and --page-key with --password-file or --page-client-ca, or pass --no-auth")
	}
	return nil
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
	if a.Password == "" && (a.TLS == nil || a.TLS.ClientCAs == nil) || r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		return true
	}
	_, password, _ := r.BasicAuth()
	got, want := sha256.Sum256([]byte(password)), sha256.Sum256([]byte(a.Password))
	return a.Password != "" && subtle.ConstantTimeCompare(got[:], want[:]) == 1
}
