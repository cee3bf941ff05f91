package connect

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
)

// takenIn has the ways in which a value can be followed by a secret.
var takenIn = []string{
	` sasl.jaas.config=` + plainModule + ` required username="ann" password="Hunter2";`,
	`\nacks=all\nclient.id=orders\nssl.key.password=Hunter2`, // echo without -e
	" \\\n  ssl.keystore.password = Hunter2",
	"sasl.password=Hunter2",
	" sasl.jaas.config: M required password=Hunter2;",
	" ssl.truststore.password Hunter2",
}

func settingsOf(t *testing.T, properties string) (settings, error) {
	t.Helper()
	return (&Flags{configFile: writeFile(t, properties)}).loadSettings()
}

func assertExplained(t *testing.T, err error, source, cause string) {
	t.Helper()
	require.ErrorContains(t, err, cause)
	assert.True(t, strings.HasPrefix(err.Error(), source), err)
	assert.NotRegexp(t, "(?i)hunter2|missing", err.Error())
}

func TestAnErrorNamesTheKeyAndLineButNoValue(t *testing.T) {
	const provider = "config.providers=file\nconfig.providers.file.class=" + providerPackage + "FileConfigProvider\n"
	for _, tt := range []struct{ file, key, cause string }{
		{"security.protocol=SASL_SSL\nsasl.mechanism=PLAIN%s", "sasl.mechanism", "must be one of"},
		{"bootstrap.servers=a.example.com:9092%s", "bootstrap.servers", "must be host:port"},
		{"security.protocol=SSL%s", "security.protocol", "must be PLAINTEXT"},
		{"security.protocol=SSL\nssl.truststore.location=missing.p12%s", "ssl.truststore.location", "unable to read"},
		{"security.protocol=SSL\nssl.keystore.location=missing.p12%s", "ssl.keystore.location", "unable to read"},
		{provider + "ssl.key.password=${file:missing%s ssl.keystore.password=${file:b:c}", "ssl.key.password", "unable to read"},
		{"security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\n" + endpointKey + "=https://localhost:1%s", endpointKey, "must begin with"},
	} {
		for _, rest := range takenIn {
			if strings.HasPrefix(tt.file, provider) && strings.Contains(rest, ":") {
				continue // the colon ends the path
			}
			_, err := settingsOf(t, fmt.Sprintf(tt.file, rest))
			assertExplained(t, err, fmt.Sprintf("--command-config: line %d: %s: ", 1+strings.Count(tt.file, "\n"), tt.key), tt.cause)
		}
	}
}

func TestAnErrorNamesTheFlagThatReplacedAKey(t *testing.T) {
	file := writeFile(t, fileLogin+"security.protocol=SASL_SSL\nbootstrap.servers=a:1")
	for source, f := range map[string]Flags{
		"--bootstrap-server: ":     {servers: "a:1,Hunter2"},
		"--sasl-mechanism: ":       {mechanism: "Hunter2"},
		"--tls-ca: ":               {caFile: "Hunter2"},
		"--tls-key: ":              {certFile: file, keyFile: "Hunter2"},
		"--tls-cert and --tls-key": {certFile: file, keyFile: file},
		"--sasl-password-file: ":   {user: "ann", passwordFile: "Hunter2"},
	} {
		f.configFile = file
		_, err := f.loadSettings()
		assertExplained(t, err, source, "")
	}
}

