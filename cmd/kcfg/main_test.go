package main

import (
	"bufio"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

// TestMain runs main instead of the tests if the first argument is "kcfg", so that a test can start the
// program as a subprocess.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "kcfg" {
		os.Args = os.Args[1:] //nolint:reassign // main reads os.Args
		main()
	}
	os.Exit(m.Run())
}

func TestTheProgramRunsUntilItIsInterrupted(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix signals to stop the broker")
	}
	kcfg := func(args ...string) *exec.Cmd {
		return exec.CommandContext(t.Context(), os.Args[0], append([]string{"kcfg"}, args...)...)
	}
	broker := kcfg("broker", "--port", "0")
	stdout, err := broker.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, broker.Start())
	line, err := bufio.NewReader(stdout).ReadString('\n')
	require.NoError(t, err)
	bootstrapFlag := "--bootstrap-server=" + strings.TrimSpace(strings.TrimPrefix(line, "listening on "))
	require.NoError(t, kcfg("setup", bootstrapFlag).Run())

	missing := kcfg("describe", "--topic", "none", bootstrapFlag)
	require.Error(t, missing.Run())
	assert.Equal(t, 2, missing.ProcessState.ExitCode())

	require.NoError(t, broker.Process.Signal(syscall.SIGTERM))
	require.NoError(t, broker.Wait(), "the broker exits with status 0")
}
