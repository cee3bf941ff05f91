package connect

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"software.sslmate.com/src/go-pkcs12"
)

func strimziFile(options string) string {
	return oauthLines + handlerKey + "=" + strimziHandler + "\n" + oauthModule +
		`oauth.token.endpoint.uri="` + exampleURL + `" oauth.client.id="ops" oauth.client.secret="hunter2" ` + options + ";\n"
}

func strimziLoginCases(t *testing.T) []loginCase {
	t.Helper()
	return []loginCase{
		{
			name: "the manual's example", file: strings.Replace(manualExample(t, "### Strimzi"), "/etc/kafka/login-ca.pem", storesDir+"ca.pem", 1),
			request: "kcfg:... map[grant_type:[client_credentials] scope:[kafka]]",
		},
		{name: "harmless options", file: strimziFile(`oauth.username.claim="a" oauth.client.credentials.grant.type="client_credentials" oauth.read.timeout.seconds="5"`)},
		{
			name: "scope and audience", file: strimziFile(`oauth.scope=" a  b+c" oauth.audience=""`),
			request: "ops:hunter2 map[audience:[] grant_type:[client_credentials] scope:[ a  b+c]]",
		},
		{
			name: "encoded and not trimmed", file: strimziFile(`oauth.client.id=" o:ps" oauth.client.secret="\u00e9+~*% "`),
			request: "+o%3Aps:%C3%A9%2B%7E*%25+ map[grant_type:[client_credentials]]",
		},
		{name: "an empty secret", file: strimziFile(`oauth.client.secret=""`), request: "ops: map[grant_type:[client_credentials]]"},
		{name: "no Accept header", file: strimziFile(`oauth.include.accept.header="No"`), request: usualRequest + " without Accept"},
		{name: "an extension", file: strimziFile(`oauth.sasl.extension.poolId="a b"`), extensions: "poolId=a b\x01"},
		{name: "an invalid extension", file: strimziFile(`oauth.sasl.extension.pool_id="hunter2"`), err: "oauth.sasl.extension.pool_id"},
		{name: "a reserved extension", file: strimziFile(`oauth.sasl.extension.auth="a"`), err: "oauth.sasl.extension.auth"},
		{name: "only id_token", file: strimziFile(""), response: `{"id_token":"JWT"}`, err: "without an access_token"},
		{name: "a comment after a value", file: strimziFile(`oauth.client.id=alice//old oauth.client.id=hunter2`), err: "put the value in quotes"},
		{name: "an empty extension", file: strimziFile(`oauth.sasl.extension.pool=""`), err: "oauth.sasl.extension.pool"},
		{
			name: "Kafka's settings",
			file: strimziFile(`clientId="a" clientSecret="hunter22" scope="a" extension_a="b" ssl.truststore.location="hunter2"`) +
				"sasl.oauthbearer.client.credentials.client.id=a\nsasl.oauthbearer.expected.issuer=a\nsasl.login.read.timeout.ms=1\n" + endpointKey + "=file:hunter2",
			warnings: []string{
				"sasl.oauthbearer.expected.issuer ", "sasl.login.read.timeout.ms ", "sasl.oauthbearer.client.credentials.client.id ", endpointKey,
				"option clientId ", "option clientSecret ", "option extension_a ", "option scope ", "option ssl.truststore.location ",
			},
		},
		{
			name: "Kafka's secret is no fallback", file: strings.Replace(strimziFile(""), strimziSecret, "clientSecret", 1),
			warnings: []string{"option clientSecret "}, err: "requires oauth.client.secret",
		},
		{
			name: "options that the secret takes precedence over", file: strimziFile(`oauth.client.assertion="hunter2" oauth.password.grant.password="hunter2"`),
			warnings: []string{"option oauth.client.assertion ", "option oauth.password.grant.password "},
		},
		{name: "a file as the endpoint", file: strimziFile(`oauth.token.endpoint.uri="file:/hunter2"`), err: "must begin with https: or http:"},
		{name: "another mechanism", file: strimziFile(`username="a" password="hunter2"`) + "sasl.mechanism=PLAIN", err: "requires sasl.mechanism=OAUTHBEARER"},
		{name: "in another key", file: strimziFile("") + "sasl.client.callback.handler.class=" + strimziHandler, err: "cannot run Java classes"},
	}
}

