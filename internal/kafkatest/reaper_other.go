//go:build !linux && !darwin

package kafkatest

import (
	"errors"
	"os"
	"os/exec"
)

var errSystem = errors.New("kafkatest: needs Linux or macOS")

var pauseSignal, resumeSignal os.Signal

type reaper struct{}

func newReaper(string) (*reaper, error) { return nil, errSystem }

func (*reaper) adopt(*exec.Cmd) {}
func (*reaper) close()          {}

func lockFile(string) (unlock func(), err error) { return nil, errSystem }
