package connect

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"go.uber.org/goleak"
	"software.sslmate.com/src/go-pkcs12"
)

func TestMain(m *testing.M) {
	// No test may let the AWS SDK use a developer's settings, or contact an instance or container metadata service.
	var err error
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			err = errors.Join(err, os.Unsetenv(name))
		}
	}
	err = errors.Join(err,
		os.Setenv("AWS_EC2_METADATA_DISABLED", "true"),
		os.Setenv("AWS_CONFIG_FILE", os.DevNull),
		os.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull),
	)
	if err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(m)
}

const (
	secret      = `hunter2"\`
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule"
)

func startBroker(t *testing.T, opts ...kfake.Opt) string {
	t.Helper()
	c, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1))...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c.ListenAddrs()[0]
}

// tryConnect parses the flags and connects. An error in the flags or their files has the prefix "usage: ".
func tryConnect(t *testing.T, args ...string) error {
	t.Helper()
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	f := AddFlags(fs)
	require.NoError(t, fs.Parse(args))
	opts, err := f.Options()
	if err != nil {
		assert.NotContains(t, err.Error(), "hunter2")
		return fmt.Errorf("usage: %w", err)
	}
	cl, err := Open(t.Context(), opts)
	if err == nil {
		cl.Close()
	}
	return err
}

func writeFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestPasswordAuthenticationWorksWithFlagsAndWithAFile(t *testing.T) {
	for _, mechanism := range passwordMechanisms() {
		bootstrap := "--bootstrap-server=" + startBroker(t, kfake.EnableSASL(), kfake.Superuser(mechanism, "alice", secret))
		module := scramModule
		if mechanism == "PLAIN" {
			module = plainModule
		}
		config := writeFile(t, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism="+mechanism+
			"\nsasl.jaas.config="+module+" required username=alice \\\n  password="+strings.ReplaceAll(quoteJAAS(secret), `\`, `\\`)+"; // a comment")
		require.NoError(t, tryConnect(t, bootstrap, "--command-config", config), mechanism)
		password := writeFile(t, secret+"\r\n")
		require.NoError(t, tryConnect(t, bootstrap, "--sasl-user=alice", "--sasl-password-file", password, "--sasl-mechanism", mechanism), mechanism)
		require.ErrorContains(t, tryConnect(t, bootstrap, "--command-config", config, "--sasl-user=bob", "--sasl-password-file", password), "check the user and password")
		require.ErrorContains(t, tryConnect(t, bootstrap), "the listener requires TLS")
	}
}

// testCert is a certificate and its key, both parsed and as PEM.
type testCert struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey

	certPEM, keyPEM string
}

// issueCert creates a certificate for kafka.example. If issuer is nil, the certificate is a self-signed CA.
func issueCert(t *testing.T, issuer *testCert, ips ...net.IP) *testCert {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		DNSNames: []string{"kafka.example"}, IPAddresses: ips, IsCA: issuer == nil, BasicConstraintsValid: true,
	}
	if issuer == nil {
		issuer = &testCert{cert: template, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.cert, key.Public(), issuer.key)
	require.NoError(t, err)
	cert, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	text := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return &testCert{cert, key, text("CERTIFICATE", der), text("PRIVATE KEY", keyDER)}
}

// startTLSBroker starts a broker that requires a client certificate.
func startTLSBroker(t *testing.T, ca *testCert, ips ...net.IP) string {
	t.Helper()
	leaf := issueCert(t, ca, ips...)
	pool := x509.NewCertPool()
	pool.AddCert(ca.cert)
	return startBroker(t, kfake.TLS(&tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{leaf.cert.Raw}, PrivateKey: leaf.key}},
		ClientAuth:   tls.RequireAndVerifyClientCert, ClientCAs: pool,
	}))
}

// multilineValue formats text as one properties value, with a backslash before each line break.
func multilineValue(text string) string {
	return strings.ReplaceAll(strings.TrimSpace(text), "\n", "\\\n  ")
}

func TestPEMAndPKCS12StoresAreRead(t *testing.T) {
	ca := issueCert(t, nil)
	leaf := issueCert(t, ca)
	addr := startTLSBroker(t, ca, net.IPv4(127, 0, 0, 1))
	trust, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca.cert}, "pw")
	require.NoError(t, err)
	keys, err := pkcs12.Modern.Encode(leaf.key, leaf.cert, []*x509.Certificate{ca.cert}, "pw")
	require.NoError(t, err)
	for name, stores := range map[string][2]string{
		"PEM file": {"ssl.truststore.type=PEM\nssl.truststore.location=" + writeFile(t, ca.certPEM), "ssl.keystore.location=" + writeFile(t, leaf.keyPEM+leaf.certPEM)},
		"PEM text": {"ssl.truststore.certificates=" + multilineValue(ca.certPEM), "ssl.keystore.key=" + multilineValue(leaf.keyPEM) + "\nssl.keystore.certificate.chain=" + multilineValue(leaf.certPEM)},
		"PKCS12": {
			"ssl.truststore.password=pw\nssl.truststore.location=" + writeFile(t, string(trust)),
			"ssl.keystore.type=PKCS12\nssl.keystore.password=pw\nssl.keystore.location=" + writeFile(t, string(keys)),
		},
	} {
		config := writeFile(t, "security.protocol=ssl\nbootstrap.servers="+addr+"\n"+stores[0]+"\n"+stores[1])
		require.NoError(t, tryConnect(t, "--command-config", config), name)
	}
	flags := []string{"--bootstrap-server", addr, "--tls-cert", writeFile(t, leaf.certPEM), "--tls-key", writeFile(t, leaf.keyPEM)}
	require.NoError(t, tryConnect(t, append(flags, "--tls-ca", writeFile(t, ca.certPEM))...))
	require.ErrorContains(t, tryConnect(t, flags...), "certificate and --tls-ca")
}

func TestHostnameIsVerifiedUnlessDisabled(t *testing.T) {
	ca := issueCert(t, nil)
	leaf := issueCert(t, ca)
	addr := startTLSBroker(t, ca)
	config := "security.protocol=SSL\nssl.truststore.location=" + writeFile(t, ca.certPEM) + "\nssl.keystore.location=" + writeFile(t, leaf.keyPEM+leaf.certPEM)
	skipHostname := "\nssl.endpoint.identification.algorithm="
	require.ErrorContains(t, tryConnect(t, "--bootstrap-server", addr, "--command-config", writeFile(t, config)), "127.0.0.1")
	require.NoError(t, tryConnect(t, "--bootstrap-server", addr, "--command-config", writeFile(t, config+skipHostname)))
	require.ErrorContains(t, tryConnect(t, "--bootstrap-server", addr, "--command-config", writeFile(t, config+skipHostname), "--tls-ca", writeFile(t, issueCert(t, nil).certPEM)), "certificate and --tls-ca",
		"the chain is verified")
}

func TestJAASCommentsAreSkippedOutsideValues(t *testing.T) {
	for text, want := range map[string]string{
		`m required password="a"; // the operator's "password"`:           "a",
		`/* password="b" */ m required /* ; */ password = /**/ "a"; /**/`: "a",
		"m required // password=\"b\";\n password=a;":                     "a",
		`m required password="a//b/*c*/";`:                                "a//b/*c*/",
		`m required password='a\'//b';//`:                                 "a'//b",
		`m required password = https://a/b;`:                              "https://a/b",
		`m required password = /a//b;`:                                    "/a//b",
		`m required password=//a;`:                                        "//a",
	} {
		options, err := parseJAAS(withoutJAASComments(text))
		require.NoError(t, err, text)
		require.Equal(t, map[string]string{"password": want}, options, text)
	}
	_, err := parseJAAS(withoutJAASComments(`m required password="a" // ;`))
	require.Error(t, err)
}

