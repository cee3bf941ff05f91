//go:build synctests

package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

var argPattern = regexp.MustCompile(`"[^"]*"|[^ "]+`)

// splitArgs splits a command line as a shell does. It handles only double quotes, which is all that the
// examples use.
func splitArgs(line string) []string {
	all := argPattern.FindAllString(line, -1)
	for i, word := range all {
		all[i] = strings.Trim(word, `"`)
	}
	return all
}

func TestHelpExamplesWork(t *testing.T) {
	t.Chdir("testdata")
	withDemo(t, func(w *fixture) {
		for _, cmd := range new(app).rootCommand().Commands() {
			assert.NotEmpty(w, cmd.Example, cmd.Name())
			for line := range strings.SplitSeq(cmd.Example, "\n") {
				args := splitArgs(line)
				assert.Equal(w, "kcfg", args[0], line)
				if cmd.Name() == "broker" || cmd.Name() == "serve" {
					continue // these commands use real sockets and run until interrupted
				}
				r := w.run(args[1:]...)
				if cmd.Name() == "restore" {
					assert.Contains(w, r.err, "already has overrides", line)
					continue
				}
				assert.NotEmpty(w, r.out, line)
				assert.Contains(w, []int{exitOK, exitViolation, exitTimedOut}, r.code, "%s: %s", line, r.err)
			}
		}
	})
}
