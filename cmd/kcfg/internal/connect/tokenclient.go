package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
)

const (
	clientCredentials = "client_credentials"

	defaultFirstBackoff = 100 * time.Millisecond
	defaultRetryFor     = 10 * time.Second
)

// tokenRequest describes how to request a token with the client credentials grant (RFC 6749, section 4.4).
type tokenRequest struct {
	url, id, secret string
	urlencode       bool       // encode id and secret in the Authorization header
	acceptJSON      bool       // send an Accept header
	acceptIDToken   bool       // use the id_token of a response without an access_token, as Kafka does and Strimzi does not
	params          url.Values // other than grant_type
	trustStore      string     // the JAAS option to name if the endpoint's certificate is not trusted

	connectTimeout, readTimeout time.Duration
	firstBackoff, retryFor      time.Duration
}

// tokenClient fetches tokens, and caches each for 80% of its lifetime.
type tokenClient struct {
	request   tokenRequest
	transport *http.Transport

	mu          sync.Mutex
	cachedToken string
	renewAt     time.Time
}

func (r *tokenRequest) client(cfg *tls.Config) *tokenClient {
	return &tokenClient{request: *r, transport: &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           (&net.Dialer{Timeout: r.connectTimeout}).DialContext,
		TLSClientConfig:       cfg,
		ResponseHeaderTimeout: r.readTimeout,
		DisableKeepAlives:     true,
	}}
}

func (r *tokenRequest) build(ctx context.Context) (*http.Request, error) {
	form := url.Values{"grant_type": {clientCredentials}}
	maps.Copy(form, r.params) // unlike in Kafka, the scope is always URL-encoded
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.url, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if r.acceptJSON {
		req.Header.Set("Accept", "application/json")
	}
	if r.urlencode {
		req.SetBasicAuth(javaURLEncode(r.id), javaURLEncode(r.secret))
	} else {
		req.SetBasicAuth(r.id, r.secret)
	}
	return req, nil
}

// javaURLEncode encodes like Java's URLEncoder, which differs from Go in two characters. That matters to an endpoint
// that does not decode the credentials.
func javaURLEncode(s string) string {
	return strings.NewReplacer("%2A", "*", "~", "%7E").Replace(url.QueryEscape(s))
}

func (c *tokenClient) token(ctx context.Context) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().Before(c.renewAt) {
		return c.cachedToken, nil
	}
	t, err := c.fetch(ctx)
	if _, untrusted := errors.AsType[x509.UnknownAuthorityError](err); untrusted {
		return "", fmt.Errorf("%w; check the token endpoint's certificate, and %s in sasl.jaas.config", err, c.request.trustStore)
	}
	_, wrongHost := errors.AsType[x509.HostnameError](err)
	if wrongHost || Unreachable(err) || errors.Is(err, http.ErrSchemeMismatch) {
		return "", fmt.Errorf("%w; check the URL, and that the token endpoint is running", err)
	}
	if err != nil {
		return "", err
	}
	now := time.Now()
	c.cachedToken = t.text
	c.renewAt = now.Add(t.lifetime(now) / 5 * 4)
	return c.cachedToken, nil
}

// fetch requests a token and retries transient errors.
// The pause starts at firstBackoff and doubles, with jitter. No attempt starts after retryFor.
func (c *tokenClient) fetch(ctx context.Context) (issuedToken, error) {
	policy := backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(c.request.firstBackoff),
		backoff.WithMultiplier(2),
		backoff.WithMaxElapsedTime(c.request.retryFor),
	)
	tried := attemptsOf(ctx)
	tried.awaitCredentials("the token endpoint")
	var retried error
	token, err := backoff.RetryNotifyWithData(func() (issuedToken, error) {
		token, err := c.fetchOnce(ctx)
		if urlErr, ok := errors.AsType[*url.Error](err); ok {
			err = urlErr.Err // leave out the URL, which may contain a secret
		}
		if lookup, ok := errors.AsType[*net.DNSError](err); ok {
			lookup.Name = "of the host" // a name that does not resolve may be a part of such a secret
		}
		if err == nil || !isTransient(err) {
			tried.setCredentialsError(nil)
			return token, backoff.Permanent(err)
		}
		if ctx.Err() == nil {
			tried.setCredentialsError(&CredentialsError{text: "the last token request failed: " + err.Error()})
		}
		return token, err
	}, backoff.WithContext(policy, ctx), func(err error, _ time.Duration) { retried = err })
	if err != nil && ctx.Err() != nil { // the endpoint's last answer explains more than "context canceled"
		err = cmp.Or(retried, err)
	}
	return token, err
}

func (c *tokenClient) fetchOnce(ctx context.Context) (issuedToken, error) {
	req, err := c.request.build(ctx)
	if err != nil {
		return issuedToken{}, err
	}
	// The transport's timeouts cover neither the TLS handshake nor the body of the response.
	client := http.Client{Transport: c.transport, Timeout: c.request.connectTimeout + c.request.readTimeout}
	resp, err := client.Do(req)
	if err != nil {
		return issuedToken{}, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, textfile.MaxFileSize))
	if err != nil {
		return issuedToken{}, err
	}
	return parseTokenResponse(resp.StatusCode, body, c.request.acceptIDToken)
}

// isTransient reports whether a token request is worth repeating. That is so after a network error other than an
// untrusted certificate, and after some HTTP statuses.
func isTransient(err error) bool {
	if response, ok := errors.AsType[*noTokenError](err); ok {
		return response.transient()
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return !untrusted
}
