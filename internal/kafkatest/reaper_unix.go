//go:build linux || darwin

package kafkatest

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

const pauseSignal, resumeSignal = syscall.SIGSTOP, syscall.SIGCONT

// watcherScript waits for EOF on its input, then kills process group $1 and removes directory $2. It retries
// the removal, because the killed processes may still write there for a moment.
const watcherScript = `trap '' HUP INT TERM
cat >/dev/null
kill -s KILL -- "-$1"
rm -rf -- "$2" || { sleep 1; rm -rf -- "$2"; }`

// reaper kills a cluster's processes, even if the test process is killed. The cluster's processes join the
// process group of the leader, an idle cat. The watcher is a shell in its own process group, which Ctrl-C
// does not reach. It kills the leader's group when a pipe that only the test process holds is closed.
type reaper struct {
	leader, watcher *exec.Cmd
	inputs          [2]io.Closer // stdin of the leader and of the watcher
}

func newReaper(dir string) (*reaper, error) {
	rp := &reaper{leader: exec.Command("cat")}
	in, err := rp.leader.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("kafkatest: keeper: %w", err)
	}
	rp.leader.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := rp.leader.Start(); err != nil {
		return nil, fmt.Errorf("kafkatest: keeper: %w", err)
	}
	rp.inputs[0] = in

	rp.watcher = exec.Command("sh", "-c", watcherScript, "kafkatest", strconv.Itoa(rp.leader.Process.Pid), dir)
	rp.watcher.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	rp.inputs[1], err = rp.watcher.StdinPipe()
	if err == nil {
		err = rp.watcher.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("kafkatest: keeper: %w", errors.Join(err, rp.leader.Process.Kill(), rp.leader.Wait()))
	}
	return rp, nil
}

// adopt makes a command join the leader's process group. Call it before starting the command.
func (rp *reaper) adopt(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: rp.leader.Process.Pid}
}

// close kills all adopted processes. The caller must wait for them.
func (rp *reaper) close() {
	_ = rp.inputs[1].Close()
	_ = rp.watcher.Wait()
	_ = rp.inputs[0].Close()
	_ = rp.leader.Wait()
}

// lockFile takes an exclusive lock on a file. The lock is released when the process exits, at the latest.
func lockFile(name string) (unlock func(), err error) {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", name, err), f.Close())
	}
	return func() { f.Close() }, nil
}
