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

// Access says where the pages are, and who may read them.
type Access struct {
	Listen string
	// TLS has the certificate of the server, and verifies those of readers if they give one.
	TLS      *tls.Config
	Password string   // of any user, "" for none
	Hosts    []string // other names of the server
	NoAuth   bool
}

// Check returns an error if others than users of this machine could read the pages unasked.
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

// guard answers only who may read, and only under a name of the server: else a page of another
// site could read it through a browser. What it answers can load nothing from elsewhere.
func (a *Access) guard(next http.Handler) http.Handler {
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
		case !a.named(r.Host):
			http.Error(w, "unknown host name; allow it with kcfg serve --host NAME", http.StatusMisdirectedRequest)
			return
		case !a.allows(r):
			w.Header().Set("WWW-Authenticate", `Basic realm="kcfg", charset="UTF-8"`)
			http.Error(w, "authentication required; provide a valid password or client certificate", http.StatusUnauthorized)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// named reports whether a Host header is an address, or a name of the server. A site that wants to
// read it through a browser needs a name of its own.
func (a *Access) named(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(host, "[]")
	_, err := netip.ParseAddr(host)
	return err == nil || strings.EqualFold(host, "localhost") ||
		a.TLS != nil && a.TLS.Certificates[0].Leaf.VerifyHostname(host) == nil ||
		slices.ContainsFunc(a.Hosts, func(name string) bool { return strings.EqualFold(name, host) })
}

func (a *Access) allows(r *http.Request) bool {
	if a.Password == "" && (a.TLS == nil || a.TLS.ClientCAs == nil) || r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		return true
	}
	_, password, _ := r.BasicAuth()
	got, want := sha256.Sum256([]byte(password)), sha256.Sum256([]byte(a.Password))
	return a.Password != "" && subtle.ConstantTimeCompare(got[:], want[:]) == 1
}
