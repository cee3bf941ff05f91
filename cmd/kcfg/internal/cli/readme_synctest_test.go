//go:build synctests

package cli

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var readmeCommandPattern = regexp.MustCompile(`(?m)^\$ kcfg (.*)\n(?:[^$\x60\n].*\n|\n)*`)

// The README shows what the command prints on "kcfg broker --demo". Run the test with -update to
// regenerate that output.
func TestReadmeMatchesTheCommandOutput(t *testing.T) {
	const file = "../../../../README.md"
	readme, err := os.ReadFile(file)
	require.NoError(t, err)
	withDemo(t, func(w *fixture) {
		time.Sleep(15 * time.Second)
		shown := 0
		got := readmeCommandPattern.ReplaceAllStringFunc(string(readme), func(block string) string {
			shown++
			line, _, _ := strings.Cut(block, "\n")
			out := line + "\n" + timestampPattern.ReplaceAllString(w.mustRun(splitArgs(strings.TrimPrefix(line, "$ kcfg "))...), "2026-12-01T09:00:00Z")
			if strings.HasSuffix(block, "\n\n") {
				out += "\n" // before the next command
			}
			return out
		})
		assert.Equal(t, 1, shown)
		if *update {
			require.NoError(t, os.WriteFile(file, []byte(got), 0o644))
			return
		}
		assert.Equal(t, strings.Split(string(readme), "\n"), strings.Split(got, "\n"))
	})
}
