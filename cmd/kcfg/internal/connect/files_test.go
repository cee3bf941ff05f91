package connect

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

const storesDir = "testdata/stores/"

// fileCase is a properties file, given as additions to baseFile.
type fileCase struct {
	name, lines  string
	err, warning string
	javaDiffers  bool // Java connects where kcfg fails, or the reverse
	skipJava     bool
}

// mutualTLSBroker starts a broker with one TLS version and returns its bootstrap.servers line.
func mutualTLSBroker(t *testing.T, name string, version uint16) string {
	t.Helper()
	certs, err := KeyPair(storesDir+name+".pem", storesDir+name+".key")
	require.NoError(t, err)
	pool, err := ReadCAs(storesDir + "ca.pem")
	require.NoError(t, err)
	return "bootstrap.servers=" + startBroker(t, kfake.TLS(&tls.Config{
		Certificates: certs, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: pool,
		MinVersion: version, MaxVersion: version,
		CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384},
	})) + "\n"
}

func baseFile(t *testing.T) string {
	t.Helper()
	return mutualTLSBroker(t, "broker", tls.VersionTLS12) + "security.protocol=SSL\nssl.key.password=hunter2-key\nssl.truststore.location=" + storesDir + "trust.jks\n"
}

func storeLines(kind, name, password string) string {
	return fmt.Sprintf("ssl.%[1]sstore.location=%[2]s\nssl.%[1]sstore.password=%[3]s\n", kind, storesDir+name, password)
}

func storeCases(t *testing.T) []fileCase {
	t.Helper()
	jks := storeLines("key", "both.jks", "hunter2")
	both := func(name string) string {
		return storeLines("key", name, "hunter2") + storeLines("trust", name, "hunter2") + "ssl.key.password=hunter2\n"
	}
	pemFile := "ssl.keystore.type=PEM\nssl.keystore.location=" + storesDir
	encrypted, err := textfile.Read(storesDir + "3des.pem")
	require.NoError(t, err)
	encrypted = strings.ReplaceAll(encrypted, "\n", " \n") // Java needs white space after the PEM header
	split := strings.Index(encrypted, "-----BEGIN CERT")
	trust, err := os.ReadFile(storesDir + "trust.jks")
	require.NoError(t, err)
	return []fileCase{
		{name: "JKS without a trust store password", lines: jks},
		{name: "JKS as both stores", lines: jks + storeLines("trust", "both.jks", "hunter2")},
		{name: "JKS with a wrong password", lines: jks + "ssl.truststore.password=hunter22", err: "store password"},
		{name: "JKS with a wrong key password", lines: jks + "ssl.key.password=hunter2", err: "ssl.key.password"},
		{name: "truncated JKS", lines: jks + "ssl.truststore.location=" + writeFile(t, string(trust[:len(trust)-50])), err: "truncated"},
		{name: "oversized store", lines: jks + "ssl.truststore.location=" + writeFile(t, strings.Repeat("x", textfile.MaxFileSize+1)), err: "larger than"},
		{name: "PKCS12 as both stores", lines: both("both.p12")},
		{name: "PKCS12 with the CA only in the key's chain", lines: both("untrusted-issuer.p12"), err: "unknown authority"},
		{name: "PKCS12 with the CA only as a trusted entry", lines: both("one-ca.p12")},
		{name: "PKCS12 with RC2", lines: both("one-ca-rc2.p12")},
		{name: "PKCS12 with 3DES", lines: both("one-ca-3des.p12")},
		{name: "PKCS12 with a wrong password", lines: both("both.p12") + "ssl.truststore.password=hunter22", err: "password incorrect"},
		{name: "PKCS12 without a MAC", lines: both("both-no-mac.p12")},
		{name: "unprotected PKCS12", lines: jks + storeLines("trust", "trust-no-mac.p12", "anything")},
		{name: "3DES key", lines: pemFile + "3des.pem"},
		{name: "AES key", lines: pemFile + "aes.pem", skipJava: true}, // depends on the JDK
		{name: "scrypt key", lines: pemFile + "scrypt.pem", err: "openssl pkcs8"},
		{name: "PEM with a wrong password", lines: pemFile + "3des.pem\nssl.key.password=hunter2", err: "ssl.key.password"},
		{name: "inline key", lines: "ssl.keystore.type=PEM\nssl.keystore.key=" + multilineValue(encrypted[:split]) + "\nssl.keystore.certificate.chain=" + multilineValue(encrypted[split:])},
	}
}

