//go:build synctests

package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/output"
)

// A transcript is a code block of type "console" in the README or the manual. The commands of a page run in their order,
// on a new "kcfg broker --demo".
func TestTranscriptsShowWhatTheCommandsPrint(t *testing.T) {
	const repository = "../../../../"
	pages, err := filepath.Glob(repository + "docs/*.md")
	require.NoError(t, err)
	var checked []string
	for _, page := range append(pages, repository+"README.md") {
		markdown, err := os.ReadFile(page)
		require.NoError(t, err)
		commands := transcriptCommands(string(markdown))
		if len(commands) == 0 {
			continue
		}
		checked = append(checked, filepath.Base(page))
		t.Run(filepath.Base(page), func(t *testing.T) {
			withDemo(t, func(fx *fixture) {
				time.Sleep(demoWarmUp)
				for _, command := range commands {
					line, shown, _ := strings.Cut(command, "\n")
					args, isKcfg := strings.CutPrefix(line, "kcfg ")
					require.True(fx, isKcfg, "a transcript can only run kcfg: %s", line)
					var terminal bytes.Buffer
					a := &app{errOut: &terminal, printer: output.Printer{Out: &terminal}, kopts: fx.clientOpts, osUser: "tester@host"}
					code := a.run(fx.Context(), splitArgs(args))
					assert.Equal(fx, shownError.MatchString(shown), code != exitOK, "$ %s\nexits with status %d", line, code)
					assert.True(fx, showsOutput(shown, terminal.String()), "$ %s\nThe page shows:\n%s\nThe command prints:\n%s", line, shown, &terminal)
				}
			})
		})
	}
	assert.Subset(t, checked, []string{"README.md", "changes.md"})
}

var (
	transcriptBlock  = regexp.MustCompile("(?ms)^ *```console\n(.*?)^ *```$")
	transcriptPrompt = regexp.MustCompile(`(?m)^ *\$ `)
	shownError       = regexp.MustCompile(`(?m)^ *(error|kcfg): `)
	timeOrAuthor     = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z|\w+@\w+`)
)

// transcriptCommands returns each command line of a page's transcripts, followed by the output that the page shows.
func transcriptCommands(markdown string) (commands []string) {
	for _, block := range transcriptBlock.FindAllStringSubmatch(markdown, -1) {
		for _, command := range transcriptPrompt.Split(block[1], -1) {
			if command != "" {
				commands = append(commands, command)
			}
		}
	}
	return commands
}

// showsOutput reports whether a transcript shows what a command printed. A line "..." stands for any number of lines.
func showsOutput(shown, printed string) bool {
	pattern := "^"
	for _, line := range stableLines(shown) {
		if line == "...\n" {
			pattern += `(.*\n)*`
		} else {
			pattern += regexp.QuoteMeta(line)
		}
	}
	return regexp.MustCompile(pattern + "$").MatchString(strings.Join(stableLines(printed), ""))
}

// stableLines returns the lines of an output without what differs between runs: times, the author, the width of
// columns, which depends on the author, and all but the last line of a watch.
func stableLines(out string) (lines []string) {
	out = timeOrAuthor.ReplaceAllString(watchProgress.ReplaceAllString(out, ""), "*")
	previousOverride := ""
	for line := range strings.Lines(strings.TrimSpace(out)) {
		line = strings.Join(strings.Fields(line), " ") + "\n"
		override, _, isState := strings.Cut(line, ": applied by ")
		if isState && override == previousOverride {
			lines = lines[:len(lines)-1]
		}
		lines = append(lines, line)
		previousOverride = override
	}
	return lines
}

func TestTranscriptsMayDifferOnlyInWhatVariesBetweenRuns(t *testing.T) {
	const printed = `10  2000-01-01T00:00:15Z  tester@host  acks
Done.
acks=all: applied by 0 of 3 clients; 3 pending
acks=all: applied by 3 of 3 clients
`
	const result = "acks=all: applied by 3 of 3 clients\n"
	for shown, want := range map[string]bool{
		printed: true,
		"10 2026-12-01T09:00:00Z alice@laptop acks\nDone.\n" + result: true,
		"...\nDone.\n...\n":                                     true,
		"...\n" + result + "\n":                                 true,
		"Done.\n" + result:                                      false,
		"...\nDone.\n":                                          false,
		"...\nDone\n...\n":                                      false,
		"...\n" + result + "Done.\n":                            false,
		"...\nacks=all: applied by 2 of 2 clients\n":            false,
		"12 2026-12-01T09:00:00Z alice@laptop acks\n...\n":      false,
		"...\nacks=all: applied by 0 of 3 clients; 3 pending\n": false,
	} {
		assert.Equal(t, want, showsOutput(shown, printed), shown)
	}
}
