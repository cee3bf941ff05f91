package connect

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

const endpointKey = "sasl.oauthbearer.token.endpoint.url"

// oauthMechanism returns the login of Kafka's properties for OAUTHBEARER, and of the options of its
// login module.
func oauthMechanism(p, options map[string]string, warn *warnings) (sasl.Mechanism, error) {
	var token func(context.Context) (string, error)
	switch endpoint, err := url.Parse(p[endpointKey]); {
	case err != nil || !slices.Contains([]string{"file", "http", "https"}, endpoint.Scheme):
		return nil, errors.New(endpointKey + ": must begin with https:, http: or file:")
	case endpoint.Scheme == "file":
		token = func(context.Context) (string, error) { return readToken(cmp.Or(endpoint.Path, endpoint.Opaque)) }
	default:
		server, err := newTokenServer(p, options, warn)
		if err != nil {
			return nil, err
		}
		token = server.token
	}
	extensions := make(map[string]string)
	for key, value := range options {
		if name, ok := strings.CutPrefix(key, "extension_"); ok {
			extensions[name] = value
		}
	}
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		text, err := token(ctx)
		if err != nil {
			err = &CredentialsError{endpointKey + ": " + err.Error()}
		}
		return oauth.Auth{Token: text, Extensions: extensions}, err
	}), nil
}

func readToken(path string) (string, error) {
	text, err := textfile.Read(path)
	return strings.TrimSpace(text), err
}

// tokenServer gets tokens by client credentials, and keeps each for most of its life.
type tokenServer struct {
	config    clientcredentials.Config
	transport *http.Transport
	urlencode bool

	timeout      time.Duration // for one request
	firstBackoff time.Duration
	retryFor     time.Duration

	mu    sync.Mutex
	last  string
	renew time.Time
}

func newTokenServer(p, options map[string]string, warn *warnings) (*tokenServer, error) {
	const credentials = "sasl.oauthbearer.client.credentials.client."
	s := &tokenServer{urlencode: strings.EqualFold(p["sasl.oauthbearer.header.urlencode"], "true"), config: clientcredentials.Config{
		TokenURL: p[endpointKey], AuthStyle: oauth2.AuthStyleInHeader,
		ClientID:     cmp.Or(p[credentials+"id"], options["clientId"]),
		ClientSecret: cmp.Or(p[credentials+"secret"], options["clientSecret"]),
		Scopes:       strings.Fields(cmp.Or(p["sasl.oauthbearer.scope"], options["scope"])),
	}}
	if s.config.ClientID == "" || s.config.ClientSecret == "" {
		return nil, errors.New("sasl.jaas.config: clientId and clientSecret are required; assertions are not supported")
	}
	connectTimeout := millis(p, "sasl.login.connect.timeout.ms", 10*time.Second, warn)
	readTimeout := millis(p, "sasl.login.read.timeout.ms", 20*time.Second, warn)
	s.timeout = connectTimeout + readTimeout
	s.firstBackoff = millis(p, "sasl.login.retry.backoff.ms", 100*time.Millisecond, warn)
	s.retryFor = millis(p, "sasl.login.retry.backoff.max.ms", 10*time.Second, warn)
	for _, key := range slices.Sorted(maps.Keys(options)) {
		if strings.HasPrefix(key, "ssl.") && !supported(key, options[key]) {
			warn.add("sasl.jaas.config", "option "+key+" is not supported and is ignored")
		}
	}
	cfg, err := tlsConfig(options, warn) // as in Kafka, the brokers' TLS settings do not apply
	s.transport = &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           (&net.Dialer{Timeout: connectTimeout}).DialContext,
		TLSClientConfig:       cfg,
		ResponseHeaderTimeout: readTimeout,
		DisableKeepAlives:     true,
	}
	return s, err
}

// RoundTrip sends the credentials as Kafka does: not URL-encoded, unless a property says so.
func (s *tokenServer) RoundTrip(r *http.Request) (*http.Response, error) {
	if _, _, has := r.BasicAuth(); has && !s.urlencode {
		r = r.Clone(r.Context())
		r.SetBasicAuth(s.config.ClientID, s.config.ClientSecret)
	}
	resp, err := s.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, textfile.Small))
	resp.Body.Close()
	if err != nil {
		return nil, err
	}
	// Kafka ignores the content type, but package oauth2 parses text/plain as a form.
	if json.Valid(body) {
		resp.Header.Set("Content-Type", "application/json")
	}
	resp.Body = io.NopCloser(bytes.NewReader(body))
	return resp, nil
}

func (s *tokenServer) token(ctx context.Context) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().Before(s.renew) {
		return s.last, nil
	}
	t, err := s.fetch(ctx)
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its text may repeat the secret
		return "", fmt.Errorf("the token endpoint returned %s %s", refused.Response.Status, refused.ErrorCode)
	}
	if err != nil {
		return "", err
	}
	s.last = t.AccessToken
	s.renew = time.Now().Add(lifetime(t) / 5 * 4)
	return s.last, nil
}

// fetch requests a token and retries transient errors.
func (s *tokenServer) fetch(ctx context.Context) (*oauth2.Token, error) {
	ctx = context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: s, Timeout: s.timeout})
	policy := backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(s.firstBackoff),
		backoff.WithMultiplier(2),
		backoff.WithMaxElapsedTime(s.retryFor),
	)
	return backoff.RetryWithData(func() (*oauth2.Token, error) {
		token, err := s.config.Token(ctx)
		if err != nil && !transient(err) {
			return nil, backoff.Permanent(err)
		}
		return token, err
	}, backoff.WithContext(policy, ctx))
}

func transient(err error) bool {
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		switch refused.Response.StatusCode {
		case http.StatusRequestTimeout, http.StatusTooManyRequests:
			return true
		case http.StatusNotImplemented, http.StatusHTTPVersionNotSupported:
			return false
		}
		return refused.Response.StatusCode >= http.StatusInternalServerError
	}
	_, network := errors.AsType[*url.Error](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return network && !untrusted
}

// lifetime returns how long a token remains valid, from expires_in or else from the JWT's exp claim.
func lifetime(token *oauth2.Token) time.Duration {
	const unknown = 30 * time.Second // enough for the connections of one command
	if !token.Expiry.IsZero() {
		return time.Until(token.Expiry)
	}
	parts := strings.Split(token.AccessToken, ".")
	if len(parts) != 3 {
		return unknown
	}
	var claims struct {
		Expiry float64 `json:"exp"`
	}
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims.Expiry == 0 {
		return unknown
	}
	return time.Until(time.Unix(int64(claims.Expiry), 0))
}
