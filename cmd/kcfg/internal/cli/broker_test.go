package cli

import (
	"bytes"
	"context"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/client"
)

// outputChan is a writer that delivers each write of a running command to a channel.
type outputChan chan string

func (s outputChan) Write(b []byte) (int, error) {
	s <- string(b)
	return len(b), nil
}

// startBroker runs "kcfg broker" in the background. stop interrupts the command and returns its exit code.
func startBroker(t *testing.T, args ...string) (out outputChan, addr string, stop func() int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	out = make(outputChan, 100)
	code := make(chan int, 1)
	go func() { code <- Run(ctx, out, out, append([]string{"broker"}, args...)) }()
	stop = sync.OnceValue(func() int {
		cancel()
		return <-code
	})
	t.Cleanup(func() { stop() })
	line := <-out
	addr, listens := strings.CutPrefix(strings.TrimSpace(line), "listening on ")
	require.True(t, listens, line)
	return out, addr, stop
}

func TestBrokerExamplesWork(t *testing.T) {
	for line := range strings.SplitSeq(new(app).brokerCommand().Example, "\n") {
		args := strings.Fields(line)[2:]
		if i := slices.Index(args, "--port"); i >= 0 {
			args = slices.Delete(args, i, i+2) // the port may be in use
		}
		_, addr, stopBroker := startBroker(t, append(args, "--port", "0")...)
		assert.NotEmpty(t, mustRun(t, "describe", "--entity-type", "topics", "--bootstrap-server", addr), line)
		assert.Equal(t, exitOK, stopBroker(), "an interrupt is a normal exit")
	}
}

func TestBrokerDemoStartsAllClients(t *testing.T) {
	_, addr, _ := startBroker(t, "--demo", "--port", "0")
	assert.Contains(t, mustRun(t, "clients", "--bootstrap-server", addr), "52 clients")
}

func TestBrokerServesAndLogsTheRPCs(t *testing.T) {
	out, addr, _ := startBroker(t, "--port", "0", "--topic", "payments")
	cl, err := client.New([]kgo.Opt{kgo.SeedBrokers(addr), kgo.ClientID("a\x1b[31m")})
	require.NoError(t, err)
	defer cl.Close()
	require.NoError(t, cl.Refresh(t.Context()))
	assert.Regexp(t, `client polled for overrides.*user=ANONYMOUS client.id="a\\x1b`, <-out)
	line := <-out
	assert.Contains(t, line, "client pushed its configuration")
	assert.Contains(t, line, "linger.ms")
	assert.NotContains(t, line, "\x1b")

	bootstrap := []string{"--bootstrap-server", addr}
	assert.Contains(t, mustRun(t, append(bootstrap, "describe", "--entity-type", "topics", "--all")...), "payments")
	mustRun(t, append(bootstrap, "alter", "--user", "alice", "--set", "acks=1", "--yes")...)
	_, rollback, _ := strings.Cut(mustRun(t, append(bootstrap, "alter", "--user", "alice", "--set", "acks=all", "--yes")...), "roll back, run:\n  kcfg")
	mustRun(t, append(bootstrap, strings.Fields(rollback+" --yes")...)...)
	assert.Regexp(t, `alice +- +acks +1 +override`, mustRun(t, append(bootstrap, "describe", "--user", "alice")...))
	var errOut bytes.Buffer
	assert.Equal(t, exitFailed, Run(t.Context(), &errOut, &errOut, append(bootstrap, "clients")))
	assert.Contains(t, errOut.String(), "the RPC transport cannot list clients")
}

func TestBrokerAutoCreatesTopicsExceptTheKcfgTopics(t *testing.T) {
	_, addr, _ := startBroker(t, "--port", "0")
	cl, err := client.New([]kgo.Opt{kgo.SeedBrokers(addr)})
	require.NoError(t, err)
	defer cl.Close()
	require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "new"}).FirstErr())
	require.NoError(t, cl.Refresh(t.Context()))
	assert.Equal(t, client.TransportRPC, cl.Status().Transport)
}

func TestBrokerFailsIfThePortIsInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	_, port, err := net.SplitHostPort(l.Addr().String())
	require.NoError(t, err)
	var out bytes.Buffer
	assert.Equal(t, exitFailed, Run(t.Context(), &out, &out, []string{"broker", "--port", port}))
	assert.Contains(t, out.String(), "in use")
}

