package output

import (
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func runBash(t *testing.T, script string) (string, error) {
	t.Helper()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("needs bash to interpret the quoting")
	}
	cmd := exec.CommandContext(t.Context(), "bash")
	cmd.Stdin = strings.NewReader(script)
	cmd.Env = []string{"LC_ALL=C"}
	out, err := cmd.Output()
	return string(out), err
}

func TestShellWordsSurviveDisplayAndBash(t *testing.T) {
	parts := []string{"\u00a0", "\u3000", "\u202e", "\u00e9", "\u6ce8", "\U0001f600", "\ufffd", "\xff", "  ", "$HOME", "$(echo x)", `\n`, "{a,b}"}
	for c := byte(1); c < 128; c++ {
		parts = append(parts, string(c))
	}
	names := append([]string{""}, parts...)
	r := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		var name strings.Builder
		for range 2 + r.IntN(6) {
			name.WriteString(parts[r.IntN(len(parts))])
		}
		names = append(names, name.String())
	}
	var script strings.Builder
	for _, name := range names {
		script.WriteString(Text(`printf '%s\0' `+Shell(name)) + "\n")
	}
	out, err := runBash(t, script.String())
	require.NoError(t, err)
	assert.Equal(t, names, strings.Split(strings.TrimSuffix(out, "\x00"), "\x00"))
}

func TestShellStopsACommandForANameWithNUL(t *testing.T) {
	out, err := runBash(t, "echo "+Shell("orders\x00api"))
	require.Error(t, err)
	assert.Empty(t, out)
}