func TestErrorsExplainAnInvalidSetting(t *testing.T) {
	sasl := "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config="
	for config, want := range map[string]string{
		"bootstrap.servers=a:x":            "must be host:port",
		"security.protocol=hunter2":        "security.protocol",
		"ssl.engine.factory.class=hunter2": "ssl.engine.factory.class is not supported",
		"security.protocol=SASL_SSL":       "sasl.jaas.config",
		strings.Replace(sasl, "PLAIN", "GSSAPI", 1) + "x required username=a password=hunter2;": "sasl.mechanism: must be one of PLAIN",
		sasl + "x required username=a;":                                                                                  "password are required",
		sasl + "x required password=hunter2":                                                                             "must have the form",
		sasl + `x required password="hunter2\\t";`:                                                                       `backslash as \\\\,`,
		"security.protocol=SSL\nssl.endpoint.identification.algorithm=LDAPS":                                             "must be https or empty",
		"security.protocol=SSL\nssl.truststore.location=no/such/file":                                                    "line 2: ssl.truststore.location: unable to read the file: no such file",
		"security.protocol=SSL\nssl.truststore.location=" + writeFile(t, "\xce\xce\xce\xce\x00"):                         "keytool -importkeystore",
		"security.protocol=SSL\nssl.truststore.certificates=hunter2":                                                     "no certificate",
		"security.protocol=SSL\nssl.keystore.location=" + writeFile(t, "-----BEGIN ENCRYPTED PRIVATE KEY-----\nhunter2"): "ssl.key.password",
	} {
		if !strings.Contains(config, "servers") {
			config += "\nbootstrap.servers=localhost:1"
		}
		err := tryConnect(t, "--command-config", writeFile(t, config))
		require.ErrorContains(t, err, "usage: --command-config: ", config)
		require.ErrorContains(t, err, want, config)
	}
	for args, want := range map[string]string{
		"--tls-cert=a": "must be used together", "--sasl-user=a": "must be used together", "--sasl-user=a --sasl-password-file=" + os.DevNull: "is empty",
		"--command-config=no/such/file": "unable to read", "--tls-ca=" + writeFile(t, "hunter2"): "--tls-ca: unable to read the store",
	} {
		require.ErrorContains(t, tryConnect(t, append(strings.Fields(args), "--bootstrap-server=localhost:1")...), want, args)
	}
}

