package released

import (
	"bufio"
	"context"
	"encoding/json"
	"flag"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var programs = flag.String("programs", "", "the `folder` of the programs that .ci/compatible builds")

// both are the folders of the programs, and the client ids of their clients.
var both = []string{"released", "today"}

// optInOverrides sets keys that the released client and command do not know.
const optInOverrides = "alter --user ANONYMOUS --client-id released --set compression.type=zstd --set fetch.max.bytes=1000 --force unknown-target --yes"

type step struct{ args, value string } // value is what the clients then have

func TestReleasedProgramsWorkBesideTodays(t *testing.T) {
	if *programs == "" {
		t.Skip(".ci/compatible runs it")
	}
	set, remove := step{"alter --user ANONYMOUS --set fetch.min.bytes=2 --yes", "2"}, step{"alter --user ANONYMOUS --delete fetch.min.bytes --yes", ""}
	trial, undo := step{"alter --user ANONYMOUS --set fetch.min.bytes=3 --for 1h --yes", "3"}, step{"undo --yes", "2"}
	t.Run("over the topics", func(t *testing.T) {
		address := broker(t)
		kcfg(t, "released", address, "setup")
		kcfg(t, "today", address, optInOverrides+" --for 1h")
		work(t, address, []step{set, trial, undo, remove}, "status", "fetch.min.bytes=%s.*: applied by 2 of 2 clients")
	})
	t.Run("over the RPCs", func(t *testing.T) {
		address := broker(t)
		kcfg(t, "today", address, optInOverrides)
		work(t, address, []step{set, remove}, "describe --user ANONYMOUS", "fetch.min.bytes +%s ")
	})
}

// work has both commands do the steps in turn. After each step both clients have the value, and both
// commands show it.
func work(t *testing.T, address string, steps []step, show, shown string) {
	t.Helper()
	t.Setenv("KCFG_TOPICS_PREFIX", "shop.") // for the clients
	clients := []process{start(t, "released/client", address, "released"), start(t, "today/client", address, "today")}
	for _, c := range clients {
		c.awaits(t, "")
	}
	for first := range both {
		for i, s := range steps {
			if strings.HasPrefix(s.args, "undo") {
				// Today's command records the OS user, so each command takes the other for a colleague.
				s.args += " " + latestChange(t, address)
			}
			kcfg(t, both[(first+i)%2], address, s.args)
			for _, c := range clients {
				c.awaits(t, s.value)
			}
			for _, reader := range both {
				if out := kcfg(t, reader, address, show); s.value != "" {
					assert.Regexp(t, strings.ReplaceAll(shown, "%s", s.value), out, "%s: %s", reader, s.args)
				}
			}
		}
	}
}

// latestChange returns the ID of the newest change, as the released command shows it.
func latestChange(t *testing.T, address string) string {
	t.Helper()
	var out struct{ History []struct{ ID json.Number } }
	require.NoError(t, json.Unmarshal([]byte(kcfg(t, "released", address, "history -o json")), &out))
	return out.History[0].ID.String()
}

// kcfg runs the command of one of both, and returns what it prints.
func kcfg(t *testing.T, of, address, args string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(*programs, of, "kcfg"), strings.Fields(args+" --topics-prefix shop. --bootstrap-server "+address)...)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "kcfg %s of %s: %s", args, of, out)
	return string(out)
}

// process is a program that runs until the end of the test.
type process struct {
	in  io.Writer
	out *bufio.Reader
}

func start(t *testing.T, program string, args ...string) process {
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

func (p process) line(t *testing.T) string {
	t.Helper()
	text, err := p.out.ReadString('\n')
	require.NoError(t, err)
	return strings.TrimSpace(text)
}

// broker starts today's reference broker.
func broker(t *testing.T) (address string) {
	t.Helper()
	p := start(t, "today/kcfg", "broker", "--port", "0", "--topic", "orders")
	address = strings.TrimPrefix(p.line(t), "listening on ")
	go func() { _, _ = io.Copy(io.Discard, p.out) }() // a full pipe would block the broker's log
	return address
}

// awaits has a client look for overrides until it has applied a value of fetch.min.bytes, "" for its
// own, and once more to report that.
func (p process) awaits(t *testing.T, value string) {
	t.Helper()
	for done := false; ; {
		_, err := io.WriteString(p.in, "\n")
		require.NoError(t, err)
		states := p.line(t)
		if done {
			return
		}
		done = value == "" && !strings.Contains(states, `"key":"fetch.min.bytes"`) || strings.Contains(states, `"value":"`+value+`","state":"applied"`)
	}
}
