package connect

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

const (
	oauthLines   = "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n"
	oauthModule  = "sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required "
	kafkaHandler = handlerKey + "=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler\n"
	exampleURL   = "https://login.example.com/token"
	usualRequest = "ops:hunter2 map[grant_type:[client_credentials]]"
)

func jwtWith(claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	return encode([]byte(`{"alg":"RS256"}`)) + "." + encode([]byte(claims)) + "." + encode([]byte("signature"))
}

var testJWT = jwtWith(`{"sub":"ops","exp":4102444800.5}`)

// loginCase is a properties file, the response of its token endpoint, and the expected outcome.
type loginCase struct {
	name     string
	file     string // exampleURL stands for the endpoint
	response string // JWT stands for testJWT; the default is a usual response
	status   int
	mimeType string // by default, the response has no Content-Type

	request    string // the default is usualRequest
	extensions string
	err        string
	warnings   []string
}

// tokenEndpoint answers as a loginCase says, and records the last request.
type tokenEndpoint struct {
	*httptest.Server

	mu      sync.Mutex
	request string
}

// newTokenEndpoint returns an endpoint that has yet to be started.
func newTokenEndpoint(t *testing.T, c *loginCase) *tokenEndpoint {
	t.Helper()
	e := new(tokenEndpoint)
	e.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e.mu.Lock()
		defer e.mu.Unlock()
		id, secret, _ := r.BasicAuth()
		assert.NoError(t, r.ParseForm())
		e.request = fmt.Sprintf("%s:%s %v", id, secret, r.PostForm)
		if r.Header.Get("Accept") != "application/json" {
			e.request += " without Accept"
		}
		w.Header()["Content-Type"] = strings.Fields(c.mimeType)
		w.WriteHeader(cmp.Or(c.status, http.StatusOK))
		fmt.Fprint(w, strings.ReplaceAll(cmp.Or(c.response, `{"access_token":"JWT","expires_in":300}`), "JWT", testJWT))
	}))
	e.Config.ErrorLog = log.New(io.Discard, "", 0) // failed handshakes
	t.Cleanup(e.Close)
	return e
}

func (e *tokenEndpoint) takeRequest() (request string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	request, e.request = e.request, ""
	return request
}

func (e *tokenEndpoint) writeFile(t *testing.T, c *loginCase) string {
	t.Helper()
	return writeFile(t, strings.ReplaceAll(c.file, exampleURL, e.URL))
}

func (c *loginCase) firstMessage() string {
	return "n,,\x01auth=Bearer " + testJWT + "\x01" + c.extensions + "\x01"
}

// check starts a SASL exchange with the case's file, and compares the outcome.
func (c *loginCase) check(t *testing.T, e *tokenEndpoint) {
	t.Helper()
	s, err := (&Flags{configFile: e.writeFile(t, c)}).loadSettings()
	var first []byte
	if err == nil {
		_, first, err = s.sasl.Authenticate(t.Context(), "")
	}
	assert.NotContains(t, fmt.Sprint(err, s.warnings), "hunter2")
	require.Len(t, s.warnings, len(c.warnings))
	for i, want := range c.warnings {
		assert.Contains(t, s.warnings[i], want)
	}
	if c.err != "" {
		assert.ErrorContains(t, err, c.err)
		return
	}
	require.NoError(t, err)
	assert.Equal(t, cmp.Or(c.request, usualRequest), e.takeRequest())
	assert.Equal(t, c.firstMessage(), string(first))
}

func checkLogins(t *testing.T, cases []loginCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			e := newTokenEndpoint(t, &c)
			e.Start()
			c.check(t, e)
		})
	}
}

// manualExample returns the properties block that follows a heading of the manual.
func manualExample(t *testing.T, heading string) string {
	t.Helper()
	page, err := os.ReadFile("../../../../docs/authentication.md")
	require.NoError(t, err)
	example := strings.ReplaceAll(string(page), "\r\n", "\n")
	for _, marker := range []string{"\n" + heading + "\n", "```properties\n"} {
		var found bool
		_, example, found = strings.Cut(example, marker)
		require.True(t, found, marker)
	}
	example, _, _ = strings.Cut(example, "```")
	return example
}

