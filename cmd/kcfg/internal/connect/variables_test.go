package connect

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// flagsWithVariables parses a command line in a directory that has a few files.
func flagsWithVariables(t *testing.T, servers, config, line string) *Flags {
	t.Helper()
	t.Chdir(t.TempDir())
	const login = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" +
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="ops" password="hunter2";`
	for name, content := range map[string]string{"prod": "bootstrap.servers=prod:1\n" + login, "login": login, "test": "bootstrap.servers=test:1", "secret": "hunter2"} {
		require.NoError(t, os.WriteFile(name, []byte(content), 0o600))
	}
	t.Setenv(serversVariable, servers)
	t.Setenv(configVariable, config)
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	f := AddFlags(fs)
	require.NoError(t, fs.Parse(strings.Fields(line)))
	f.ReadVariables()
	return f
}

func TestVariablesApplyOnlyWithoutConnectionFlags(t *testing.T) {
	for _, tt := range []struct {
		servers, config, line string
		seed                  string
		hasSASL               bool
		args                  string
	}{
		{"", "", "", defaultServer, false, ""},
		{" ", "\n", "--tls", defaultServer, false, "--tls"},
		{"env:1\n", "", "", "env:1", false, "--bootstrap-server env:1"},
		{"", "prod", "", "prod:1", true, "--command-config prod"},
		{"env:1", "prod", "", "env:1", true, "--bootstrap-server env:1 --command-config prod"},
		{"env:1", "prod", "--bootstrap-server flag:1", "flag:1", false, "--bootstrap-server flag:1"},
		{"env:1", "prod", "--command-config test", "test:1", false, "--command-config test"},
	} {
		f := flagsWithVariables(t, tt.servers, tt.config, tt.line)
		s, err := f.firstSettings()
		require.NoError(t, err, tt)
		assert.Equal(t, []string{tt.seed}, s.seeds, tt)
		assert.Equal(t, tt.hasSASL, s.sasl != nil, tt)
		assert.Equal(t, tt.args, strings.Join(f.Args(), " "), tt)
	}
}

func TestAFlagThatLeavesNoBrokerIsAnError(t *testing.T) {
	for _, line := range []string{"--tls", "--tls=false", "--command-config login", "--sasl-user a --sasl-password-file secret", "--bootstrap-server ,"} {
		_, err := flagsWithVariables(t, "env:1", "", line).Options()
		require.ErrorIs(t, err, errNoBroker, line)
		_, err = flagsWithVariables(t, "", "prod", line).RenewingOptions()
		require.ErrorIs(t, err, errNoBroker, line)
	}
}

func TestVariablesThatNameNoBrokerAreAnError(t *testing.T) {
	for _, servers := range []string{"", ","} {
		_, err := flagsWithVariables(t, servers, "login", "").Options()
		require.ErrorIs(t, err, errNoBrokerInVariables, servers)
		_, err = flagsWithVariables(t, servers, "login", "").RenewingOptions()
		require.ErrorIs(t, err, errNoBrokerInVariables, servers)
	}
}

func TestEveryConnectionFlagTurnsOffTheVariablesAndIsRepeated(t *testing.T) {
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	AddFlags(fs)
	fs.VisitAll(func(flag *pflag.Flag) {
		f := flagsWithVariables(t, "env:1", "prod", "--"+flag.Name+"=1")
		require.Len(t, f.Args(), 1, flag.Name)
		assert.Equal(t, "--"+flag.Name, strings.Fields(f.Args()[0])[0])
		assert.Equal(t, variablesOff, f.variables, flag.Name)
		command := "kcfg status " + f.Args()[0]
		assert.Equal(t, command, output.Connection{"--topics-prefix a."}.Command(command), "it may be for another cluster")
	})
}

func TestAnErrorNamesTheVariableAndNotItsValue(t *testing.T) {
	_, err := flagsWithVariables(t, "ops:hunter2@env:1", "", "").Options()
	require.EqualError(t, err, "KCFG_BOOTSTRAP_SERVER: address number 1 must be host:port, such as localhost:9092")
	_, err = flagsWithVariables(t, "", "hunter2", "").Options()
	require.ErrorContains(t, err, "KCFG_COMMAND_CONFIG: ")
	assert.NotContains(t, err.Error(), "hunter2")
}

func TestArgsReplacesWhatMayBeASecret(t *testing.T) {
	for line, want := range map[string]string{
		"--sasl-user $ConnectionString --sasl-password-file secret --sasl-mechanism plain":   "--sasl-user '$ConnectionString' --sasl-password-file secret --sasl-mechanism plain",
		"--sasl-user ops --sasl-password-file -":                                             "--sasl-user ops --sasl-password-file=-",
		"--sasl-user password=hunter2 --sasl-password-file hunter2 --sasl-mechanism hunter2": "--sasl-user NAME --sasl-password-file FILE --sasl-mechanism MECHANISM",
		"--bootstrap-server ops:hunter2@b:1 --command-config hunter2":                        "--bootstrap-server BROKERS --command-config FILE",
		"--tls-ca hunter2 --tls-cert hunter2 --tls-key hunter2":                              "--tls-ca FILE --tls-cert FILE --tls-key FILE",
	} {
		assert.Equal(t, want, strings.Join(flagsWithVariables(t, "", "", line).Args(), " "))
	}
}

func TestArgsRepeatsTheUsualNamesOfSecretFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.MkdirAll("run/secrets", 0o700))
	for _, name := range []string{"password", "run/secrets/password", "run/secrets/kafka-password.txt", "tls.key", "my token"} {
		require.NoError(t, os.WriteFile(name, nil, 0o600))
		assert.Contains(t, (&Flags{passwordFile: name}).Args()[0], name)
	}
}
