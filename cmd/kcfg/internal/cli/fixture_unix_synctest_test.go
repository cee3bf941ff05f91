//go:build synctests && unix

package cli

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/dynconfig"
	"github.com/kcfg-go/kcfg/pushconfig"
)

// shellBridge makes a script ask the test to run kcfg and sleep, so that both use the in-memory cluster and virtual time.
// That time stands still while the test waits for the next request.
const shellBridge = `
ask() {
	local IFS=$'\t' code
	echo "$*" >&3
	read -r code <&4
	cat "$ANSWER"
	return "$code"
}
kcfg() { ask kcfg "$@"; }
sleep() { ask sleep "$@"; }
`

// readScript returns a file of the repository that contains a script. It skips the test on a machine that cannot run the
// script.
func readScript(t *testing.T, path string) string {
	t.Helper()
	for _, program := range []string{"bash", "jq"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("needs " + program)
		}
	}
	text, err := os.ReadFile("../../../../" + path)
	require.NoError(t, err)
	return string(text)
}

// runScript runs a bash script, and returns its exit status. It calls before with the command line of each step.
func (fx *fixture) runScript(script string, scriptArgs []string, before func(step string)) int {
	requests, requestWriter, err := os.Pipe()
	require.NoError(fx, err)
	defer requests.Close()
	codeReader, codes, err := os.Pipe()
	require.NoError(fx, err)
	defer codes.Close()
	answer := filepath.Join(fx.TempDir(), "answer")
	cmd := exec.Command("bash", append([]string{"-c", shellBridge + script + "\n", "script.sh"}, scriptArgs...)...)
	cmd.Env = append(os.Environ(), "ANSWER="+answer)
	cmd.ExtraFiles = []*os.File{requestWriter, codeReader}
	log, err := os.Create(answer + ".log") // for any other writer, exec starts a goroutine that would stop virtual time
	require.NoError(fx, err)
	defer log.Close()
	cmd.Stderr = log
	require.NoError(fx, cmd.Start())
	requestWriter.Close()
	codeReader.Close()

	for lines := bufio.NewScanner(requests); lines.Scan(); {
		var r runResult
		args := strings.Split(lines.Text(), "\t")
		before(strings.Join(args, " "))
		if args[0] == "sleep" {
			seconds, err := time.ParseDuration(args[1] + "s")
			require.NoError(fx, err)
			time.Sleep(seconds)
		} else {
			r = fx.run(args[1:]...)
			fx.Logf("%q exits with %d\n%s", args, r.code, r.err)
		}
		require.NoError(fx, os.WriteFile(answer, []byte(r.out), 0o600))
		fmt.Fprintln(codes, r.code)
	}
	_ = cmd.Wait() // the exit status is the result
	shellErrors, err := os.ReadFile(log.Name())
	require.NoError(fx, err)
	fx.Logf("%s", shellErrors)
	return cmd.ProcessState.ExitCode()
}

// startCanaryFleet starts producers with acks=1. Their instance IDs are random, so the percentage that a canary stores
// differs between runs. It can be far from the requested one.
func (fx *fixture) startCanaryFleet() {
	for range 24 {
		fx.startCanaryPod()
	}
	time.Sleep(time.Minute)
}

func (fx *fixture) startCanaryPod() *client.Client {
	opts := []kgo.Opt{kgo.ClientID("orders"), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()}
	cl, err := client.New(slices.Concat(fx.clientOpts, opts))
	require.NoError(fx, err)
	fx.Cleanup(cl.Close)
	fx.repeat(func() { cl.ProduceSync(fx.Context(), &kgo.Record{Topic: "orders"}) })
	return cl
}

// reportAsCanary writes the report of a producer with acks=1 that is in the trial, and has no override.
func (fx *fixture) reportAsCanary() {
	fx.produceReports(newReport(nameInEveryCanary("pod"), func(r *pushconfig.Report) {
		r.User, r.Kind, r.Group = anonymous, pushconfig.Producer, ""
		r.Accepts, r.Configs = []string{dynconfig.Acks}, configs("acks=1", "enable.idempotence=false")
	}))
}

func (fx *fixture) rejectAcksAll() {
	fx.kfake.Fault(kfake.Fault{
		Keys: []kmsg.Key{kmsg.Produce}, Topic: "orders", Err: kerr.NotEnoughReplicas, Count: -1,
		When: func(r kmsg.Request) bool { return r.(*kmsg.ProduceRequest).Acks == -1 },
	})
}
