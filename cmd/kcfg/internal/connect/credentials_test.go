package connect

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// newAuthenticator returns a function that starts a SASL exchange with the given properties and returns the
// client's first message.
func newAuthenticator(t *testing.T, properties string) func() (string, error) {
	t.Helper()
	f := &Flags{configFile: writeFile(t, "security.protocol=SASL_SSL\n"+properties)}
	s, err := f.loadSettings()
	require.NoError(t, err)
	r := &renewer{flags: f, last: s}
	return func() (string, error) {
		// The host name is only signed. Nothing connects to it.
		_, first, err := r.Authenticate(t.Context(), "b-1.example.c2.kafka.eu-west-1.amazonaws.com:9098")
		return string(first), err
	}
}

func TestTokenIsFetchedAsInKafkaAndCachedWhileValid(t *testing.T) {
	var issued atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if id, secret, _ := r.BasicAuth(); id != "kcfg" || secret != "a+b/c" || r.FormValue("scope") != "kafka admin" || r.FormValue("grant_type") != "client_credentials" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, `{"error":"invalid_client","error_description":%q}`, secret)
			return
		}
		n := issued.Add(1)
		fmt.Fprintf(w, `{"access_token":"t%d","expires_in":%d}`, n, 3600*(n-1)-1) // the first token has already expired
	}))
	defer server.Close()
	common := "sasl.mechanism=OAUTHBEARER\nsasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler\n" + endpointKey + "=" + server.URL + "\nsasl.jaas.config=m required extension_logicalCluster='lkc-1' "
	for _, rest := range []string{
		`clientId="kcfg" clientSecret="a+b/c" scope="kafka admin";`,
		";\nsasl.oauthbearer.client.credentials.client.id=kcfg\nsasl.oauthbearer.client.credentials.client.secret=a+b/c\nsasl.oauthbearer.scope=kafka admin",
	} {
		issued.Store(0)
		authenticate := newAuthenticator(t, common+rest)
		for _, token := range []string{"t1", "t2", "t2"} {
			got, err := authenticate()
			require.NoError(t, err)
			assert.Equal(t, "n,,\x01auth=Bearer "+token+"\x01logicalCluster=lkc-1\x01\x01", got)
		}
	}
	_, err := newAuthenticator(t, common+"clientId=kcfg clientSecret=hunter2;")()
	require.ErrorContains(t, err, "401 Unauthorized invalid_client")
	assert.NotContains(t, err.Error(), "hunter2")
}

func TestTokenFileIsReadForEachAuthentication(t *testing.T) {
	path := writeFile(t, "")
	authenticate := newAuthenticator(t, "sasl.mechanism=OAUTHBEARER\n"+endpointKey+"=file://"+path)
	for _, token := range []string{"first", "second"} {
		require.NoError(t, os.WriteFile(path, []byte(token+"\r\n"), 0o600))
		got, err := authenticate()
		require.NoError(t, err)
		assert.Contains(t, got, "Bearer "+token+"\x01")
	}
}

// The signature must equal the one that AWS's signer computes.
func TestMSKAuthenticationUsesTheStandardAWSCredentials(t *testing.T) {
	for key, value := range map[string]string{
		"AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": writeFile(t, ""), "AWS_PROFILE": "", "AWS_SESSION_TOKEN": "",
		"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": "variable-secret",
		"AWS_SHARED_CREDENTIALS_FILE": writeFile(t, "[ops]\naws_access_key_id=profile\naws_secret_access_key=profile-secret\n"),
	} {
		t.Setenv(key, value)
	}
	for id, option := range map[string]string{"variable": "", "profile": `awsProfileName="ops"`} {
		got, err := newAuthenticator(t, "sasl.mechanism=AWS_MSK_IAM\nsasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler\n"+
			"sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required "+option+";")()
		require.NoError(t, err)
		var payload map[string]string
		require.NoError(t, json.Unmarshal([]byte(got), &payload))
		at, err := time.Parse("20060102T150405Z", payload["x-amz-date"])
		require.NoError(t, err)
		req, err := http.NewRequest(http.MethodGet, "kafka://"+payload["host"]+"/?Action=kafka-cluster:Connect&X-Amz-Expires=900", http.NoBody)
		require.NoError(t, err)
		signed, _, err := v4.NewSigner().PresignHTTP(t.Context(), aws.Credentials{AccessKeyID: id, SecretAccessKey: id + "-secret"},
			req, fmt.Sprintf("%x", sha256.Sum256(nil)), "kafka-cluster", "eu-west-1", at)
		require.NoError(t, err)
		assert.Regexp(t, "X-Amz-Signature="+payload["x-amz-signature"]+"$", signed)
	}
}

func TestAChangedCertificateIsReadAgain(t *testing.T) {
	ca := issueCert(t, nil)
	untrusted := issueCert(t, nil)
	f := &Flags{servers: startTLSBroker(t, ca, net.IPv4(127, 0, 0, 1)), caFile: writeFile(t, ca.certPEM), certFile: writeFile(t, untrusted.certPEM), keyFile: writeFile(t, untrusted.keyPEM)}
	opts, err := f.RenewingOptions()
	require.NoError(t, err)
	_, err = Open(t.Context(), opts)
	require.Error(t, err)
	assert.False(t, Unreachable(err))
	leaf := issueCert(t, ca)
	require.NoError(t, os.WriteFile(f.certFile, []byte(leaf.certPEM), 0o600))
	for _, key := range []string{leaf.keyPEM, "half written"} {
		require.NoError(t, os.WriteFile(f.keyFile, []byte(key), 0o600))
		cl, err := Open(t.Context(), opts)
		require.NoError(t, err)
		cl.Close()
	}
}

func TestErrorNamesAnUnsupportedMechanism(t *testing.T) {
	_, err := (&Flags{configFile: writeFile(t, "security.protocol=SASL_SSL\nsasl.mechanism=GSSAPI\nsasl.kerberos.service.name=kafka")}).Options()
	assert.ErrorContains(t, err, "GSSAPI, which is Kafka's default, is not supported")
}