func TestBrokerEnforcesRulesAndIdentifierLimits(t *testing.T) {
	out, addr, _ := startBroker(t, "--port", "0", "--reject", "durable-writes,patient-sessions", "--identifier-limits")
	push := func(opts ...kgo.Opt) error {
		cl, err := client.New(append(opts, kgo.SeedBrokers(addr), kgo.DisableIdempotentWrite()))
		require.NoError(t, err)
		defer cl.Close()
		return cl.Refresh(t.Context())
	}
	require.ErrorContains(t, push(kgo.RequiredAcks(kgo.LeaderAck())), "violates durable-writes")
	<-out // the poll
	assert.Regexp(t, `rejected.*instance=\w{8}-.*acks`, <-out)
	require.ErrorContains(t, push(kgo.ConsumerGroup("g"), kgo.SessionTimeout(9*time.Second)), "violates patient-sessions")
	require.NoError(t, push(), "it violates only other rules")
	require.ErrorContains(t, push(kgo.ClientID(strings.Repeat("n", 250))), "249")
	assert.Regexp(t, `kgo +supported.configs .*acks`, mustRun(t, "describe", "--entity-type", "users", "--bootstrap-server", addr))
	assert.Equal(t, exitUsage, Run(t.Context(), out, out, []string{"broker", "--reject", "durable"}))
}

func TestPlanOverRPCsAssumesTheDefaultIntervalAndGuardsAWeakerCodec(t *testing.T) {
	_, addr, _ := startBroker(t, "--port", "0")
	alter := "alter --user alice --yes --bootstrap-server " + addr + " --set compression.type="
	assert.Contains(t, mustRun(t, strings.Fields(alter+"zstd")...), "within 5m0s")
	var out bytes.Buffer
	assert.Equal(t, exitFailed, Run(t.Context(), &out, &out, strings.Fields(alter+"lz4")))
	assert.Contains(t, out.String(), "MESSAGE_TOO_LARGE")
}

func TestAdviceToSetUpOverRPCsSaysThatOverridesAreDropped(t *testing.T) {
	_, addr, _ := startBroker(t, "--port", "0")
	const alter = "alter --user alice --set acks=all --yes"
	for _, line := range []string{"clients", "status", "history", "undo 2 --yes", "suspend --yes", "check", alter + " --watch"} {
		var out bytes.Buffer
		assert.Equal(t, exitFailed, Run(t.Context(), &out, &out, strings.Fields(line+" --bootstrap-server "+addr)), line)
		assert.Regexp(t, "kcfg setup.*drop every override that was set over the RPCs", out.String(), line)
	}
}

func TestAlterBlocksAnInvalidPairWhileNoClientRuns(t *testing.T) {
	_, addr, _ := startBroker(t, "--port", "0")
	mustRun(t, "setup", "--bootstrap-server", addr)
	const alter = "alter --user alice --yes --force unknown-target --set session.timeout.ms=10000 --bootstrap-server "
	var out bytes.Buffer
	assert.Equal(t, exitFailed, Run(t.Context(), &out, &out, strings.Fields(alter+addr+" --set heartbeat.interval.ms=10000")))
	assert.Regexp(t, `add --force refused-by-all: .* is not below session`, out.String())
	mustRun(t, strings.Fields(alter+addr+" --set heartbeat.interval.ms=10000 --force refused-by-all")...)
	mustRun(t, strings.Fields(alter+addr+" --set heartbeat.interval.ms=3000")...)
	history := mustRun(t, "history", "--bootstrap-server", addr)
	mustRun(t, "undo", regexp.MustCompile(`(?m)^\d+`).FindString(history), "--yes", "--bootstrap-server", addr)

	cl, err := client.New([]kgo.Opt{kgo.SeedBrokers(addr), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()})
	require.NoError(t, err)
	defer cl.Close()
	require.NoError(t, cl.Refresh(t.Context()))
	file := filepath.Join(t.TempDir(), "overrides.yaml")
	require.NoError(t, os.WriteFile(file, []byte(`version: 1
cluster: kfake
overrides:
  - {user: ANONYMOUS, key: acks, value: all}
  - {user: bob, key: session.timeout.ms, value: 9000}
  - {user: bob, key: heartbeat.interval.ms, value: 10000}
`), 0o600))
	out.Reset()
	assert.Equal(t, exitFailed, Run(t.Context(), &out, &out, []string{"apply", file, "--yes", "--force", "unknown-target", "--bootstrap-server", addr}))
	assert.Contains(t, out.String(), "clients of user bob would refuse the pair", "another user's running client must not hide the pair")
}