func TestAnErrorOfACredentialsProviderOmitsAnotherSetting(t *testing.T) {
	t.Setenv("AWS_CONFIG_FILE", writeFile(t, ""))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", writeFile(t, ""))
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	for _, tt := range []struct{ file, key, cause string }{
		{"sasl.mechanism=OAUTHBEARER\n" + endpointKey + "=file:/missing" + takenIn[0], endpointKey, "unable to read"},
		{"sasl.mechanism=OAUTHBEARER\n" + endpointKey + "=file://missingsasl.password=a/Hunter2", endpointKey, "unable to read"},
		{"sasl.mechanism=OAUTHBEARER\n" + endpointKey + "=file://missingsasl.password=a/Hunter2ssl.key.password=b", endpointKey, "unable to read"},
		{"sasl.mechanism=AWS_MSK_IAM\nsasl.jaas.config=M required awsProfileName=prodsasl.password=Hunter2;", "sasl.jaas.config", "awsProfileName names no profile"},
	} {
		s, err := settingsOf(t, "security.protocol=SASL_SSL\n"+tt.file)
		require.NoError(t, err)
		_, _, err = s.sasl.Authenticate(t.Context(), "localhost:1")
		assertExplained(t, err, "--command-config: line 3: "+tt.key, tt.cause)
	}
}

func TestAnErrorOfTheTokenRequestOmitsAnotherSettingInItsHost(t *testing.T) {
	for _, url := range []string{"https://example.comsasl.password=Hunter2", "https://example.comsasl.password=a@Hunter2/b"} {
		client := (&tokenRequest{url: url, retryFor: 1}).client(nil)
		client.transport.Proxy = nil
		client.transport.DialContext = func(_ context.Context, _, addr string) (net.Conn, error) {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Name: addr, Err: "no such host"}}
		}
		_, err := client.token(t.Context())
		assertExplained(t, err, "", "no such host")
		assert.True(t, Unreachable(err))
	}
}

func TestBootstrapServersTakesOnlyHostsWithPorts(t *testing.T) {
	s, err := settingsOf(t, "bootstrap.servers=a_1.example.com:9092,\tSASL_SSL://10.0.0.1:9093 [fe80::1%eth0]:1,")
	require.NoError(t, err)
	assert.Equal(t, []string{"a_1.example.com:9092", "10.0.0.1:9093", "[fe80::1%eth0]:1"}, s.seeds)
	for _, value := range []string{"Hunter2", "ann:Hunter2", "ann:Hunter2@a:1", "SHVudGVyMg==:1"} {
		_, err := settingsOf(t, "bootstrap.servers=a:1,"+value)
		assertExplained(t, err, "--command-config: line 1: bootstrap.servers", "address number 2 must be host:port")
	}
}

func TestBootstrapServersWithOnlyAnotherSettingDoesNotSelectTheDefaultAddress(t *testing.T) {
	for _, own := range []string{"", ", ", "\\\n"} {
		file := "bootstrap.servers=" + own + "sasl.password=Hunter2"
		_, err := settingsOf(t, file)
		assertExplained(t, err, "--command-config: line 1: bootstrap.servers", "must be host:port")

		s, err := (&Flags{configFile: writeFile(t, file), servers: "localhost:1"}).loadSettings()
		require.NoError(t, err, "the flag takes precedence")
		assert.Empty(t, s.warnings)
	}
}

func TestValuesThatOnlyResembleSeveralSettingsAreUsedWhole(t *testing.T) {
	const password = "a sasl.password=b"
	ca := issueCert(t, nil)
	user := issueCert(t, ca)
	caFile := filepath.Join(t.TempDir(), "team.name=orders.pem")
	require.NoError(t, os.WriteFile(caFile, []byte(ca.certPEM), 0o600))
	for _, file := range []string{
		"bootstrap.servers=" + startTLSBroker(t, ca, net.IPv4(127, 0, 0, 1)) + "\nsecurity.protocol=SSL\n" +
			"ssl.truststore.location=" + filepath.ToSlash(caFile) + "\nssl.keystore.key=" + multilineValue(user.certPEM+user.keyPEM),
		"bootstrap.servers=" + startBroker(t, kfake.EnableSASL(), kfake.Superuser("PLAIN", "ann", password)) + "\nsecurity.protocol=SASL_PLAINTEXT\n" +
			"sasl.mechanism=PLAIN\nsasl.jaas.config=" + plainModule + ` required username="ann" password="` + password + `";`,
	} {
		assert.NoError(t, tryConnect(t, "--command-config", writeFile(t, file)))
	}
}