func TestStrimziFilesAuthenticateOrNameTheProblem(t *testing.T) {
	checkLogins(t, strimziLoginCases(t))
}

func TestStrimzisTimeoutsAreInSeconds(t *testing.T) {
	options := map[string]string{strimziEndpoint: exampleURL, strimziID: "a", strimziSecret: "b", strimziReadTimeout: "5"}
	client, err := newStrimziTokenClient(options, new(warnings))
	require.NoError(t, err)
	assert.Equal(t, 5*time.Second, client.request.readTimeout)
	assert.Equal(t, time.Minute, client.request.connectTimeout)
}

func TestAPasswordReplacesStrimzisHandlerOnlyWithAMechanism(t *testing.T) {
	flags := Flags{configFile: writeFile(t, strimziFile("")), user: "alice", passwordFile: writeFile(t, "hunter2")}
	_, err := flags.loadSettings()
	require.ErrorContains(t, err, "add --sasl-mechanism")
	flags.mechanism = "PLAIN"
	s, err := flags.loadSettings()
	require.NoError(t, err)
	assert.Equal(t, "PLAIN", s.sasl.Name())
}

func TestStrimzisOtherGrantsAreRefusedByName(t *testing.T) {
	refused := func(name, file string) {
		s, err := (&Flags{configFile: writeFile(t, file)}).loadSettings()
		require.ErrorContains(t, err, "selected by "+name+" is not supported")
		assert.NotContains(t, err.Error(), "hunter2")
		assert.Empty(t, s.warnings)
	}
	alone := func(name string) string {
		return oauthLines + handlerKey + "=" + strimziHandler + "\n" + oauthModule + name + `="hunter2";`
	}
	for _, name := range []string{
		"oauth.access.token", "oauth.access.token.location", "oauth.refresh.token", "oauth.refresh.token.location",
		"oauth.password.grant.username", "oauth.client.credentials.grant.type",
	} {
		refused(name, alone(name))
		refused(name, strimziFile(name+`="hunter2"`))
		refused(name, strimziFile(name+`=""`))
	}
	for _, name := range []string{"oauth.client.assertion", "oauth.client.assertion.location"} {
		refused(name, alone(name))
	}
}

func TestAVariableThatStrimziWouldPreferCausesAWarning(t *testing.T) {
	for assignment, warns := range map[string]bool{
		"OAUTH_CLIENT_ID=hunter2":                         true,
		"oauth.client.id=hunter2":                         true,
		"OAUTH_SCOPE=":                                    true,
		"OAUTH_REFRESH_TOKEN_LOCATION=hunter2":            true,
		"OAUTH_SSL_TRUSTSTORE_LOCATION=hunter2":           true,
		"OAUTH_SASL_EXTENSION_POOLID=hunter2":             true,
		"KAFKA_OPTS=-Xmx1g -Doauth.client.id=hunter2":     true,
		"JAVA_TOOL_OPTIONS=-Doauth.access.token=hunter2":  true,
		"OAUTH_CLIENT_ID=ops":                             false, // as in the file
		"OAUTH_SASL_EXTENSION_OTHER=hunter2":              false,
		"OAUTH_JWKS_ENDPOINT_URI=hunter2":                 false,
		"KAFKA_OPTS=-Doauth.client.identity=hunter2 -Da=": false,
	} {
		t.Run(assignment, func(t *testing.T) {
			variable, value, _ := strings.Cut(assignment, "=")
			t.Setenv(variable, value)
			c := loginCase{name: "Strimzi", file: strimziFile(`oauth.sasl.extension.poolId="a"`), extensions: "poolId=a\x01"}
			if warns {
				c.warnings = []string{"variable " + variable + " would override"}
			}
			checkLogins(t, []loginCase{c, {name: "Kafka", file: kafkaFile("")}})
		})
	}
}

