package connect

import (
	"crypto/tls"
	"crypto/x509"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
)

// securityOf returns the TLS configuration and the SASL mechanisms for a properties file and flags. It does
// not connect.
func securityOf(t *testing.T, properties string, args ...string) (*tls.Config, []sasl.Mechanism) {
	t.Helper()
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	f := AddFlags(fs)
	require.NoError(t, fs.Parse(append([]string{"--bootstrap-server", startBroker(t), "--command-config", writeFile(t, properties)}, args...)))
	opts, err := f.Options()
	require.NoError(t, err)
	cl, err := kgo.NewClient(opts...)
	require.NoError(t, err)
	defer cl.Close()
	cfg, _ := cl.OptValue(kgo.DialTLSConfig).(*tls.Config)
	mechanisms, _ := cl.OptValue(kgo.SASL).([]sasl.Mechanism)
	return cfg, mechanisms
}

const fileLogin = "sasl.mechanism=PLAIN\nsasl.jaas.config=" + plainModule + ` required username="file" password="one";` + "\n"

func TestFlagsAddToTheSecurityOfAFileAndNeverRemoveIt(t *testing.T) {
	cert := issueCert(t, nil)
	certFile, keyFile, password := writeFile(t, cert.certPEM), writeFile(t, cert.keyPEM), writeFile(t, "two")
	type layers struct{ tls, sasl bool }
	for protocol, file := range map[string]layers{
		"": {}, "PLAINTEXT": {}, "SSL": {tls: true}, "ssl": {tls: true}, "SASL_PLAINTEXT": {sasl: true}, "SASL_SSL": {true, true},
	} {
		for _, flags := range []struct {
			args []string
			adds layers
		}{
			{nil, layers{}},
			{[]string{"--tls"}, layers{tls: true}},
			{[]string{"--tls-ca", certFile}, layers{tls: true}},
			{[]string{"--tls-cert", certFile, "--tls-key", keyFile}, layers{tls: true}},
			{[]string{"--sasl-user", "flag", "--sasl-password-file", password}, layers{sasl: true}},
			{[]string{"--sasl-user", "flag", "--sasl-password-file", password, "--tls"}, layers{true, true}},
		} {
			cfg, mechanisms := securityOf(t, fileLogin+"security.protocol="+protocol, flags.args...)
			want := layers{file.tls || flags.adds.tls, file.sasl || flags.adds.sasl}
			assert.Equal(t, want, layers{cfg != nil, len(mechanisms) > 0}, "%s with %v", protocol, flags.args)
		}
	}
}

func TestFlagsReplaceTheCredentialsAndCAsOfAFile(t *testing.T) {
	fileCA, flagCA := issueCert(t, nil), issueCert(t, nil)
	file := fileLogin + "security.protocol=SASL_SSL\nssl.truststore.type=PEM\nssl.truststore.certificates=" + multilineValue(fileCA.certPEM)
	login := []string{"--sasl-user", "flag", "--sasl-password-file", writeFile(t, " two \n")}
	cfg, mechanisms := securityOf(t, file, append(login, "--tls-ca", writeFile(t, flagCA.certPEM))...)
	want := x509.NewCertPool()
	want.AddCert(flagCA.cert)
	assert.True(t, want.Equal(cfg.RootCAs))
	_, message, err := mechanisms[0].Authenticate(t.Context(), "")
	require.NoError(t, err)
	assert.Equal(t, "\x00flag\x00 two ", string(message), "the file's mechanism, and the password without its newline")

	_, mechanisms = securityOf(t, file, "--sasl-mechanism", "SCRAM-SHA-512")
	assert.Equal(t, "SCRAM-SHA-512", mechanisms[0].Name())
	_, mechanisms = securityOf(t, "", login...)
	assert.Equal(t, "SCRAM-SHA-256", mechanisms[0].Name())
}

func TestTLSVersionsAreThoseThatTheFileAllows(t *testing.T) {
	const v12, v13 = tls.VersionTLS12, tls.VersionTLS13
	for properties, want := range map[string][2]uint16{
		"":                                      {v12, v13},
		"ssl.enabled.protocols=TLSv1.1":         {v12, v13},
		"ssl.enabled.protocols=TLSv1.2":         {v12, v12},
		"ssl.enabled.protocols=TLSv1.3":         {v13, v13},
		"ssl.enabled.protocols=TLSv1.2,TLSv1.3": {v12, v13},
		"ssl.protocol=TLSv1.2":                  {v12, v12},
		"ssl.protocol=TLSv1.2\nssl.enabled.protocols=TLSv1.3":     {v13, v13},
		"ssl.cipher.suites=TLS_AES_128_GCM_SHA256":                {v13, v13},
		"ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256": {v12, v12},
	} {
		cfg, _ := securityOf(t, properties, "--tls")
		assert.Equal(t, want, [2]uint16{cfg.MinVersion, cfg.MaxVersion}, properties)
		assert.False(t, cfg.InsecureSkipVerify, properties)
	}
}

