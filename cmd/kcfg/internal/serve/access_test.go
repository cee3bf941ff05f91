package serve

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestANonLoopbackAddressRequiresTLSAndAuthentication(t *testing.T) {
	withCert, withCA := &tls.Config{MinVersion: tls.VersionTLS12}, &tls.Config{MinVersion: tls.VersionTLS12, ClientCAs: x509.NewCertPool()}
	for _, test := range []struct {
		Access
		allowed bool
	}{
		{Access{Listen: "localhost:1"}, true}, {Access{Listen: "127.0.0.1:1"}, true}, {Access{Listen: "[::1]:1"}, true},
		{Access{Listen: ":1"}, false}, {Access{Listen: "0.0.0.0:1"}, false}, {Access{Listen: "kcfg:1"}, false}, {Access{Listen: "1"}, false},
		{Access{Listen: ":1", NoAuth: true}, true}, {Access{Listen: ":1", Password: "x"}, false}, {Access{Listen: ":1", TLS: withCert}, false},
		{Access{Listen: ":1", TLS: withCert, Password: "x"}, true}, {Access{Listen: ":1", TLS: withCA}, true},
	} {
		assert.Equal(t, test.allowed, test.Check() == nil, "%+v", test.Access)
	}
}

func TestRequestsNeedAKnownHostAndCredentials(t *testing.T) {
	certificates := &tls.Config{MinVersion: tls.VersionTLS12, ClientCAs: x509.NewCertPool(), Certificates: []tls.Certificate{{Leaf: &x509.Certificate{DNSNames: []string{"fleet.example"}}}}}
	verified := &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{}}}
	for name, test := range map[string]struct {
		Access
		host, path, password string
		state                *tls.ConnectionState
		want                 int
	}{
		"an address":                  {host: "10.1.2.3:80", want: 200},
		"IPv6":                        {host: "[::1]:80", want: 200},
		"localhost":                   {host: "localhost:80", want: 200},
		"a name of another site":      {host: "evil.example", want: 421},
		"localhost as a prefix":       {host: "localhost.evil.example", want: 421},
		"/healthz with any host name": {host: "evil.example", path: "/healthz", want: 200},
		"a name of a proxy":           {Access: Access{Hosts: []string{"Kcfg.example"}}, host: "kcfg.example", want: 200},
		"a name in the certificate":   {Access: Access{TLS: certificates}, host: "fleet.example", state: verified, want: 200},
		"no password":                 {Access: Access{Password: "secret"}, host: "localhost", want: 401},
		"a wrong password":            {Access: Access{Password: "secret"}, host: "localhost", password: "x", want: 401},
		"the password":                {Access: Access{Password: "secret"}, host: "localhost", password: "secret", want: 200},
		"/healthz without a password": {Access: Access{Password: "secret"}, host: "localhost", path: "/healthz", want: 200},
		"no certificate":              {Access: Access{TLS: certificates}, host: "localhost", state: &tls.ConnectionState{}, want: 401},
		"a certificate":               {Access: Access{TLS: certificates, Password: "secret"}, host: "localhost", state: verified, want: 200},
	} {
		r := httptest.NewRequest(http.MethodGet, "/"+test.path[min(1, len(test.path)):], http.NoBody)
		r.Host = test.host
		r.TLS = test.state
		if test.password != "" {
			r.SetBasicAuth("any", test.password)
		}
		w := httptest.NewRecorder()
		test.protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, r)
		assert.Equal(t, test.want, w.Code, name)
		assert.Contains(t, w.Header().Get("Content-Security-Policy"), "default-src 'none'", name)
	}
}

func TestTheLinkLogsInUnlessOtherAccessIsConfigured(t *testing.T) {
	addr := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8090}
	for _, a := range []Access{{NoAuth: true}, {Password: "x"}, {TLS: &tls.Config{MinVersion: tls.VersionTLS12, ClientCAs: x509.NewCertPool()}}} {
		assert.Regexp(t, `^https?://127.0.0.1:8090$`, a.link(addr))
	}
	var a, other Access
	link := a.link(addr)
	h := a.protect(newHandler(newSmallReader(t)))
	const root = "http://127.0.0.1:8090"
	for url, want := range map[string]int{
		root: 401, root + "/metrics": 401, root + "/api/clients?token=": 401, other.link(addr): 401,
		link: 200, root + "/healthz": 200, root + "/metrics?token=" + a.Password: 200,
	} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, url, http.NoBody))
		assert.Equal(t, want, w.Code, url)
		assert.NotContains(t, w.Body.String(), a.Password)
	}
	for token, want := range map[string]int{a.Password: 200, other.Password: 401} {
		for header, value := range map[string]string{
			"Cookie":        "kcfg-token-8090=" + token,
			"Authorization": "Basic " + base64.StdEncoding.EncodeToString([]byte("any:"+token)),
		} {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, root+"/groups", http.NoBody)
			r.Header.Set(header, value)
			h.ServeHTTP(w, r)
			assert.Equal(t, want, w.Code, header)
		}
	}
}

func TestTwoServersWithOnePortStayLoggedInThroughTunnels(t *testing.T) {
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	status := func(url string) int {
		resp, err := (&http.Client{Jar: jar}).Get(url)
		require.NoError(t, err)
		defer resp.Body.Close()
		return resp.StatusCode
	}
	var tunnels []string
	for range 2 {
		var a Access
		a.link(&net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 8090})
		tunnel := httptest.NewServer(a.protect(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
		defer tunnel.Close()
		require.Equal(t, http.StatusUnauthorized, status(tunnel.URL))
		require.Equal(t, http.StatusOK, status(tunnel.URL+"/?token="+a.Password))
		tunnels = append(tunnels, tunnel.URL)
	}
	for _, url := range tunnels {
		assert.Equal(t, http.StatusOK, status(url))
	}
}
