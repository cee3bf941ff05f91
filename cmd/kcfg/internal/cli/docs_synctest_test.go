//go:build synctests

package cli

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHelpExamplesWork(t *testing.T) {
	t.Chdir("testdata")
	withDemo(t, func(fx *fixture) {
		for _, cmd := range new(app).rootCommand().Commands() {
			assert.NotEmpty(fx, cmd.Example, cmd.Name())
			for line := range strings.SplitSeq(cmd.Example, "\n") {
				args := splitArgs(line)
				assert.Equal(fx, "kcfg", args[0], line)
				if cmd.Name() == "broker" || cmd.Name() == "serve" {
					continue // these commands use real sockets and run until interrupted
				}
				if args[1] == "confirm" {
					fx.outliveTrials()
				}
				r := fx.run(args[1:]...)
				if cmd.Name() == "restore" {
					assert.Contains(fx, r.err, "already has overrides", line)
					continue
				}
				assert.NotEmpty(fx, r.out, line)
				if slices.Contains(args, "--prune") {
					assert.Contains(fx, r.out, "--force unlisted-user", "the file has only one of the demo's users")
					continue
				}
				assert.Contains(fx, []int{exitOK, exitViolation, exitTimedOut}, r.code, "%s: %s", line, r.err)
			}
		}
	})
}

// sampleCommandPattern matches a "$ kcfg" line and its output, up to the next command or the closing fence
// (\x60 is a backtick).
var sampleCommandPattern = regexp.MustCompile(`(?m)^\$ kcfg (.*)\n(?:[^$\x60\n].*\n|\n)*`)

// The page about changes shows what the command prints on "kcfg broker --demo". Run the test with -update to
// regenerate that output.
func TestTheSamplePlanMatchesTheCommandOutput(t *testing.T) {
	const file = "../../../../docs/changes.md"
	page, err := os.ReadFile(file)
	require.NoError(t, err)
	withDemo(t, func(fx *fixture) {
		time.Sleep(15 * time.Second)
		shown := 0
		got := sampleCommandPattern.ReplaceAllStringFunc(string(page), func(block string) string {
			shown++
			line, _, _ := strings.Cut(block, "\n")
			out := line + "\n" + timestampPattern.ReplaceAllString(fx.mustRun(splitArgs(strings.TrimPrefix(line, "$ kcfg "))...), "2026-12-01T09:00:00Z")
			if strings.HasSuffix(block, "\n\n") {
				out += "\n" // keep the blank line that separates two commands
			}
			return out
		})
		assert.Equal(t, 1, shown)
		if *update {
			require.NoError(t, os.WriteFile(file, []byte(got), 0o644))
			return
		}
		assert.Equal(t, strings.Split(string(page), "\n"), strings.Split(got, "\n"))
	})
}
