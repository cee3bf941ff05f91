//go:build synctests

package cli

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// paste returns the arguments that bash passes to the program of a suggested command.
func paste(t *testing.T, command string) []string {
	t.Helper()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("needs bash to interpret the quoting")
	}
	_, args, _ := strings.Cut(command, " ")
	out, err := exec.CommandContext(t.Context(), "bash", "-c", `printf '%s\0' `+args).Output()
	require.NoError(t, err)
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}

func TestTheSuggestedCommandEndsTheTrialOfAnyName(t *testing.T) {
	for _, name := range []string{"orders\n", "orders\u00a0api", "orders  api", "--yes", "it's $HOME", strings.Repeat("\u3000", 500)} {
		withCluster(t, func(fx *fixture) {
			fx.mustRun("setup")
			for _, duration := range []string{"1h", "2h"} {
				fx.mustRun("alter", "--user="+name, "--client-id="+name, "--set", "fetch.min.bytes=5", "--for", duration, "--yes", "--force", "unknown-target")
			}
			command := regexp.MustCompile(`kcfg alter .*`).FindString(fx.mustRun("undo", "LAST", "--yes"))
			require.Contains(fx, fx.mustRun("describe", "--entity-type", "overrides"), "fetch.min.bytes")
			fx.mustRun(append(paste(fx.T, command), "--yes")...)
			assert.NotContains(fx, fx.mustRun("describe", "--entity-type", "overrides"), "fetch.min.bytes", command)
		})
	}
}

func TestAnACLCommandNamesAPrincipalWithUnprintableCharacters(t *testing.T) {
	const principal = "User:CN=a\u3000b's"
	out := mustRun(t, "acls", "--application", principal, "--if-no-acl", "deny")
	assert.Contains(t, paste(t, regexp.MustCompile(`(?m)^kafka-acls.*`).FindString(out)), principal)
}
