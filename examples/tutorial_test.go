package examples_test

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	acksApplied    = "acks: applied, effective value all"
	sessionApplied = "session.timeout.ms: applied, effective value 60000"
	sessionRemoved = "session.timeout.ms: removed, effective value 45000"
)

// tutorials holds a pattern for each command of a section. After the command, the output of all commands so far must
// come to match that pattern.
var tutorials = []struct {
	page, heading string
	patterns      []string
}{
	{"../README.md", "Your first override", []string{
		"listening", "_kcfg_clients", "producing", "order 0", "2 clients",
		acksApplied, sessionApplied, sessionRemoved,
	}},
	{"../docs/proposals.md", "Try it", []string{
		"listening", `pushed[^\n]*orders-api`, "order 0",
		acksApplied, sessionApplied, "orders-api +acks +all +override", "acks: removed, effective value 1", sessionRemoved,
	}},
}

// This test takes real time, because it runs the programs that a user runs.
func TestEveryTutorialWorksAsWritten(t *testing.T) {
	bin := buildPrograms(t)
	for _, tutorial := range tutorials {
		t.Run(tutorial.heading, func(t *testing.T) {
			t.Parallel()
			commands := sectionCommands(t, tutorial.page, tutorial.heading)
			require.Len(t, commands, len(tutorial.patterns))
			s := shell{t: t, bin: bin}
			for i, line := range commands {
				s.run(line)
				if strings.Contains(line, "kcfg clients") { // unlike a user, the test can be faster than a first report
					s.repeatUntil(line, tutorial.patterns[i])
				}
				awaitOutput(t, tutorial.patterns[i], s.outputs...)
			}
		})
	}
}

func (s *shell) repeatUntil(line, want string) {
	tick := time.Tick(200 * time.Millisecond)
	for end := time.Now().Add(outputTimeout); !strings.Contains(readFiles(s.outputs...), want) && time.Now().Before(end); {
		<-tick
		s.run(line)
	}
}

// sectionCommands returns the lines of the shell blocks under a heading.
func sectionCommands(t *testing.T, page, heading string) (commands []string) {
	t.Helper()
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)\n *```").FindAllStringSubmatch(section, -1) {
		commands = append(commands, strings.Split(block[1], "\n")...)
	}
	return commands
}

// Without the flag, a reader's KCFG_BOOTSTRAP_SERVER would send the command to a real cluster.
func TestEveryPracticeCommandNamesItsBroker(t *testing.T) {
	var commands []string
	for _, tutorial := range tutorials {
		commands = append(commands, sectionCommands(t, tutorial.page, tutorial.heading)...)
	}
	for name := range expectedOutput {
		for _, block := range commandBlocks(t, name+"/main.go") {
			commands = append(commands, strings.Split(block, "\n")...)
		}
	}
	transcript := regexp.MustCompile(`(?m)^\$ kcfg .*`).FindAllString(readFiles("../README.md"), -1)
	require.NotEmpty(t, transcript)
	checked := 0
	for _, command := range append(commands, transcript...) {
		if strings.Contains(command, "kcfg ") && !strings.Contains(command, "kcfg broker") {
			checked++
			require.Contains(t, command, " --bootstrap-server localhost:9092")
		}
	}
	require.Greater(t, checked, 10)
}