func settingCases(t *testing.T) []fileCase {
	t.Helper()
	tls13 := mutualTLSBroker(t, "broker", tls.VersionTLS13)
	noSAN := mutualTLSBroker(t, "no-san", tls.VersionTLS13)
	const suite = "ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_"
	return []fileCase{
		{name: "harmless keys", lines: "ssl.client.auth=required\nssl.trustmanager.algorithm=PKIX\nssl.keymanager.algorithm=SunX509\nsasl.enabled.mechanisms=PLAIN\nconfig.providers=file"},
		{name: "misspelled key", lines: "ssl.truststore.path=hunter2", warning: "ssl.truststore.path"},
		{name: "custom retriever", lines: "sasl.oauthbearer.jwt.retriever.class=com.example.Own", warning: "jwt.retriever.class", javaDiffers: true},
		{name: "TLS 1.2 enabled", lines: "ssl.enabled.protocols=TLSv1.1, TLSv1.2"},
		{name: "TLS 1.2 disabled", lines: "ssl.enabled.protocols=TLSv1.3", err: "protocol version"},
		{name: "TLS 1.3 disabled", lines: tls13 + "ssl.enabled.protocols=TLSv1.2", err: "protocol version"},
		{name: "ssl.protocol", lines: tls13 + "ssl.protocol=TLSv1.2", err: "protocol version"},
		{name: "fallback to TLS 1.2", lines: "ssl.protocol=TLSv1.3"},
		{name: "only obsolete versions", lines: "ssl.enabled.protocols=TLSv1.1", warning: "ssl.enabled.protocols", skipJava: true}, // may wait for its timeout
		{name: "matching suite", lines: suite + "256_GCM_SHA384, TLS_DHE_RSA_WITH_AES_256_GCM_SHA384"},
		{name: "other suite", lines: suite + "128_GCM_SHA256", err: "handshake failure"},
		{name: "no TLS 1.3 suite", lines: tls13 + suite + "256_GCM_SHA384", err: "protocol version"},
		{name: "no TLS 1.2 suite", lines: "ssl.cipher.suites=TLS_AES_256_GCM_SHA384", warning: "ssl.cipher.suites", err: "protocol version"},
		{name: "TLS 1.3 suite", lines: tls13 + "ssl.cipher.suites=TLS_AES_256_GCM_SHA384", warning: "ssl.cipher.suites"},
		{name: "unsupported suite", lines: "ssl.cipher.suites=TLS_DHE_RSA_WITH_AES_256_GCM_SHA384", err: "no listed suite"},
		{name: "no SAN", lines: noSAN, err: "reissue it with a SAN"},
		{name: "no SAN and no verification", lines: noSAN + "ssl.endpoint.identification.algorithm="},
	}
}

