// Package examples_test runs the commands in the header comment of each example, and those of the tutorials.
package examples_test

import (
	"context"
	"flag"
	"fmt"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

var headers = flag.Bool("headers", false, "build the examples and run the commands in their headers and in the tutorials")

// expectedOutput holds a pattern for each block of commands in an example's header. The pattern must match
// the output of the block's commands, concatenated in order.
var expectedOutput = map[string][]string{
	"admin": {`"shipping-tracker": configured with acks=1, overridden with acks=all`},
	"consumer": {
		`polled[^\n]*session.timeout.ms=60000.*session.timeout.ms: applied, effective value 60000`,
		`session.timeout.ms: applied, effective value 60000.*billing +ANONYMOUS`,
	},
	"producer":     {`pushed[^\n]*orders-api.*acks: applied, effective value all`},
	"quickstart":   {`TIMED_OUT.*TIMED_OUT.*withheld orders.db.password.*ms=45000.*Produce acks=1.*Produce acks=all.*OK\n$`},
	"sensitive":    {`orders.db.password is withheld.*orders.release may leave the process`},
	"service":      {`"msg":"kcfg: override applied","key":"fetch.max.wait.ms","value":"1000"`},
	"tuning":       {`codec snappy.*codec zstd[^\n]*largest fetch \d{1,2} records`},
	"transactions": {`pushed[^\n]*client.id=receipts.*committed: true`},
}

// This test takes real time, because it runs the programs that a user runs.
func TestEveryExampleWorksAsItsHeaderSays(t *testing.T) {
	bin := buildPrograms(t)
	files, err := filepath.Glob("*/main.go")
	require.NoError(t, err)
	require.Len(t, files, len(expectedOutput))
	for _, file := range files {
		name := filepath.Dir(file)
		blocks := commandBlocks(t, file)
		require.Len(t, blocks, len(expectedOutput[name]), name)
		for i, block := range blocks {
			t.Run(fmt.Sprint(name, i+1), func(t *testing.T) {
				t.Parallel()
				s := shell{t: t, bin: bin}
				for line := range strings.Lines(block) {
					s.run(line)
				}
				awaitOutput(t, expectedOutput[name][i], s.outputs...)
			})
		}
		if strings.Contains(blocks[0], "kcfg broker") && name != "service" { // a service waits for its brokers
			t.Run(name+" without a broker", func(t *testing.T) {
				t.Parallel()
				assertFailsWithoutBroker(t, filepath.Join(bin, name))
			})
		}
		if strings.Contains(readFiles(file), `"os/signal"`) && runtime.GOOS != "windows" {
			t.Run(name+" on SIGTERM", func(t *testing.T) {
				t.Parallel()
				assertStopsOnSIGTERM(t, bin, name)
			})
		}
	}
}

// buildPrograms builds the examples and the command, and returns their directory.
func buildPrograms(t *testing.T) string {
	t.Helper()
	if !*headers {
		t.Skip("takes real time; pass -headers to run it")
	}
	bin := t.TempDir()
	out, err := exec.Command("go", "build", "-ldflags=-w", "-o", bin, "./...", "../cmd/kcfg").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return bin
}

func assertFailsWithoutBroker(t *testing.T, program string) {
	t.Helper()
	silent, err := net.Listen("tcp", "127.0.0.1:0") // never responds
	require.NoError(t, err)
	defer silent.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 45*time.Second)
	defer cancel()
	out, err := exec.CommandContext(ctx, program, "-brokers", silent.Addr().String()).CombinedOutput()
	require.EqualError(t, err, "exit status 1", "%s", out)
	assert.Contains(t, string(out), `start one with "go run ./cmd/kcfg broker`)
}

func assertStopsOnSIGTERM(t *testing.T, bin, name string) {
	t.Helper()
	const listClients = "go run ./cmd/kcfg clients"
	clientID := map[string]string{
		"consumer": "billing", "producer": "orders-api", "service": "receipts-consumer", "transactions": "receipts", "tuning": "tuning-",
	}[name]
	s := shell{t: t, bin: bin}
	s.run("go run ./cmd/kcfg broker # keeps running")
	s.run("go run ./cmd/kcfg setup --interval 2s")
	if name == "transactions" { // it prints nothing without orders
		s.run("go run ./examples/producer # keeps running")
	}
	s.run("go run ./examples/" + name + " # keeps running")
	example := s.last
	s.outputs = nil
	s.repeatUntil(listClients, clientID)
	require.Contains(t, readFiles(s.outputs...), clientID)

	require.NoError(t, example.Process.Signal(syscall.SIGTERM))
	require.NoError(t, example.Wait())
	s.outputs = nil
	s.run(listClients)
	require.Contains(t, readFiles(s.outputs...), clientID)
	for line := range strings.Lines(readFiles(s.outputs...)) {
		if strings.Contains(line, clientID) {
			assert.Contains(t, line, " stopped ")
		}
	}
}

func commandBlocks(t *testing.T, file string) (blocks []string) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.PackageClauseOnly|parser.ParseComments)
	require.NoError(t, err)
	for _, block := range new(comment.Parser).Parse(f.Doc.Text()).Content {
		if code, ok := block.(*comment.Code); ok {
			blocks = append(blocks, code.Text)
		}
	}
	return blocks
}

// shell runs "go run" commands with prebuilt programs. It only replaces the broker's address, because
// the default port may belong to a developer's own Kafka.
type shell struct {
	t       *testing.T
	bin     string
	broker  string
	outputs []string  // one file per command
	last    *exec.Cmd // the latest command
}

func (s *shell) run(line string) {
	line, _, keepsRunning := strings.Cut(line, "# keeps running")
	words := strings.Fields(line)
	require.Equal(s.t, []string{"go", "run"}, words[:2])
	program := filepath.Base(words[2])
	args := words[3:]
	isBroker := program == "kcfg" && args[0] == "broker"
	switch {
	case isBroker:
		args = append(args, "--port", "0")
	case program == "kcfg":
		args = append(args, "--bootstrap-server", s.broker)
	case s.broker != "":
		args = append(args, "-brokers", s.broker)
	}

	out, err := os.Create(filepath.Join(s.t.TempDir(), program))
	require.NoError(s.t, err)
	defer out.Close()
	s.outputs = append(s.outputs, out.Name())
	cmd := exec.CommandContext(s.t.Context(), filepath.Join(s.bin, program), args...)
	cmd.Stdout = out
	cmd.Stderr = out
	require.NoError(s.t, cmd.Start())
	s.last = cmd
	if !keepsRunning {
		err := cmd.Wait()
		require.NoError(s.t, err, "%s%s", line, readFiles(out.Name()))
		return
	}
	s.t.Cleanup(func() { _ = cmd.Wait() })
	awaitOutput(s.t, `\n`, out.Name())
	if isBroker {
		s.broker = strings.TrimSpace(strings.TrimPrefix(readFiles(out.Name()), "listening on "))
	}
}

// outputTimeout allows for a slow machine, and is still far below the default poll interval.
const outputTimeout = 45 * time.Second

// awaitOutput waits until the files match a pattern.
func awaitOutput(t *testing.T, pattern string, files ...string) {
	t.Helper()
	want := regexp.MustCompile("(?s)" + pattern)
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		assert.Regexp(c, want, readFiles(files...))
	}, outputTimeout, 50*time.Millisecond)
}

func readFiles(files ...string) string {
	var all []byte
	for _, file := range files {
		content, _ := os.ReadFile(file) // a missing file fails the match
		all = append(all, content...)
	}
	return string(all)
}
