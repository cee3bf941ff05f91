package connect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

const endpointKey = "sasl.oauthbearer.token.endpoint.url"

// oauthMechanism returns the login of Kafka's properties for OAUTHBEARER, and of the options of its
// login module.
func oauthMechanism(p, options map[string]string) (sasl.Mechanism, error) {
	var token func(context.Context) (string, error)
	switch endpoint, err := url.Parse(p[endpointKey]); {
	case err != nil || !slices.Contains([]string{"file", "http", "https"}, endpoint.Scheme):
		return nil, errors.New(endpointKey + ": it must begin with https:, http: or file:")
	case endpoint.Scheme == "file":
		token = func(context.Context) (string, error) { return readToken(cmp.Or(endpoint.Path, endpoint.Opaque)) }
	default:
		server, err := newTokenServer(p, options)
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

	mu    sync.Mutex
	last  string
	renew time.Time
}

func newTokenServer(p, options map[string]string) (*tokenServer, error) {
	const credentials = "sasl.oauthbearer.client.credentials.client."
	s := &tokenServer{urlencode: strings.EqualFold(p["sasl.oauthbearer.header.urlencode"], "true"), config: clientcredentials.Config{
		TokenURL: p[endpointKey], AuthStyle: oauth2.AuthStyleInHeader,
		ClientID:     cmp.Or(p[credentials+"id"], options["clientId"]),
		ClientSecret: cmp.Or(p[credentials+"secret"], options["clientSecret"]),
		Scopes:       strings.Fields(cmp.Or(p["sasl.oauthbearer.scope"], options["scope"])),
	}}
	if s.config.ClientID == "" || s.config.ClientSecret == "" {
		return nil, errors.New("sasl.jaas.config: a clientId or a clientSecret is missing; assertions are not supported")
	}
	cfg, err := tlsConfig(options) // as in Kafka, those of the brokers do not count here
	s.transport = &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: cfg, DisableKeepAlives: true}
	return s, err
}

// RoundTrip sends the credentials as Kafka does: not URL-encoded, unless a property says so.
func (s *tokenServer) RoundTrip(r *http.Request) (*http.Response, error) {
	if _, _, has := r.BasicAuth(); has && !s.urlencode {
		r = r.Clone(r.Context())
		r.SetBasicAuth(s.config.ClientID, s.config.ClientSecret)
	}
	return s.transport.RoundTrip(r)
}

func (s *tokenServer) token(ctx context.Context) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().Before(s.renew) {
		return s.last, nil
	}
	t, err := s.config.Token(context.WithValue(ctx, oauth2.HTTPClient, &http.Client{Transport: s, Timeout: 10 * time.Second}))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its text may repeat the secret
		return "", fmt.Errorf("the server answers %s %s", refused.Response.Status, refused.ErrorCode)
	}
	if err != nil {
		return "", err
	}
	// A token that does not tell its end is not kept.
	s.last, s.renew = t.AccessToken, time.Now().Add(max(0, time.Until(t.Expiry))/5*4)
	return s.last, nil
}