func providerCases(t *testing.T) []fileCase {
	t.Helper()
	t.Setenv("KCFG_TEST_PASSWORD", "hunter2-key")
	provider := func(class, reference string) string {
		return "config.providers=unused,p\nconfig.providers.p.class=" + providerPackage + class + "ConfigProvider\nssl.key.password=${p:" + reference + "}\n"
	}
	secrets := writeFile(t, "first=hunter2\nsecond=key")
	dir := filepath.Dir(writeFile(t, "hunter2-key\n"))
	fromFile := provider("File", secrets+":first}-${p:"+secrets+":second")
	fromEnv := provider("EnvVar", "KCFG_TEST_PASSWORD")
	const param = "config.providers.p.param."
	unresolved := func(name, lines string) fileCase {
		return fileCase{name: name, lines: lines, warning: "ssl.key.password contains an unresolved", err: "unable to decrypt"}
	}
	return []fileCase{
		{name: "file provider", lines: fromFile},
		{name: "allowed file", lines: fromFile + param + "allowed.paths=" + filepath.Dir(secrets)},
		{name: "directory provider", lines: provider("Directory", dir+":file")},
		{name: "environment provider", lines: fromEnv},
		{name: "allowed variable", lines: fromEnv + param + "allowlist.pattern=KCFG_.*"},
		{name: "missing file", lines: provider("File", dir+"/missing:first"), err: "unable to read"},
		{name: "oversized file", lines: provider("File", writeFile(t, strings.Repeat("#", textfile.MaxFileSize+1))+":first"), err: "larger than"},
		{name: "custom provider", lines: provider("Custom", "key"), err: "config.providers.p.class is not supported"},
		unresolved("missing key", provider("File", secrets+":third")),
		unresolved("unlisted provider", fromEnv+"config.providers=other"),
		unresolved("disallowed file", fromFile+param+"allowed.paths="+dir),
		unresolved("disallowed variable", fromEnv+param+"allowlist.pattern=KCFG"),
		unresolved("file outside the directory", provider("Directory", t.TempDir()+":../"+filepath.Base(dir)+"/file")),
	}
}

func fileCases(t *testing.T) []fileCase {
	t.Helper()
	cases := storeCases(t)
	for _, c := range append(settingCases(t), providerCases(t)...) {
		c.lines = storeLines("key", "both.jks", "hunter2") + c.lines
		cases = append(cases, c)
	}
	return cases
}

func TestFilesForKafkasToolsConnectOrNameTheProblem(t *testing.T) {
	base := baseFile(t)
	for _, c := range fileCases(t) {
		t.Run(c.name, func(t *testing.T) {
			path := writeFile(t, base+c.lines)
			err := tryConnect(t, "--command-config", path)
			if c.err == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, c.err)
			}
			var printed string
			flags := &Flags{configFile: path, Warn: func(format string, args ...any) { printed += fmt.Sprintf(format, args...) }}
			_, _ = flags.Options() // the error was checked above
			assert.Equal(t, c.warning == "", printed == "", printed)
			assert.Contains(t, printed, c.warning)
			assert.NotContains(t, printed, "hunter2")
		})
	}
}

func TestTheSameFilesConnectWithKafkasOwnClasses(t *testing.T) {
	if _, requested := kafkatest.RequestedVersion(); !requested {
		t.Skip("needs Kafka's jars: set REQUIRE_KAFKA=1")
	}
	base := baseFile(t)
	args := []string{"-XX:TieredStopAtLevel=1", "testdata/Oracle.java"}
	cases := make(map[string]fileCase)
	for _, c := range fileCases(t) {
		if !c.skipJava {
			path := writeFile(t, base+c.lines)
			cases[path] = c
			args = append(args, path)
		}
	}
	java, err := kafkatest.Java(t.Context(), args...)
	require.NoError(t, err)
	out, err := java.CombinedOutput()
	require.NoError(t, err, string(out))
	for path, c := range cases {
		result, err := textfile.Read(path + ".result")
		require.NoError(t, err)
		err = tryConnect(t, "--command-config", path)
		differs := (result == "connected") != (err == nil)
		assert.Equal(t, c.javaDiffers, differs, "%s\nJava: %s\nkcfg: %v", c.name, result, err)
	}
}

func TestARotatedProviderSecretIsUsedForTheNextConnection(t *testing.T) {
	path := writeFile(t, "password=first")
	authenticate := newAuthenticator(t, "config.providers=file\nconfig.providers.file.class="+providerPackage+"FileConfigProvider\n"+
		"sasl.mechanism=PLAIN\nsasl.jaas.config="+plainModule+` required username=alice password="${file:`+path+`:password}";`)
	for _, password := range []string{"first", "second", "first"} {
		require.NoError(t, os.WriteFile(path, []byte("password="+password), 0o600))
		got, err := authenticate()
		require.NoError(t, err)
		assert.Equal(t, "\x00alice\x00"+password, got)
	}
}