func TestAlterBlocksAnInvalidPairOnBothTransports(t *testing.T) {
	for _, transport := range []string{"RPCs", "topics"} {
		_, addr, _ := startBroker(t, "--port", "0")
		if transport == "topics" {
			mustRun(t, "setup", "--bootstrap-server", addr)
			cl, err := client.New([]kgo.Opt{kgo.SeedBrokers(addr), kgo.ClientID("a"), kgo.ConsumerGroup("g")})
			require.NoError(t, err)
			t.Cleanup(cl.Close)
			require.NoError(t, cl.Refresh(t.Context()))
		}
		for _, step := range []struct {
			args string
			want int
		}{
			{"--set session.timeout.ms=10000 --set heartbeat.interval.ms=20000", exitFailed},
			{"--set session.timeout.ms=10000", exitOK},
			{"--set heartbeat.interval.ms=10000", exitFailed},
			{"--client-id a --set heartbeat.interval.ms=10000", exitFailed},
			{"--client-id a --set heartbeat.interval.ms=9999 --force refused-by-all", exitOK},
			{"--set session.timeout.ms=9999", exitFailed},
			{"--client-id a --set session.timeout.ms=30000", exitOK},
			{"--set session.timeout.ms=9999", exitOK},
			{"--client-id a --set heartbeat.interval.ms=30000 --force refused-by-all", exitOK},
			{"--client-id a --set fetch.min.bytes=2", exitOK}, // an unrelated change is not blocked
			{"--client-id a --delete heartbeat.interval.ms", exitOK},
		} {
			var out bytes.Buffer
			code := Run(t.Context(), &out, &out, strings.Fields("alter --user ANONYMOUS --yes --bootstrap-server "+addr+" "+step.args))
			assert.Equal(t, step.want, code, "%s: %s: %s", transport, step.args, &out)
			if step.want == exitFailed {
				assert.Regexp(t, `add --force refused-by-all: .* is not below session`, out.String())
			}
		}
	}
}

func TestTheRollbackCommandChangesAPairTogether(t *testing.T) {
	_, addr, _ := startBroker(t, "--port", "0")
	run := func(line string) string {
		return mustRun(t, strings.Fields(line+" --yes --bootstrap-server "+addr)...)
	}
	run("alter --user alice --set session.timeout.ms=60000 --set heartbeat.interval.ms=20000")
	_, rollback, _ := strings.Cut(run("alter --user alice --set session.timeout.ms=9000 --set heartbeat.interval.ms=1000 --set acks=all"), "run:\n  kcfg ")
	assert.Equal(t, "alter --user alice --delete acks --set heartbeat.interval.ms=20000 --set session.timeout.ms=60000 --bootstrap-server "+addr+"\n", rollback)
	run(rollback)
}

func TestAWatchedChangeOverTheRPCsSaysThatNothingWasChanged(t *testing.T) {
	_, addr, _ := startBroker(t, "--port", "0")
	var out, stderr strings.Builder
	code := Run(t.Context(), &out, &stderr, strings.Fields("alter --user alice --set acks=all --yes --watch --bootstrap-server "+addr))
	assert.Equal(t, exitFailed, code)
	assert.Regexp(t, "^kcfg: nothing was changed: remove --watch", stderr.String())
	assert.NotContains(t, mustRun(t, "describe", "--entity-type", "users", "--bootstrap-server", addr), "acks")
}

func TestMaxClientsOverTheRPCsAsksForNoRetry(t *testing.T) {
	_, addr, _ := startBroker(t, "--port", "0")
	for _, line := range []string{"alter --user alice --set acks=all", "alter -y --user alice --set producer_byte_rate=100000"} {
		var out strings.Builder
		code := Run(t.Context(), &out, &out, strings.Fields(line+" --yes --max-clients 5 --bootstrap-server "+addr))
		assert.Equal(t, exitFailed, code, line)
		assert.Regexp(t, "cannot count all clients.*remove --max-clients\n$", out.String(), line)
	}
}

func TestAPlanPredictsARebalanceOnlyOverTheTopics(t *testing.T) {
	_, addr, _ := startBroker(t, "--port", "0")
	plan := func(change string) string {
		return mustRun(t, "alter", "--user", "alice", "--set", change, "--dry-run", "--force", "unknown-target", "--bootstrap-server", addr)
	}
	assert.Regexp(t, `effective within 5m0s(?s:.*)without a rebalance.*not supported, the group rebalances once, within 11m0s`, plan("session.timeout.ms=60000"))
	assert.NotContains(t, plan("acks=all"), "rebalance")
	mustRun(t, "setup", "--bootstrap-server", addr)
	assert.Contains(t, plan("session.timeout.ms=60000"), "effective within 11m0s")
	assert.NotContains(t, plan("session.timeout.ms=60000"), "without a rebalance")
}
