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

var commands = regexp.MustCompile(`(?m)^\$ kcfg (.*)\n(?:[^$\x60\n].*\n|\n)*`)

// The README shows what the command prints on "kcfg broker --demo". Run the test with -update to
// regenerate that output.
func TestTheReadmeShowsWhatTheCommandPrints(t *testing.T) {
	const file = "../../../../README.md"
	readme, err := os.ReadFile(file)
	require.NoError(t, err)
	inDemo(t, func(w *world) {
		time.Sleep(15 * time.Second)
		shown := 0
		got := commands.ReplaceAllStringFunc(string(readme), func(block string) string {
			shown++
			line, _, _ := strings.Cut(block, "\n")
			out := line + "\n" + moments.ReplaceAllString(w.ok(words(strings.TrimPrefix(line, "$ kcfg "))...), "2026-12-01T09:00:00Z")
			if strings.HasSuffix(block, "\n\n") {
				out += "\n" // in front of the next command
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
