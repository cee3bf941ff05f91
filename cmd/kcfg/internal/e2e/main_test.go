package e2e

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/kcfg-go/kcfg/client"
	"github.com/kcfg-go/kcfg/internal/kafkatest"
	_ "github.com/kcfg-go/kcfg/internal/testenv"
)

var (
	kcfgPath = flag.String("kcfg", "", "test this installed command instead of building one")
	kafka    *kafkatest.Cluster // nil unless the environment requests a real Kafka
)

func TestMain(m *testing.M) {
	flag.Parse()
	version, requested := kafkatest.RequestedVersion()
	if !requested && *brokerVersions == "" {
		m.Run()
		return
	}
	if *kcfgPath == "" {
		dir, err := os.MkdirTemp("", "kcfg")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(dir)
		*kcfgPath = buildCommand(dir)
	}
	if !requested {
		m.Run()
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Minute) // includes downloading Kafka
	defer cancel()
	var err error
	kafka, err = kafkatest.Start(ctx, kafkatest.Options{Version: version, Config: map[string]string{
		"allow.everyone.if.no.acl.found":                            "true",
		"sasl.enabled.mechanisms":                                   "SCRAM-SHA-256,PLAIN,OAUTHBEARER",
		"listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config": `org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";`,
	}})
	if err != nil {
		panic(err)
	}
	defer kafka.Close()
	m.Run()
}

// buildCommand builds kcfg in dir and returns its path.
func buildCommand(dir string) string {
	path := filepath.Join(dir, "kcfg")
	if out, err := exec.Command("go", "build", "-o", path, "../..").CombinedOutput(); err != nil {
		panic(string(out))
	}
	return path
}

// scenario is the fixture of one test, with its own topics. Bob is the operator, and the application
// authenticates as Alice.
type scenario struct {
	*testing.T
	name  string // the application's topic and group, and the prefix of kcfg's topics
	admin *kadm.Client
	dir   string // holds a password file for each user, and the test's other files
}

func newScenario(t *testing.T) *scenario {
	t.Helper()
	if kafka == nil {
		t.Skip("needs Kafka: set REQUIRE_KAFKA=1, or KCFG_KAFKA to a version")
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafka.Addrs()...), kgo.MetadataMinAge(100*time.Millisecond))
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	s := &scenario{
		T:     t,
		name:  fmt.Sprint("day", time.Now().UnixMilli()),
		admin: kadm.NewClient(cl),
		dir:   t.TempDir(),
	}
	for _, user := range []string{kafkatest.Admin, kafkatest.Alice, kafkatest.Bob} {
		s.writeFile(user, kafkatest.Password(user))
	}
	_, err = s.admin.CreateTopic(t.Context(), 3, 3, nil, s.name)
	require.NoError(t, err)
	s.mustRun(kafkatest.Admin, "alter -y --user-defaults --set consumer_byte_rate=50000 --set producer_byte_rate=1000000")
	t.Cleanup(func() {
		_, err := s.admin.DeleteACLs(context.Background(), kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).Operations().Allow().AllowHosts())
		assert.NoError(t, err)
	})
	return s
}

func (s *scenario) writeFile(name, content string) (path string) {
	path = filepath.Join(s.dir, name)
	require.NoError(s, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// command returns a kcfg command with the arguments in line. It authenticates as user, unless user is empty.
func (s *scenario) command(user, line string) *exec.Cmd {
	args := append(strings.Fields(line), "--bootstrap-server", strings.Join(kafka.SASLAddrs(), ","), "--topics-prefix", s.name)
	if user != "" {
		args = append(args, "--sasl-user", user, "--sasl-password-file", filepath.Join(s.dir, user))
	}
	return exec.CommandContext(s.Context(), *kcfgPath, args...)
}

func (s *scenario) run(user, line string) (out string, code int) {
	cmd := s.command(user, line)
	began := time.Now()
	text, _ := cmd.CombinedOutput()
	s.Logf("%s$ kcfg %s (%v)\n%.1500s", user, line, time.Since(began).Round(time.Second/10), text)
	return string(text), cmd.ProcessState.ExitCode()
}

func (s *scenario) mustRun(user, line string) string {
	s.Helper()
	out, code := s.run(user, line)
	require.Zero(s, code, out)
	return out
}

// withPrintedID replaces "undo ID" in a command line with the ID that an earlier change has printed.
func withPrintedID(line, earlierOutput string) string {
	return strings.Replace(line, "undo ID", regexp.MustCompile(`undo \d+`).FindString(earlierOutput), 1)
}

func (s *scenario) await(description string, condition func() bool) {
	s.Helper()
	require.Eventually(s, condition, 90*time.Second, 300*time.Millisecond, description)
}

// awaitOutput runs a command line as Bob until its output contains text.
func (s *scenario) awaitOutput(line, text string) {
	s.Helper()
	s.await(text, func() bool { out, _ := s.run(kafkatest.Bob, line); return strings.Contains(out, text) })
}

func (s *scenario) clientOpts(user string) []kgo.Opt {
	return []kgo.Opt{kgo.SeedBrokers(kafka.SASLAddrs()...), kgo.SASL(scram.Auth{User: user, Pass: kafkatest.Password(user)}.AsSha256Mechanism())}
}

// startConsumer starts one of the application's consumers, and waits until it has joined the group.
func (s *scenario) startConsumer(opts ...client.Option) *client.Client {
	cl, err := client.New(append(s.clientOpts(kafkatest.Alice), kgo.ClientID("orders"), kgo.ConsumerGroup(s.name), kgo.ConsumeTopics(s.name),
		kgo.FetchMaxWait(500*time.Millisecond), kgo.HeartbeatInterval(500*time.Millisecond)), append(opts, client.TopicsPrefix(s.name))...)
	require.NoError(s, err)
	s.Cleanup(cl.Close)
	s.await("the consumer joins the group", func() bool { _, generation := cl.GroupMetadata(); return generation > 0 })
	return cl
}

// runSetup runs kcfg setup, makes Bob an operator, and waits until every broker knows the topics. It returns the grant's output.
func (s *scenario) runSetup(flags string) string {
	s.mustRun(kafkatest.Admin, "setup "+flags)
	out := s.mustRun(kafkatest.Admin, "acls --operator bob --if-no-acl allow --apply")
	for _, topic := range []string{"_kcfg_clients", "_kcfg_dynamic_configs"} {
		require.NoError(s, kafka.AwaitTopic(s.Context(), s.name+topic))
	}
	return out
}
