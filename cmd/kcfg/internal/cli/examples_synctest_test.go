//go:build synctests

package cli

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

var wordForm = regexp.MustCompile(`"[^"]*"|[^ "]+`)

// words splits a line as a shell does. Examples have no other quotes.
func words(line string) []string {
	all := wordForm.FindAllString(line, -1)
	for i, word := range all {
		all[i] = strings.Trim(word, `"`)
	}
	return all
}

func TestEveryExampleOfTheHelpWorks(t *testing.T) {
	t.Chdir("testdata")
	inDemo(t, func(w *world) {
		for _, verb := range new(app).root().Commands() {
			assert.NotEmpty(w, verb.Example, verb.Name())
			for line := range strings.SplitSeq(verb.Example, "\n") {
				args := words(line)
				assert.Equal(w, "kcfg", args[0], line)
				if verb.Name() == "broker" || verb.Name() == "serve" {
					continue // they run until an interrupt, with real sockets
				}
				r := w.run(args[1:]...)
				if verb.Name() == "restore" {
					assert.Contains(w, r.err, "already has overrides", line)
					continue
				}
				assert.NotEmpty(w, r.out, line)
				assert.Contains(w, []int{codeDone, codeViolated, codeTimedOut}, r.code, "%s: %s", line, r.err)
			}
		}
	})
}