func kafkaFile(options string) string {
	return oauthLines + kafkaHandler + endpointKey + "=" + exampleURL + "\n" + oauthModule + `clientId="ops" clientSecret="hunter2" ` + options + ";\n"
}

func kafkaLoginCases(t *testing.T) []loginCase {
	t.Helper()
	const urlencode, noToken = "sasl.oauthbearer.header.urlencode=true", "without an access_token"
	cases := []loginCase{
		{
			name: "the manual's example", file: manualExample(t, "## OAuth"),
			request: "kcfg:... map[grant_type:[client_credentials] scope:[kafka]]", extensions: "logicalCluster=lkc-1\x01",
		},
		{name: "spaces", file: kafkaFile(`clientId=" ops " clientSecret="\thunter2 " scope=" "`)},
		{name: "a no-break space", file: kafkaFile(`clientSecret="a\u00a0"`), request: "ops:a\u00a0 map[grant_type:[client_credentials]]"},
		{name: "a blank secret", file: kafkaFile(`clientSecret=" "`), err: "clientSecret are required"},
		{name: "not encoded", file: kafkaFile(`clientSecret="a+ ~*/"`), request: "ops:a+ ~*/ map[grant_type:[client_credentials]]"},
		{name: "encoded", file: kafkaFile(`clientSecret="a+ ~*/ "`) + urlencode, request: "ops:a%2B+%7E*%2F map[grant_type:[client_credentials]]"},
		{
			name: "unknown options", file: kafkaFile(`oauth.scope="hunter2" clientid="hunter2" ssl.truststore.path="hunter2" ssl.protocol="TLSv1.3"`),
			warnings: []string{"option clientid ", "option oauth.scope ", "option ssl.truststore.path "},
		},
		{
			name: "Strimzi's options without its handler", file: oauthLines + kafkaHandler + oauthModule + `oauth.token.endpoint.uri="hunter2";`,
			warnings: []string{"option oauth.token.endpoint.uri "}, err: strimziHandler,
		},
		{name: "created", status: http.StatusCreated},
		{name: "JSON as HTML", mimeType: "text/html"},
		{name: "JSON as a form", mimeType: "application/x-www-form-urlencoded"},
		{name: "only id_token", response: `{"id_token":"JWT"}`},
		{name: "both tokens", response: `{"access_token":"JWT","id_token":"other","Access_Token":"other"}`},
		{name: "spaces around the token", response: `{"access_token":" JWT\n"}`},
		{name: "a repeated field", response: `{"access_token":"other","access_token":"JWT"}`},
		{name: "odd fields", response: `{"access_token":"JWT","token_type":1,"refresh_token":{},"scope":["a"],"error":"invalid_client","error_uri":0}`},
		{name: "trailing text", response: "\n" + `{"access_token":"JWT"} and more`},
		{name: "no token", response: `{"access_token":" ","id_token":1,"token":"hunter2"}`, err: noToken},
		{name: "an unknown resource", status: http.StatusBadRequest, response: `{"error":"invalid_resource"}`, err: "invalid_resource; check the scope"},
		{name: "an array", response: `[{"access_token":"JWT"}]`, err: noToken},
		{name: "a web page", response: `<html>hunter2</html>`, err: noToken},
		{name: "a token in an error", status: http.StatusBadRequest, err: "400 Bad Request"},
	}
	for _, value := range []string{`""`, `" "`, `null`, `1`, `{}`} {
		cases = append(cases, loginCase{name: "access_token " + value, response: `{"id_token":"JWT","access_token":` + value + `}`})
	}
	for _, value := range []string{`3598.997312`, `"3599"`, `"1.5"`, `"soon"`, `""`, `null`, `true`, `0`, `-1`, `3.6e3`, `1e999`, `99999999999999999999`, `{}`, `[1]`} {
		cases = append(cases, loginCase{name: "expires_in " + value, response: `{"access_token":"JWT","expires_in":` + value + `}`})
	}
	for i := range cases {
		cases[i].file = cmp.Or(cases[i].file, kafkaFile(""))
	}
	return cases
}

func TestOAuthFilesAuthenticateOrNameTheProblem(t *testing.T) {
	checkLogins(t, kafkaLoginCases(t))
}

