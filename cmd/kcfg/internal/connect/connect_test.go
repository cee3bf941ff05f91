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
	// No test may let the AWS SDK contact an instance or container metadata service.
	err := errors.Join(
		os.Setenv("AWS_EC2_METADATA_DISABLED", "true"),
		os.Unsetenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"),
		os.Unsetenv("AWS_CONTAINER_CREDENTIALS_FULL_URI"),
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

func start(t *testing.T, opts ...kfake.Opt) string {
	t.Helper()
	c, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1))...)
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c.ListenAddrs()[0]
}

// connected connects with flags; those of a file are its content.
func connected(t *testing.T, args ...string) error {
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

func file(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestAUserLogsInByFlagsAndByAFile(t *testing.T) {
	for _, mechanism := range Mechanisms() {
		at := "--bootstrap-server=" + start(t, kfake.EnableSASL(), kfake.Superuser(mechanism, "alice", secret))
		module := scramModule
		if mechanism == "PLAIN" {
			module = plainModule
		}
		config := file(t, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism="+mechanism+
			"\nsasl.jaas.config="+module+" required username=alice \\\n  password="+strings.ReplaceAll(quoted(secret), `\`, `\\`)+";")
		require.NoError(t, connected(t, at, "--command-config", config), mechanism)
		password := file(t, secret+"\r\n")
		require.NoError(t, connected(t, at, "--sasl-user=alice", "--sasl-password-file", password, "--sasl-mechanism", mechanism), mechanism)
		require.ErrorContains(t, connected(t, at, "--command-config", config, "--sasl-user=bob", "--sasl-password-file", password), "check the user and password")
		require.ErrorContains(t, connected(t, at), "the listener requires TLS")
	}
}

// issued is a certificate with its key, in PEM too.
type issued struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey

	certPEM, keyPEM string
}

// issue makes a certificate for the name kafka.example, signed by another or by itself.
func issue(t *testing.T, by *issued, ips ...net.IP) *issued {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()), NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		DNSNames: []string{"kafka.example"}, IPAddresses: ips, IsCA: by == nil, BasicConstraintsValid: true,
	}
	if by == nil {
		by = &issued{cert: template, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, by.cert, key.Public(), by.key)
	require.NoError(t, err)
	cert, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	text := func(kind string, der []byte) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
	}
	return &issued{cert, key, text("CERTIFICATE", der), text("PRIVATE KEY", keyDER)}
}

// startTLS starts a broker that wants the certificate of a client.
func startTLS(t *testing.T, ca *issued, ips ...net.IP) string {
	t.Helper()
	own := issue(t, ca, ips...)
	pool := x509.NewCertPool()
	pool.AddCert(ca.cert)
	return start(t, kfake.TLS(&tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{own.cert.Raw}, PrivateKey: own.key}},
		ClientAuth:   tls.RequireAndVerifyClientCert, ClientCAs: pool,
	}))
}

// continued is text of several lines as the value of one key.
func continued(text string) string {
	return strings.ReplaceAll(strings.TrimSpace(text), "\n", "\\\n  ")
}

func TestStoresOfEveryKindAreRead(t *testing.T) {
	ca := issue(t, nil)
	own := issue(t, ca)
	addr := startTLS(t, ca, net.IPv4(127, 0, 0, 1))
	trust, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{ca.cert}, "pw")
	require.NoError(t, err)
	keys, err := pkcs12.Modern.Encode(own.key, own.cert, []*x509.Certificate{ca.cert}, "pw")
	require.NoError(t, err)
	for name, stores := range map[string][2]string{
		"PEM file": {"ssl.truststore.type=PEM\nssl.truststore.location=" + file(t, ca.certPEM), "ssl.keystore.location=" + file(t, own.keyPEM+own.certPEM)},
		"PEM text": {"ssl.truststore.certificates=" + continued(ca.certPEM), "ssl.keystore.key=" + continued(own.keyPEM) + "\nssl.keystore.certificate.chain=" + continued(own.certPEM)},
		"PKCS12": {
			"ssl.truststore.password=pw\nssl.truststore.location=" + file(t, string(trust)),
			"ssl.keystore.type=PKCS12\nssl.keystore.password=pw\nssl.keystore.location=" + file(t, string(keys)),
		},
	} {
		config := file(t, "security.protocol=ssl\nbootstrap.servers="+addr+"\n"+stores[0]+"\n"+stores[1])
		require.NoError(t, connected(t, "--command-config", config), name)
	}
	flags := []string{"--bootstrap-server", addr, "--tls-cert", file(t, own.certPEM), "--tls-key", file(t, own.keyPEM)}
	require.NoError(t, connected(t, append(flags, "--tls-ca", file(t, ca.certPEM))...))
	require.ErrorContains(t, connected(t, flags...), "certificate and --tls-ca")
}

func TestTheNameInACertificateIsCheckedUnlessTheFileSaysOtherwise(t *testing.T) {
	ca := issue(t, nil)
	own := issue(t, ca)
	addr := startTLS(t, ca)
	config := "security.protocol=SSL\nssl.truststore.location=" + file(t, ca.certPEM) + "\nssl.keystore.location=" + file(t, own.keyPEM+own.certPEM)
	anyName := "\nssl.endpoint.identification.algorithm="
	require.ErrorContains(t, connected(t, "--bootstrap-server", addr, "--command-config", file(t, config)), "127.0.0.1")
	require.NoError(t, connected(t, "--bootstrap-server", addr, "--command-config", file(t, config+anyName)))
	require.ErrorContains(t, connected(t, "--bootstrap-server", addr, "--command-config", file(t, config+anyName), "--tls-ca", file(t, issue(t, nil).certPEM)), "certificate and --tls-ca",
		"the chain is verified")
}

func TestWhatIsNotSupportedIsNamed(t *testing.T) {
	sasl := "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.jaas.config="
	for config, want := range map[string]string{
		"bootstrap.servers=a:x":            "must be host:port",
		"security.protocol=hunter2":        "security.protocol",
		"ssl.engine.factory.class=hunter2": "ssl.engine.factory.class is not supported",
		"security.protocol=SASL_SSL":       "sasl.jaas.config",
		strings.Replace(sasl, "PLAIN", "GSSAPI", 1) + "x required username=a password=hunter2;": "sasl.mechanism: must be one of PLAIN",
		sasl + "x required username=a;":                                                                             "password are required",
		sasl + "x required password=hunter2":                                                                        "must have the form",
		sasl + `x required password="hunter2\\t";`:                                                                  "backslash",
		"security.protocol=SSL\nssl.endpoint.identification.algorithm=LDAPS":                                        "must be https or empty",
		"security.protocol=SSL\nssl.truststore.location=no/such/file":                                               `ssl.truststore: unable to read "no/such/file": no such file`,
		"security.protocol=SSL\nssl.truststore.location=" + file(t, "\xce\xce\xce\xce\x00"):                         "keytool -importkeystore",
		"security.protocol=SSL\nssl.truststore.certificates=hunter2":                                                "no certificate",
		"security.protocol=SSL\nssl.keystore.location=" + file(t, "-----BEGIN ENCRYPTED PRIVATE KEY-----\nhunter2"): "ssl.key.password",
	} {
		if !strings.Contains(config, "servers") {
			config += "\nbootstrap.servers=localhost:1"
		}
		err := connected(t, "--command-config", file(t, config))
		require.ErrorContains(t, err, "usage: --command-config: ", config)
		require.ErrorContains(t, err, want, config)
	}
	for args, want := range map[string]string{
		"--tls-cert=a": "must be used together", "--sasl-user=a": "must be used together", "--sasl-user=a --sasl-password-file=/dev/null": "is empty",
		"--command-config=no/such/file": "unable to read", "--tls-ca=" + file(t, "hunter2"): "ssl.truststore",
	} {
		require.ErrorContains(t, connected(t, append(strings.Fields(args), "--bootstrap-server=localhost:1")...), want, args)
	}
}

func TestFilesAreTakenAsPeopleSaveThem(t *testing.T) {
	ca := issue(t, nil)
	own := issue(t, ca)
	key, err := x509.MarshalECPrivateKey(own.key)
	require.NoError(t, err)
	config := file(t, "\ufeffbootstrap.servers=SSL://"+startTLS(t, ca, net.IPv4(127, 0, 0, 1))+" \r\nsecurity.protocol=SSL \r\nssl.truststore.location="+file(t, string(ca.cert.Raw))+"\t\r\n")
	with := func(key string) error {
		return connected(t, "--command-config", config, "--tls-cert", file(t, string(own.cert.Raw)), "--tls-key", file(t, key))
	}
	require.NoError(t, with(string(key)))
	require.NoError(t, with("\ufeff"+strings.ReplaceAll(own.keyPEM, "\n", "\r\n")))
	require.ErrorContains(t, with(""), "is empty")
	require.ErrorContains(t, with(strings.Replace(own.keyPEM, "\n", "\nProc-Type: 4,ENCRYPTED\n\n", 1)), "is encrypted")
}
