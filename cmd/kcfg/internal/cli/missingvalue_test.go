package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
)

func TestAFlagWithoutItsValueIsAUsageError(t *testing.T) {
	for line, want := range map[string]string{
		"alter --user alice --set acks=all --reason --dry-run --yes": "--reason .* --dry-run;",
		"alter --yes --reason --for=hunter2":                         "--reason .* --for;",
		"alter --reason --for hunter2":                               "--reason .* --for;",
		"--alter --entity-name --add-config=password=hunter2":        "--entity-name .* --add-config;",
		"--topics-prefix --dry-run suspend --yes":                    "--topics-prefix .* --dry-run;",
		"alter --reason -- --client-id --percent":                    "--client-id .* --percent;",
		"suspend --reason --help":                                    "--reason .* --help;",
		"status -o --watch":                                          "--output .* --watch;",
	} {
		var out bytes.Buffer
		assert.Equal(t, exitUsage, Run(t.Context(), &out, &out, strings.Fields(line)), line)
		assert.Regexp(t, "^kcfg: "+want, out.String())
		assert.NotContains(t, out.String(), "hunter2")
	}
}

func TestEveryFlagThatTakesAValueIsCheckedForAMissingOne(t *testing.T) {
	root := new(app).rootCommand()
	for _, cmd := range root.Commands() {
		check := func(f *pflag.Flag) {
			err := checkMissingValues(root, []string{cmd.Name(), "--" + f.Name, "--timeout=1s"})
			assert.Equal(t, strings.HasPrefix(f.Value.Type(), "bool"), err == nil, "%s --%s", cmd.Name(), f.Name)
		}
		cmd.LocalFlags().VisitAll(check)
		cmd.InheritedFlags().VisitAll(check)
	}
}

func TestAValueMayResembleAFlag(t *testing.T) {
	for _, args := range [][]string{
		{"alter", "--reason=--percent", "--yes"},
		{"alter", "--reason", "--urgent"},
		{"alter", "--reason", "--force was needed"},
		{"alter", "--reason", "percent"},
		{"alter", "--reason", "-o", "--yes"},
		{"suspend", "--reason", "--percent"}, // only other commands have that flag
		{"apply", "--", "--reason", "--yes"},
		{"apply", "-", "--yes"},
	} {
		assert.NoError(t, checkMissingValues(new(app).rootCommand(), args), args)
	}
}

func TestASwallowedSubcommandIsAUsageError(t *testing.T) {
	for line, want := range map[string]string{
		"--command-config check":                    `--command-config .* "check";`,
		"--bootstrap-server check -o junit":         `--bootstrap-server .* "check";`,
		"--tls --sasl-user setup --timeout":         `--sasl-user .* "setup";`,
		"-o history":                                `--output .* "history";`,
		"--topics-prefix apply overrides.yaml":      `--topics-prefix .* "apply";`,
		"--topics-prefix alter --yes --user alice":  `--topics-prefix .* "alter";`,
		"--sasl-user status --command-config check": `--command-config .* "check";`,
		"--command-config check --sasl-user help":   `--command-config .* "check";`,
		"--command-config check -- --help":          `--command-config .* "check";`,
	} {
		var out, errOut bytes.Buffer
		assert.Equal(t, exitUsage, Run(t.Context(), &out, &errOut, strings.Fields(line)), line)
		assert.Regexp(t, "^kcfg: "+want, errOut.String(), line)
		assert.Empty(t, out.String(), line)
	}
}

func TestEveryGlobalFlagIsCheckedForEverySubcommand(t *testing.T) {
	root := new(app).rootCommand()
	root.PersistentFlags().VisitAll(func(f *pflag.Flag) {
		for _, cmd := range root.Commands() {
			err := checkMissingValues(root, []string{"--" + f.Name, cmd.Name()})
			assert.Equal(t, strings.HasPrefix(f.Value.Type(), "bool"), err == nil, "--%s %s", f.Name, cmd.Name())
		}
	})
}

func TestAValueMayBeTheNameOfASubcommand(t *testing.T) {
	for flags, lines := range map[string][]string{
		"--sasl-user=status": {""},
		"--sasl-user ops":    {""},
		"--sasl-user status": {"version", "help", "help setup", "--help", "--help=true", "-h", "-hojson", "--version", "completion bash"},
	} {
		for _, line := range lines {
			assert.Equal(t, mustRun(t, strings.Fields(line)...), mustRun(t, strings.Fields(flags+" "+line)...), "%s %s", flags, line)
		}
	}
	assert.Equal(t, mustRun(t, "version"), mustRun(t, "version", "--sasl-user", "status"))
	for _, complete := range []string{"__complete", "__completeNoDesc"} {
		assert.Contains(t, mustRun(t, complete, "--sasl-user", "status", "cl"), "clients", complete)
	}
}