func TestTheSameOAuthFilesAuthenticateWithKafkasOwnClasses(t *testing.T) {
	if _, requested := kafkatest.RequestedVersion(); !requested {
		t.Skip("needs Kafka's jars: set REQUIRE_KAFKA=1")
	}
	cases := kafkaLoginCases(t)
	var endpoints []*tokenEndpoint
	var paths []string
	for i := range cases {
		e := newTokenEndpoint(t, &cases[i])
		e.Start()
		endpoints = append(endpoints, e)
		paths = append(paths, e.writeFile(t, &cases[i]))
	}
	java, err := kafkatest.Java(t.Context(), append([]string{"-XX:TieredStopAtLevel=1", "testdata/Login.java"}, paths...)...)
	require.NoError(t, err)
	out, err := java.CombinedOutput()
	require.NoError(t, err, string(out))
	for i, c := range cases {
		result, err := os.ReadFile(paths[i] + ".result")
		require.NoError(t, err)
		if c.err != "" {
			assert.Contains(t, string(result), "Exception", c.name)
			continue
		}
		assert.Equal(t, cmp.Or(c.request, usualRequest), endpoints[i].takeRequest(), c.name)
		assert.Equal(t, strings.TrimRight(c.firstMessage(), "\x01"), strings.TrimRight(string(result), "\x01"), c.name)
	}
}

func TestOAuthAcceptsSomeFilesAndResponsesThatKafkaRejects(t *testing.T) {
	checkLogins(t, []loginCase{
		{name: "no handler", file: strings.Replace(kafkaFile(""), kafkaHandler, "", 1)},
		{name: "a form", file: kafkaFile(""), response: "access_token=JWT&expires_in=300", mimeType: "text/plain"},
		{name: "a secret with a space and no quotes", file: kafkaFile(`clientSecret=a hunter2==`), request: "ops:a map[grant_type:[client_credentials]]", warnings: []string{"secret without quotes"}},
		{name: "another case", file: kafkaFile(""), response: `{"Access_Token":"JWT"}`},
		{name: "a byte order mark", file: kafkaFile(""), response: "\ufeff" + `{"access_token":"JWT"}`},
	})
}

func TestAnErrorOmitsTheURLOfTheTokenEndpoint(t *testing.T) {
	c := loginCase{file: kafkaFile("") + endpointKey + "=" + exampleURL + "/?key=hunter2\nsasl.login.retry.backoff.max.ms=1", err: "dial tcp"}
	e := newTokenEndpoint(t, &c)
	e.Start()
	e.Close()
	c.check(t, e)
}

func TestACanceledLoginNamesTheEndpointsLastAnswer(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var requests atomic.Int32
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 2 {
			cancel()
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer endpoint.Close()
	s, err := (&Flags{configFile: writeFile(t, strings.ReplaceAll(kafkaFile(""), exampleURL, endpoint.URL))}).loadSettings()
	require.NoError(t, err)
	_, _, err = s.sasl.Authenticate(ctx, "")
	assert.ErrorContains(t, err, "503")
}

func TestAdviceForRejectedCredentialsFitsTheMechanism(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	defer c.Close()
	c.ControlKey(int16(kmsg.SASLHandshake), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return req.ResponseKind(), nil, true
	})
	c.ControlKey(int16(kmsg.SASLAuthenticate), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return &kmsg.SASLAuthenticateResponse{Version: req.GetVersion(), ErrorCode: kerr.SaslAuthenticationFailed.Code}, nil, true
	})
	t.Setenv("AWS_REGION", "eu-west-1")
	for want, mechanism := range map[string]sasl.Mechanism{
		"user and password":     plain.Auth{User: "a", Pass: "b"}.AsMechanism(),
		"issuer, audience":      oauth.Auth{Token: "a"}.AsMechanism(),
		"kafka-cluster:Connect": aws.Auth{AccessKey: "a", SecretKey: "b"}.AsManagedStreamingIAMMechanism(),
	} {
		_, err := Open(t.Context(), []kgo.Opt{kgo.SeedBrokers(c.ListenAddrs()...), kgo.SASL(mechanism)})
		require.ErrorIs(t, err, kerr.SaslAuthenticationFailed)
		for _, text := range []string{err.Error(), errorHint(io.EOF, mechanism.Name())} {
			assert.Contains(t, text, want)
			assert.Equal(t, mechanism.Name() == "PLAIN", strings.Contains(text, "password"), text)
		}
	}
}