// privateCACases returns cases for an endpoint whose certificate is from ca, and cases for an endpoint whose
// certificate also lacks the endpoint's address.
func privateCACases(t *testing.T, ca *testCert) (rightHost, wrongHost []loginCase) {
	t.Helper()
	p12, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca.cert}, "hunter2")
	require.NoError(t, err)
	location := func(content string) string { return ` oauth.ssl.truststore.location="` + writeFile(t, content) + `"` }
	const asPEM, anyHost = ` oauth.ssl.truststore.type="pem"`, ` oauth.ssl.endpoint.identification.algorithm=""`
	const untrusted = "certificate, and oauth.ssl.truststore.location"
	otherCA := issueCert(t, nil).certPEM
	oneLine := `"` + strings.ReplaceAll(ca.certPEM, "\n", `\\n`) + `"`
	inline := " oauth.ssl.truststore.certificates=" + oneLine
	rightHost = []loginCase{
		{name: "PEM file", file: strimziFile(location(ca.certPEM) + asPEM)},
		{name: "PKCS12", file: strimziFile(location(string(p12)) + ` oauth.ssl.truststore.password="hunter2" oauth.ssl.truststore.type="PKCS12"`)},
		{name: "wrong password", file: strimziFile(location(string(p12)) + ` oauth.ssl.truststore.password="hunter22"`), err: "password incorrect"},
		{name: "inline PEM takes precedence", file: strimziFile(inline + location(otherCA) + asPEM)},
		{name: "inline PEM without its type", file: strimziFile(inline), warnings: []string{"oauth.ssl.truststore.type is not PEM"}, err: untrusted},
		{name: "empty location", file: strimziFile(` oauth.ssl.truststore.location=""`), err: "is empty"},
		{name: "another CA", file: strimziFile(location(otherCA) + asPEM), err: untrusted},
		{name: "the brokers' trust store", file: strimziFile("") + "ssl.truststore.location=" + writeFile(t, ca.certPEM), err: untrusted},
		{name: "inline PEM with Kafka's handler", file: kafkaFile(`ssl.truststore.type="PEM" ssl.truststore.certificates=` + oneLine)},
	}
	wrongHost = []loginCase{
		{name: "wrong host", file: strimziFile(inline + asPEM), err: "127.0.0.1"},
		{name: "any algorithm verifies the host", file: strimziFile(inline + asPEM + ` oauth.ssl.endpoint.identification.algorithm="none"`), err: "127.0.0.1"},
		{name: "any host", file: strimziFile(inline + asPEM + anyHost)},
		{name: "any host from another CA", file: strimziFile(location(otherCA) + asPEM + anyHost), err: untrusted},
	}
	return rightHost, wrongHost
}

func (e *tokenEndpoint) startWithCert(leaf *testCert) {
	e.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{leaf.cert.Raw}, PrivateKey: leaf.key}}}
	e.StartTLS()
}

func TestTheTokenEndpointIsVerifiedWithItsOwnTrustStore(t *testing.T) {
	ca := issueCert(t, nil)
	rightHost, wrongHost := privateCACases(t, ca)
	for leaf, cases := range map[*testCert][]loginCase{issueCert(t, ca, net.IPv4(127, 0, 0, 1)): rightHost, issueCert(t, ca): wrongHost} {
		for _, c := range cases {
			t.Run(c.name, func(t *testing.T) {
				e := newTokenEndpoint(t, &c)
				e.startWithCert(leaf)
				c.check(t, e)
			})
		}
	}
}

func TestARenewerFollowsTheTokenEndpointsTrustStore(t *testing.T) {
	ca := issueCert(t, nil)
	store := writeFile(t, issueCert(t, nil).certPEM)
	c := loginCase{file: strimziFile(`oauth.ssl.truststore.location="` + store + `"`)}
	e := newTokenEndpoint(t, &c)
	e.startWithCert(issueCert(t, ca, net.IPv4(127, 0, 0, 1)))
	r := &renewer{flags: &Flags{configFile: e.writeFile(t, &c)}}
	var err error
	r.last, err = r.flags.loadSettings()
	require.NoError(t, err)
	_, _, err = r.Authenticate(t.Context(), "")
	require.ErrorContains(t, err, "unknown authority")

	require.NoError(t, os.WriteFile(store, []byte(ca.certPEM), 0o600))
	for _, want := range []string{usualRequest, ""} { // the second login uses the cached token
		_, _, err = r.Authenticate(t.Context(), "")
		require.NoError(t, err)
		assert.Equal(t, want, e.takeRequest())
	}
}
