package released

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

var programs = flag.String("programs", "", "the `folder` of the programs that .ci/compatible builds")

// builds names the two builds under test. Each name is the directory of the build's programs and the client
// ID of its client.
var builds = []string{"released", "today"}

// optInOverrides is a command line that sets keys which older releases do not know. A client that knows
// fetch.max.bytes refuses the key, because the test client does not opt in.
const optInOverrides = "alter --user ANONYMOUS --client-id released --set compression.type=zstd --set fetch.max.bytes=1000 --force unknown-target --yes"

// step is a kcfg command line, and the value of fetch.min.bytes that the clients must then apply. An empty
// value means no override.
type step struct{ args, value string }

func TestReleasedProgramsWorkWithCurrentPrograms(t *testing.T) {
	if *programs == "" {
		t.Skip(".ci/compatible runs it")
	}
	set := step{"alter --user ANONYMOUS --set fetch.min.bytes=2 --yes", "2"}
	remove := step{"alter --user ANONYMOUS --delete fetch.min.bytes --yes", ""}
	trial := step{"alter --user ANONYMOUS --set fetch.min.bytes=3 --for 1h --yes", "3"}
	undo := step{"undo --yes", "2"}
	t.Run("over the topics", func(t *testing.T) {
		address := startBroker(t)
		runKcfg(t, "released", address, "setup")
		runKcfg(t, "today", address, optInOverrides+" --for 1h")
		runKcfg(t, "today", address, "apply --yes --force unknown-target "+writeLargeChange(t))
		runSteps(t, address, []step{set, trial, undo, remove}, "status", "fetch.min.bytes=%s.*: applied by 2 of 2 clients")
	})
	t.Run("over the RPCs", func(t *testing.T) {
		address := startBroker(t)
		runKcfg(t, "today", address, optInOverrides)
		runSteps(t, address, []step{set, remove}, "describe --user ANONYMOUS", "fetch.min.bytes +%s ")
	})
}

// writeLargeChange returns the path of an overrides file for other users, whose change takes several batches.
func writeLargeChange(t *testing.T) string {
	t.Helper()
	var text strings.Builder
	text.WriteString("version: 1\ncluster: kfake\ntopicsPrefix: shop.\noverrides:\n")
	for i := range 200 {
		fmt.Fprintf(&text, "  - {user: service-%d, key: acks, value: all}\n", i)
	}
	path := filepath.Join(t.TempDir(), "overrides.yaml")
	require.NoError(t, os.WriteFile(path, []byte(text.String()), 0o600))
	return path
}

// runSteps runs the steps twice, alternating between the two builds of the command, so that each build runs
// each step. After each step, both clients must apply the value, and the output of showArgs from both builds
// must match wantPattern, in which %s is the value.
func runSteps(t *testing.T, address string, steps []step, showArgs, wantPattern string) {
	t.Helper()
	t.Setenv("KCFG_TOPICS_PREFIX", "shop.") // for the clients
	clients := []process{startProcess(t, "released/client", address, "released"), startProcess(t, "today/client", address, "today")}
	for _, c := range clients {
		c.awaitValue(t, "")
	}
	for firstBuild := range builds {
		for i, s := range steps {
			if strings.HasPrefix(s.args, "undo") {
				// The current command records the OS user, so each build treats the other's change as another
				// operator's. Undoing such a change requires its ID.
				s.args += " " + latestChange(t, address)
			}
			runKcfg(t, builds[(firstBuild+i)%2], address, s.args)
			for _, c := range clients {
				c.awaitValue(t, s.value)
			}
			for _, reader := range builds {
				if out := runKcfg(t, reader, address, showArgs); s.value != "" {
					assert.Regexp(t, strings.ReplaceAll(wantPattern, "%s", s.value), out, "%s: %s", reader, s.args)
				}
			}
		}
	}
}

// latestChange returns the ID of the newest change, as the released command shows it.
func latestChange(t *testing.T, address string) string {
	t.Helper()
	var out struct{ History []struct{ ID json.Number } }
	require.NoError(t, json.Unmarshal([]byte(runKcfg(t, "released", address, "history -o json")), &out))
	return out.History[0].ID.String()
}

// runKcfg runs the kcfg command of a build and returns its output.
func runKcfg(t *testing.T, build, address, args string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(*programs, build, "kcfg"), strings.Fields(args+" --topics-prefix shop. --bootstrap-server "+address)...)
	out, err := cmd.CombinedOutput()
	if args == "status" && strings.Contains(string(out), "add fetch.max.bytes to client.AcceptOverrides") {
		require.Equal(t, 2, cmd.ProcessState.ExitCode(), "the exit status for the refusal of optInOverrides: %s", out)
		return string(out)
	}
	require.NoError(t, err, "kcfg %s of %s: %s", args, build, out)
	return string(out)
}

// process is a program that runs until the end of the test.
type process struct {
	stdin  io.Writer
	stdout *bufio.Reader
}

func startProcess(t *testing.T, program string, args ...string) process {
	t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	cmd := exec.CommandContext(ctx, filepath.Join(*programs, program), args...)
	cmd.Stderr = t.Output()
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { cancel(); _ = cmd.Wait() })
	return process{in, bufio.NewReader(out)}
}

func (p process) readLine(t *testing.T) string {
	t.Helper()
	text, err := p.stdout.ReadString('\n')
	require.NoError(t, err)
	return strings.TrimSpace(text)
}

// startBroker starts the reference broker of the current build.
func startBroker(t *testing.T) (address string) {
	t.Helper()
	p := startProcess(t, "today/kcfg", "broker", "--port", "0", "--topic", "orders")
	address = strings.TrimPrefix(p.readLine(t), "listening on ")
	go func() { _, _ = io.Copy(io.Discard, p.stdout) }() // a full pipe would block the broker's log
	return address
}

// awaitValue makes a client sync until it has applied a value of fetch.min.bytes, and then once more so that
// it reports the new state. An empty value waits until the client has no override for the key.
func (p process) awaitValue(t *testing.T, value string) {
	t.Helper()
	for done := false; ; {
		_, err := io.WriteString(p.stdin, "\n")
		require.NoError(t, err)
		states := p.readLine(t)
		if done {
			return
		}
		done = value == "" && !strings.Contains(states, `"key":"fetch.min.bytes"`) || strings.Contains(states, `"value":"`+value+`","state":"applied"`)
	}
}
