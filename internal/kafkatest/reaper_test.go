//go:build linux || darwin

package kafkatest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

// waitTimeout limits how long a test waits for an expected event.
const waitTimeout = 30 * time.Second

func TestMain(m *testing.M) {
	if dir, isChild := os.LookupEnv(helperEnv); isChild {
		os.Exit(runHelper(dir))
	}
	goleak.VerifyTestMain(m)
}

// helperEnv is the environment variable that makes this test binary run runHelper instead of the tests. Its
// value is the directory for the reaper to remove.
const helperEnv = "KAFKATEST_KEEP_FOREVER"

// runHelper starts a reaper and a process for it to adopt, and then blocks until it is killed. The adopted
// process inherits file descriptor 3, so that the test sees EOF when that process exits.
func runHelper(dir string) int {
	const pipeFD = 3
	syscall.CloseOnExec(pipeFD)
	rp, err := newReaper(dir)
	if err != nil {
		return 1
	}
	adopted := exec.Command("sleep", "600")
	adopted.ExtraFiles = []*os.File{os.NewFile(pipeFD, "held")}
	rp.adopt(adopted)
	if err := adopted.Start(); err != nil {
		return 1
	}
	fmt.Fprintln(os.Stdout, "kept")
	select {}
}

func TestReaperCleansUpWhenItsParentIsKilled(t *testing.T) {
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGINT} {
		t.Run(signal.String(), func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "files")
			require.NoError(t, os.Mkdir(dir, 0o700))
			writeFile(t, dir, "data", "")
			r, w, err := os.Pipe()
			require.NoError(t, err)
			defer r.Close()

			child := exec.Command(os.Args[0])
			child.Env = append(os.Environ(), helperEnv+"="+dir)
			child.ExtraFiles = []*os.File{w}
			out, err := child.StdoutPipe()
			require.NoError(t, err)
			require.NoError(t, child.Start())
			w.Close()
			t.Cleanup(func() { _ = child.Process.Kill() })
			line, err := bufio.NewReader(out).ReadString('\n')
			require.NoError(t, err)
			require.Equal(t, "kept\n", line)
			require.DirExists(t, dir)

			require.NoError(t, child.Process.Signal(signal))
			require.Error(t, child.Wait())
			require.NoError(t, r.SetReadDeadline(time.Now().Add(waitTimeout)))
			_, err = r.Read(make([]byte, 1))
			require.ErrorIs(t, err, io.EOF, "the adopted process still runs")
			require.Eventually(t, func() bool {
				_, err := os.Stat(dir)
				return errors.Is(err, fs.ErrNotExist)
			}, waitTimeout, 10*time.Millisecond)
		})
	}
}

func TestReaperKillsOnlyAdoptedProcesses(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "files")
	require.NoError(t, os.Mkdir(dir, 0o700))
	rp, err := newReaper(dir)
	require.NoError(t, err)
	adopted, other := exec.Command("sleep", "600"), exec.Command("sleep", "600")
	rp.adopt(adopted)
	require.NoError(t, adopted.Start())
	require.NoError(t, other.Start())

	rp.close()
	defer time.AfterFunc(waitTimeout, func() { _ = adopted.Process.Kill() }).Stop()
	require.ErrorContains(t, adopted.Wait(), syscall.SIGKILL.String())
	assert.NoDirExists(t, dir)
	require.NoError(t, other.Process.Signal(syscall.SIGTERM))
	require.ErrorContains(t, other.Wait(), syscall.SIGTERM.String(), "the reaper killed a process that it had not adopted")

	late := exec.Command("sleep", "600")
	rp.adopt(late)
	require.Error(t, late.Start())
}
