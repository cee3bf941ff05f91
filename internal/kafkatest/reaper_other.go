//go:build !linux && !darwin

package kafkatest

import (
	"errors"
	"os/exec"
)

var errSystem = errors.New("kafkatest: needs Linux or macOS")

type reaper struct{}

func newReaper(string) (*reaper, error) { return nil, errSystem }

func (*reaper) adopt(*exec.Cmd) {}
func (*reaper) close()          {}

func lockFile(string) (unlock func(), err error) { return nil, errSystem }