func TestFilesMayUseDERByteOrderMarksAndCRLF(t *testing.T) {
	ca := issueCert(t, nil)
	leaf := issueCert(t, ca)
	key, err := x509.MarshalECPrivateKey(leaf.key)
	require.NoError(t, err)
	config := writeFile(t, "\ufeffbootstrap.servers=SSL://"+startTLSBroker(t, ca, net.IPv4(127, 0, 0, 1))+" \r\nsecurity.protocol=SSL \r\nssl.truststore.location="+writeFile(t, string(ca.cert.Raw))+"\t\r\n")
	connectWithKey := func(key string) error {
		return tryConnect(t, "--command-config", config, "--tls-cert", writeFile(t, string(leaf.cert.Raw)), "--tls-key", writeFile(t, key))
	}
	require.NoError(t, connectWithKey(string(key)))
	require.NoError(t, connectWithKey("\ufeff"+strings.ReplaceAll(leaf.keyPEM, "\n", "\r\n")))
	require.ErrorContains(t, connectWithKey(""), "is empty")
	require.ErrorContains(t, connectWithKey(strings.Replace(leaf.keyPEM, "\n", "\nProc-Type: 4,ENCRYPTED\n\n", 1)), "is encrypted")
}

func TestOnlyARefusedClientCertificateIsNotAuthorized(t *testing.T) {
	ca := issueCert(t, nil)
	addr := startTLSBroker(t, ca, net.IPv4(127, 0, 0, 1))
	err := tryConnect(t, "--bootstrap-server", addr, "--tls-ca", writeFile(t, ca.certPEM))
	require.ErrorContains(t, err, "check that the client certificate is set")
	require.True(t, IsNotAuthorized(err))

	err = tryConnect(t, "--bootstrap-server", addr, "--tls-ca", writeFile(t, issueCert(t, nil).certPEM))
	require.ErrorContains(t, err, "check the broker's certificate")
	require.False(t, IsNotAuthorized(err))
}
