//go:build synctests

package cli

import (
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const (
	secretPart = "Zq7xVt93kLmP"
	pemKey     = "-----BEGIN PRIVATE KEY-----\nMIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQg" + secretPart + "/4+w\n-----END PRIVATE KEY-----\n"
)

// fileContents are values of CI variables that people pass instead of a file's name.
var fileContents = []string{
	pemKey,
	strings.ReplaceAll(pemKey, "\n", " "),
	base64.StdEncoding.EncodeToString([]byte(pemKey)) + secretPart,
	"security.protocol=SASL_SSL\r\nsasl.password=" + secretPart,
	`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="` + secretPart + `";`,
	secretPart + "\nsecond line\nssl.key.password=b",
	"---\noverrides: [" + secretPart + "/a.yaml]",
}

// fileArguments returns the command lines that give path as a file's name, by the name of that place in errors.
func fileArguments(fx *fixture, path string) map[string][]string {
	property := func(key string) []string {
		value := strings.NewReplacer(`\`, `\\`, "\n", `\n`, "\r", `\r`).Replace(path)
		return []string{"clients", "--command-config", fx.writeTempFile("security.protocol=SSL\n" + key + "=" + value)}
	}
	readable := fx.writeTempFile("{version: 1, cluster: kfake, overrides: []}")
	return map[string][]string{
		"--command-config":        {"clients", "--command-config", path},
		"--tls-ca":                {"clients", "--tls-ca", path},
		"--tls-cert":              {"clients", "--tls-cert", path, "--tls-key", readable},
		"--tls-key":               {"clients", "--tls-cert", readable, "--tls-key", path},
		"--rules":                 {"clients", "--rules", path},
		"--against":               {"drift", "--against", path},
		"--properties":            {"check", "--properties", path},
		"--add-config-file":       {"alter", "--topic", "orders", "--add-config-file", path},
		"--page-cert":             {"serve", "--page-cert", path, "--page-key", readable},
		"--page-key":              {"serve", "--page-cert", readable, "--page-key", path},
		"--page-client-ca":        {"serve", "--page-client-ca", path},
		"argument 1":              {"restore", "--", path},
		"argument 2":              {"apply", "--", readable, path},
		"ssl.truststore.location": property("ssl.truststore.location"),
		"ssl.keystore.location":   property("ssl.keystore.location"),
	}
}

func assertContentIsHidden(t assert.TestingT, r runResult, source string) {
	assert.NotContains(t, r.out+r.err, secretPart)
	assert.Contains(t, r.err, source)
	assert.Contains(t, r.err, "expected a file's name")
}

func TestAnErrorNamesTheFlagOrKeyInsteadOfAFilesContent(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, content := range fileContents {
			r := fx.run("serve", "--snapshots", filepath.Join(fx.writeTempFile(""), content)) // a file cannot contain a directory
			assert.Contains(fx, r.err, "--snapshots")
			assert.NotContains(fx, r.err, secretPart)
			for source, args := range fileArguments(fx, content) {
				r := fx.run(args...)
				assert.Equal(fx, exitUsage, r.code, r.err)
				assertContentIsHidden(fx, r, source)
			}
		}
	})
}

func TestAnErrorAboutArgumentsOmitsAFilesContent(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, content := range append(fileContents, "- a.b: "+secretPart+"\n- c", "--a.b "+secretPart+"\nc") {
			for _, command := range []string{"check", "check --kind producer", "apply", "restore", "clients --command-config acks=all"} {
				r := fx.run(append(strings.Fields(command), content)...)
				assert.NotEqual(fx, exitOK, r.code)
				assert.NotContains(fx, r.out+r.err, secretPart)
			}
		}
		assertContentIsHidden(fx, fx.run("apply", pemKey), "argument")
		assert.NotContains(fx, fx.run("check", "sasl.password="+secretPart).err, secretPart)
		for _, line := range []string{
			"--command-config acks=all sasl.password=SECRET clients",
			"clients --sasl-user alice --sasl-password-file correct SECRET",
			"--sasl-user alice --sasl-password-file=correct SECRET clients",
			"clients --command-config YWNrcz1hbGwK SECRET",
			"clients --tls-ca --sasl-password-file SECRET", // the variable for --tls-ca is empty
			"clients --tls-key " + base64.StdEncoding.EncodeToString([]byte(pemKey))[:76] + " SECRET",
		} {
			r := fx.runLine(strings.Replace(line, "SECRET", secretPart, 1))
			assert.Equal(fx, exitUsage, r.code)
			assert.NotContains(fx, r.err, secretPart)
		}
		assert.Contains(fx, fx.runLine("clinets --sasl-password-file=a").err, `unknown command "clinets"`)
		assert.Contains(fx, fx.run("clients", "--sasl-password-file", fx.writeTempFile("a"), "orders").err, `unknown command "orders"`)
		assert.Contains(fx, fx.runLine("show a:b@c d").err, "accepts at most 1")
		assert.Contains(fx, fx.runLine("apply ---yes").err, "bad flag syntax: ---yes")
		assert.Contains(fx, fx.runLine("clients orders").err, `unknown command "orders"`)
	})
}

func TestAnErrorShowsAMistypedPathUnlessTheFileCanHoldCredentials(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, path := range []string{"missing.txt", "missing.txt\r", "/etc/kafka/secrets/env=prod/my missing.txt", `C:\kafka\missing.txt`} {
			for source, args := range fileArguments(fx, path) {
				isShown := slices.Contains([]string{"--rules", "--against", "--properties", "argument 1", "argument 2"}, source)
				r := fx.run(args...)
				assert.Equal(fx, isShown, strings.Contains(r.err, "missing.txt"), r.err)
			}
		}
	})
}

func TestAFileWhoseNameLooksLikeContentIsReadButNotNamedInErrors(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows allows no line break in a name")
	}
	withCluster(t, func(fx *fixture) {
		path := filepath.Join(fx.TempDir(), secretPart+"\nb")
		require.NoError(fx, os.WriteFile(path, []byte("retention.ms=1000"), 0o600))
		fx.mustRun("alter", "-y", "--topic", "orders", "--add-config-file", path)

		for _, invalid := range []string{"", `a=\uX: [`} {
			require.NoError(fx, os.WriteFile(path, []byte(invalid), 0o600))
			for _, args := range fileArguments(fx, path) {
				assert.NotContains(fx, fx.run(args...).err, secretPart, args)
			}
		}
	})
}

func TestAnErrorAboutAPasswordFileOmitsItsArgument(t *testing.T) {
	withCluster(t, func(fx *fixture) {
		for _, line := range []string{"clients --sasl-user alice --sasl-password-file", "serve --password-file"} {
			args := strings.Fields(line)
			for _, argument := range []string{secretPart, pemKey} {
				r := fx.run(append(args, argument)...)
				assert.Equal(fx, exitUsage, r.code, r.err)
				assertContentIsHidden(fx, r, args[len(args)-1])
			}
			_, cause := os.Stat(secretPart)
			assert.Contains(fx, fx.run(append(args, secretPart)...).err, errors.Unwrap(cause).Error())
		}
	})
}