func TestAKeyThatJavaWouldIgnoreIsRefused(t *testing.T) {
	for _, line := range []string{
		"\ufeffsecurity.protocol=SSL", "Security.Protocol=SSL", "SECURITY_PROTOCOL=SSL", "\u00a0\u00a0security.protocol=SSL", "\u3000security.protocol=SSL",
		"security.protocol\u00a0=\u00a0SSL", "security.protocol\u00a0SSL", "secu\u200brity.protocol=SSL", `"security.protocol": "SSL"`,
		"Bootstrap.Servers=a:1", "SSL.truststore.location=a",
		"\u00a0 \u00a0 security.protocol=SSL", "\u00a0 bootstrap.servers : a:1", "\u200b\tssl.truststore.location a",
	} {
		_, err := settingsOf(t, "\ufeffacks=1\n"+line)
		assert.ErrorContains(t, err, "--command-config: line 2: the key must be exactly", line)
	}
	s, err := settingsOf(t, "Acks=1\nSecurity.Level=high\nproducer.security.protocol=SSL\nsecurity.protocol=PLAINTEXT\n"+fileLogin)
	require.NoError(t, err)
	assert.Empty(t, s.warnings)
}

func TestASettingThatWasDisabledOnPurposeIsIgnored(t *testing.T) {
	for _, line := range []string{
		"bootstrap.servers2=b:1", "bootstrap.servers.1=b:1", ";bootstrap.servers=b:1", "//bootstrap.servers=b:1",
		"\u00a0#bootstrap.servers=b:1", "\u00a0 # bootstrap.servers=b:1", "\u00a0",
	} {
		s, err := settingsOf(t, "bootstrap.servers=a:1\n"+line)
		require.NoError(t, err, line)
		assert.Equal(t, []string{"a:1"}, s.seeds, line)
	}
}

func TestASettingThatWasAppendedToUTF16IsRefused(t *testing.T) {
	for _, line := range []string{"security.protocol=SSL\r\n", "security.protocol=SSL \r\n"} {
		_, err := settingsOf(t, "\xff\xfea\x00=\x001\x00\r\x00\n\x00"+line)
		assert.ErrorContains(t, err, "line 2: the text is not valid UTF-8; save the file as UTF-8", line)
	}
}

func TestSecuritySettingsWithoutAProtocolCauseAWarning(t *testing.T) {
	for _, file := range []string{fileLogin, "securty.protocol=SSL\nssl.truststore.location=a", "client.id=a security.protocol=SSL", "KAFKA_SECURITY_PROTOCOL=SSL"} {
		s, err := settingsOf(t, file)
		require.NoError(t, err)
		require.Len(t, s.warnings, 1, file)
		assert.Contains(t, s.warnings[0], "security.protocol is not set")

		s, _ = (&Flags{configFile: writeFile(t, file), tls: true}).loadSettings()
		assert.Equal(t, strings.Contains(file, "truststore"), len(s.warnings) == 0, "--tls uses only the TLS settings: %s", file)
	}
}

func TestSASLFlagsDoNotDropTheTLSOfAFileInSilence(t *testing.T) {
	load := func(file string) (settings, error) {
		return (&Flags{configFile: writeFile(t, file), user: "ann", passwordFile: writeFile(t, "secret")}).loadSettings()
	}
	for file, warnings := range map[string]int{
		"ssl.truststore.location=a": 1, "KAFKA_SECURITY_PROTOCOL=SASL_SSL": 1,
		"sasl.mechanism=PLAIN": 0, "ssl.truststore.location=a\nsecurity.protocol=SASL_PLAINTEXT": 0,
	} {
		s, err := load(file)
		require.NoError(t, err, file)
		assert.Len(t, s.warnings, warnings, file)
	}
	for _, file := range []string{"security.protocol=SASL-SSL", "security.protocol=SASL_SSL # production"} {
		_, err := load(file)
		require.ErrorContains(t, err, "line 1: security.protocol: must be", file)
		_, err = (&Flags{configFile: writeFile(t, file), tls: true}).loadSettings()
		require.ErrorContains(t, err, "line 1: security.protocol: must be", file)
	}
}

func TestAPasswordWithPastedCharactersIsExplained(t *testing.T) {
	s, err := (&Flags{user: "ann", passwordFile: writeFile(t, "a \r\n")}).loadSettings()
	require.NoError(t, err)
	require.Len(t, s.warnings, 1)
	assert.Contains(t, s.sources.locate(s.warnings[0]), "--sasl-password-file has a space")

	_, err = (&Flags{user: "ann", passwordFile: writeFile(t, "K\xf6ln")}).loadSettings()
	require.ErrorContains(t, err, "not valid UTF-8")

	_, err = parseJAAS("m required password=\u201ca\u201d;")
	require.ErrorContains(t, err, "straight quotes")
	_, err = parseJAAS("m required password=\"\u201ca b=\u201d\";")
	require.NoError(t, err)
}
