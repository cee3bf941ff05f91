package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/snapshot"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
)

// plantedSecrets are client properties that no report may reveal. The reporter sends harmless values of client.rack.
const plantedSecrets = `ssl.key.password=canary
sasl.kerberos.service.name=canary
basic.auth.user.info=registry:canary
client.rack=ghp_canary0123456789
`

// With fewer than three processors, CompletableFuture would avoid the common pool. The other options speed up the start.
const javaOptions = "JDK_JAVA_OPTIONS=-Djava.util.concurrent.ForkJoinPool.common.parallelism=2 -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

func (b *broker) saslProperties() string {
	return fmt.Sprintf(`bootstrap.servers=%s
security.protocol=SASL_PLAINTEXT
sasl.mechanism=SCRAM-SHA-256
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;
`, b.SASLAddrs()[0], kafkatest.Admin, kafkatest.Password(kafkatest.Admin))
}

// javaProgram is a running JVM whose clients report to kcfg topics of their own.
type javaProgram struct {
	t       *testing.T
	broker  *broker
	prefix  string
	logPath string
	stop    context.CancelFunc
	exited  chan struct{}
}

func (b *broker) startJava(t *testing.T, dir, command string) *javaProgram {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	p := &javaProgram{
		t:       t,
		broker:  b,
		prefix:  fmt.Sprint("java", time.Now().UnixMilli()),
		logPath: filepath.Join(t.TempDir(), "log"),
		stop:    stop,
		exited:  make(chan struct{}),
	}
	out, err := p.kcfg("setup").CombinedOutput()
	require.NoError(t, err, string(out))
	require.NoError(t, b.AwaitTopic(ctx, p.prefix+"_kcfg_clients"))

	log, err := os.Create(p.logPath)
	require.NoError(t, err)
	defer log.Close()
	args := strings.Fields(command)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), javaOptions, "KCFG_TOPICS_PREFIX="+p.prefix)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = time.Minute
	_, err = cmd.StdinPipe() // the Boot application exits at the end of its input
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	go func() {
		defer close(p.exited)
		_ = cmd.Wait() // SIGTERM counts as an error
	}()
	t.Cleanup(func() {
		<-p.exited
		if t.Failed() {
			t.Log(regexp.MustCompile(`.*(kcfg:|ERROR|Error:|Exception:).*\n(\tat .*\n){0,5}`).FindAllString(readText(t, p.logPath), 10))
		}
	})
	return p
}

func (p *javaProgram) kcfg(args ...string) *exec.Cmd {
	return exec.CommandContext(p.t.Context(), *kcfgPath, append(args, "--bootstrap-server", p.broker.Addrs()[0], "--topics-prefix", p.prefix)...)
}

// awaitLog waits until the program's output matches a pattern, and returns the submatches.
func (p *javaProgram) awaitLog(pattern string) []string {
	p.t.Helper()
	wanted := regexp.MustCompile(pattern)
	deadline := time.Now().Add(brokerTimeout)
	for running := true; ; {
		if match := wanted.FindStringSubmatch(readText(p.t, p.logPath)); match != nil {
			return match
		}
		require.True(p.t, running && time.Now().Before(deadline), "the program did not print %q", pattern)
		select {
		case <-p.exited:
			running = false
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// awaitApplications waits until kcfg lists exactly these applications, each with the sorted kinds of its clients.
func (p *javaProgram) awaitApplications(want map[string]string) (listed []snapshot.Client) {
	p.t.Helper()
	awaitChecks(p.t, func(c *assert.CollectT) {
		out, err := p.kcfg("clients", "--output", "json").Output()
		require.NoError(c, err)
		var file snapshot.File
		require.NoError(c, json.Unmarshal(out, &file))
		got := make(map[string]string)
		var ids []string
		for key, clients := range file.Applications() {
			var kinds []string
			for i := range clients {
				kinds = append(kinds, clients[i].Kind.String())
				ids = append(ids, clients[i].ClientID)
			}
			slices.Sort(kinds)
			got[key.Name] = strings.Join(kinds, ",")
		}
		assert.Equal(c, want, got, "client IDs: %v", ids)
		listed = file.Clients
	})
	return listed
}

// stopAndCheckReports checks that stopping the program removes its clients, long before their reports expire,
// and that no report has a secret. It reads the raw records, because the command filters reports again.
func (p *javaProgram) stopAndCheckReports() {
	p.t.Helper()
	p.awaitLog("client.rack = ghp_canary") // the secrets did reach the clients
	p.stop()
	<-p.exited
	p.awaitApplications(map[string]string{})

	ctx, cancel := context.WithTimeout(p.t.Context(), brokerTimeout)
	defer cancel()
	topic := p.prefix + "_kcfg_clients"
	ends, err := kadm.NewClient(p.broker.kafka).ListEndOffsets(ctx, topic)
	require.NoError(p.t, err)
	var unread int64
	ends.Each(func(end kadm.ListedOffset) { unread += end.Offset })
	require.Positive(p.t, unread)
	reader := p.broker.newBareClient(p.t, kgo.ConsumeTopics(topic))
	for unread > 0 {
		fetches := reader.PollFetches(ctx)
		require.NoError(p.t, fetches.Err())
		for r := range fetches.RecordsAll() {
			assert.NotRegexp(p.t, "canary|"+kafkatest.Password(kafkatest.Admin), fmt.Sprintf("%s %s %s", r.Key, r.Headers, r.Value))
			unread--
		}
	}
}

func awaitChecks(t *testing.T, checks func(*assert.CollectT)) {
	t.Helper()
	require.EventuallyWithT(t, checks, time.Minute, time.Second)
}

// maven builds the project in dir with the version of the reporter that the manual names.
func maven(t *testing.T, dir string, args ...string) {
	t.Helper()
	version := regexp.MustCompile("kcfg-reporter:(.+?)`").FindStringSubmatch(readText(t, repository+"docs/java.md"))
	require.NotNil(t, version)
	runIn(t, dir, append([]string{"mvn", "--batch-mode", "--quiet", "-Dreporter.version=" + version[1]}, args...)...)
}

func runIn(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), javaOptions)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
}

func prefixLines(prefix, text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		out.WriteString(prefix + line)
	}
	return out.String()
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

func writeText(t *testing.T, path, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}
