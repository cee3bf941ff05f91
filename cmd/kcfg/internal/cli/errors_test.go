package cli

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOnlyATokenEndpointThatRejectsTheCredentialsExitsWith3(t *testing.T) {
	c, err := kfake.NewCluster(kfake.NumBrokers(1))
	require.NoError(t, err)
	defer c.Close()
	c.ControlKey(int16(kmsg.SASLHandshake), func(req kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		return req.ResponseKind(), nil, true // accept OAUTHBEARER
	})
	const down = 0
	for status, want := range map[int]int{http.StatusUnauthorized: exitNotAuthorized, http.StatusServiceUnavailable: exitFailed, down: exitFailed} {
		endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		if status == down {
			endpoint.Close()
		}
		file := filepath.Join(t.TempDir(), "client.properties")
		require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\n"+
			"sasl.login.retry.backoff.max.ms=1\nsasl.oauthbearer.token.endpoint.url=%s\n"+
			"sasl.jaas.config=org.apache.kafka.Module required clientId=a clientSecret=b;", endpoint.URL), 0o600))
		for _, command := range []string{"clients", "serve"} {
			var out bytes.Buffer
			code := Run(t.Context(), &out, &out, []string{command, "--command-config", file, "--bootstrap-server", c.ListenAddrs()[0]})
			assert.Equal(t, want, code, out.String())
			assert.Contains(t, out.String(), "sasl.oauthbearer.token.endpoint.url")
		}
		endpoint.Close()
	}
}
